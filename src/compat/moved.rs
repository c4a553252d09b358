//! Released paths of items that have moved to a private module or a higher layer. These paths are the
//! documented ones.

pub mod lab {
    pub use crate::incidents::builtin_summaries::Incident;
}

pub mod tui {
    /// Draws lessons of formats 1 and 2, which the exercises, the reviews and the exam are.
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
