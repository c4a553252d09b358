//! A private value that a `Keymap` carries for the `State` that owns it.
//!
//! `State` is public and so are all its fields, so a new field for the private `App` would break
//! other crates. `App` is stored inside the keymap instead, because that is the only field of
//! `State` that has private fields of its own and lives as long as the `State`.

use std::any::Any;
use std::panic::AssertUnwindSafe;

// `Keymap` is public and must stay unwind safe. Asserting that is harmless, because a panic ends
// the program.
#[derive(Debug, Default)]
pub(crate) struct Attachment(AssertUnwindSafe<Option<Box<dyn Any + Send + Sync>>>);

impl Attachment {
    pub fn get<T: Any>(&self) -> Option<&T> {
        self.0.as_ref()?.downcast_ref()
    }

    pub fn get_or_default<T: Any + Default + Send + Sync>(&mut self) -> &mut T {
        let value = self.0.get_or_insert_with(|| Box::new(T::default()));
        value.downcast_mut().expect("only one type is ever attached")
    }
}

/// A clone is empty, because a copy of a keymap belongs to no `State`.
impl Clone for Attachment {
    fn clone(&self) -> Attachment {
        Attachment::default()
    }
}
