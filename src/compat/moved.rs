//! Public paths of items whose definitions have moved to a private module or a higher layer. Unlike
//! the other aliases in `compat`, these remain the documented paths.
//!
//! Each group is named after the module that re-exports it: `tui_views` for `tui::views`.

pub mod lab {
    pub use crate::incidents::builtin_summaries::Incident;
}

pub mod tui {
    /// Draws lessons in file formats 1 and 2: the exercises, the reviews and the exam.
    pub mod lesson {
        pub use crate::tui::exercise::{GlossaryOverlay, draw, height};
    }
}

pub mod tui_views {
    pub use crate::tui::overview::details::{VIEWS, draw, draw_one, view};

    /// The pane that shows the cluster.
    pub mod cluster_pane {
        pub use crate::tui::overview::details::Grid;
    }

    /// The pane that shows the fault, the error and the failure.
    pub mod fault_chain {
        pub use crate::tui::overview::details::Chain;
    }
}
