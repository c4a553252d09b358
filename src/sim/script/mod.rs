//! The command language of scripts and of manual mode, such as `crash n1`. `kernel::director`
//! executes it.

pub(crate) mod directive;
mod sentence;
pub(crate) mod spelling;

pub(crate) use sentence::{FORMS, Interception, Naming, Pattern, Sentence, is_same_name};
