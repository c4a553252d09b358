//! The command language of scripts and of manual mode, such as `crash n1`. `kernel::director`
//! executes it.

mod line;
mod sentence;
pub mod spelling;

pub use line::ScriptLine;
pub use sentence::{FORMS, Naming, is_same_name};
pub use sentence::{Interception, Pattern, Sentence};
