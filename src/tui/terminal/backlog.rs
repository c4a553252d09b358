//! The input that has yet to be handled, and what becomes of it when a key takes long.

use std::collections::VecDeque;

use crate::tui::input::paste_detection::InputItem;
use crate::tui::input::{Code, Event, Key, Mouse, TimedEvent};

#[derive(Default)]
pub(super) struct Backlog {
    /// Input that has been split into keys and pasted text.
    pub items: VecDeque<InputItem>,
    /// Events that have been read since then.
    pub events: Vec<TimedEvent>,
}

impl Backlog {
    /// Takes the next item, keeping only the last of consecutive resizes or drags.
    pub fn pop(&mut self) -> Option<InputItem> {
        let mut item = self.items.pop_front()?;
        while self.items.front().is_some_and(|next| supersedes(next, &item)) {
            item = self.items.pop_front()?;
        }
        Some(item)
    }

    pub fn has_key(&self) -> bool {
        self.events.iter().any(|(_, event)| matches!(Event::from(event), Event::Key(_)))
    }

    /// Returns whether any event from the index `first` on ends a wait.
    pub fn asks_to_stop(&self, first: usize) -> bool {
        self.events[first..].iter().any(|(_, event)| is_stop_key(&Event::from(event)))
    }

    /// Forgets the input that was meant for a screen which the user had not seen yet. Keeps resizes,
    /// Ctrl-c and Ctrl-z. If `is_escape_due`, because no Esc has stopped the work, it also keeps the
    /// first Esc, which then leaves the new screen.
    pub fn forget_unseen(&mut self, mut is_escape_due: bool) {
        let mut should_keep = |event: &Event| match event {
            Event::Key(Key { code: Code::Esc, .. }) => std::mem::take(&mut is_escape_due),
            Event::Key(Key { code: Code::Char('z'), held }) => held.control,
            Event::Resize(..) => true,
            _ => is_stop_key(event),
        };
        self.items.retain(|item| matches!(item, InputItem::Event(event) if should_keep(event)));
        self.events.retain(|(_, event)| should_keep(&Event::from(event)));
    }
}

/// Returns whether the event is Esc or Ctrl-c, which no keymap can take away.
const fn is_stop_key(event: &Event) -> bool {
    match event {
        Event::Key(Key { code: Code::Char('c'), held }) => held.control,
        Event::Key(Key { code: Code::Esc, .. }) => true,
        _ => false,
    }
}

/// Returns whether `next` makes the item before it pointless.
const fn supersedes(next: &InputItem, previous: &InputItem) -> bool {
    let (InputItem::Event(previous), InputItem::Event(next)) = (previous, next) else {
        return false;
    };
    matches!(
        (previous, next),
        (Event::Resize(..), Event::Resize(..))
            | (Event::Mouse(Mouse::Drag, _), Event::Mouse(Mouse::Drag, _))
    )
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use crossterm::event::{self, KeyCode, KeyEvent, KeyModifiers};

    use super::*;

    #[test]
    fn a_long_wait_forgets_all_but_the_ways_out_and_the_size() {
        let key = |code, held| event::Event::Key(KeyEvent::new(code, held));
        let plain = |code| key(code, KeyModifiers::NONE);
        let interrupt = key(KeyCode::Char('c'), KeyModifiers::CONTROL);
        let resize = event::Event::Resize(90, 30);
        let escape = plain(KeyCode::Esc);
        for is_escape_due in [false, true] {
            let mut backlog = Backlog::default();
            backlog.items.push_back(InputItem::Event(Code::Enter.into()));
            let late = [&plain(KeyCode::Char('c')), &escape, &resize, &escape, &interrupt];
            backlog.events = late.map(|event| (Instant::now(), event.clone())).into();
            backlog.forget_unseen(is_escape_due);

            assert_eq!(backlog.pop(), None);
            let kept: Vec<_> = backlog.events.iter().map(|(_, event)| event).collect();
            assert_eq!(kept, [&escape, &resize, &interrupt][usize::from(!is_escape_due)..]);
        }
    }
}
