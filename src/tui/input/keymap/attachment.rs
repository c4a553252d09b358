//! A private value that a `Keymap` carries for the `State` that owns it.
//!
//! `State` is released and all its fields are public, so it cannot get a field for the `App`. The
//! keymap is the only part of it that has private fields and lasts as long as it does.

use std::any::Any;
use std::panic::AssertUnwindSafe;

// A panic ends the program, and `Keymap` was released as unwind safe.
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

/// A copy of a keymap belongs to no `State`.
impl Clone for Attachment {
    fn clone(&self) -> Attachment {
        Attachment::default()
    }
}
