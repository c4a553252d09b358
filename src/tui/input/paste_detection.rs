//! Recognises pasted text by how fast it arrives. Windows consoles and terminals without bracketed
//! paste deliver it as a burst of key presses.
//!
//! Non-goals: short pastes, which are indistinguishable from the keys that a script or a
//! presentation remote sends.

use std::time::{Duration, Instant};

use tokio::time::timeout;

use super::{Code, Event, Input, Modifiers, TimedEvent};

/// Minimum number of characters for a burst of key presses to count as a paste. Consecutive
/// identical characters count once, because a held key can also arrive as a burst over a slow
/// connection.
const BURST_MIN: usize = 8;
/// The longest gap between key presses that still counts as the start of a paste. Typing and key
/// repeat are slower.
const GAP_MAX: Duration = Duration::from_millis(5);
/// The longest gap between key presses once a paste is recognised. A long paste can arrive in
/// several chunks.
const PAUSE_MAX: Duration = Duration::from_millis(100);
/// Maximum time for which key presses are buffered while they might still be typing.
const TYPING_DELAY_MAX: Duration = Duration::from_millis(50);
/// Maximum time for which they are buffered once they are recognised as a paste.
const PASTE_DELAY_MAX: Duration = Duration::from_secs(5);

/// One unit of input after paste detection: an ordinary event or pasted text.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum InputItem {
    Event(Event),
    /// Text that arrived as keys, but too fast to have been typed.
    Burst(String),
}

/// Drains `batch` into single key presses and pasted text. If the batch ends in the middle of a
/// paste, it first waits for the remaining characters.
pub(crate) async fn detect_pastes(
    input: &mut Input,
    batch: &mut Vec<TimedEvent>,
) -> Vec<InputItem> {
    let began = Instant::now();
    let mut splitter = Splitter::default();
    loop {
        for (read_at, event) in batch.drain(..) {
            splitter.push(read_at, event);
        }

        let delay_max = if splitter.is_burst() { PASTE_DELAY_MAX } else { TYPING_DELAY_MAX };
        if splitter.text.is_empty() || began.elapsed() >= delay_max {
            break;
        }
        let new_event_count = timeout(splitter.gap_max(), input.next_timed(batch)).await;
        if matches!(new_event_count, Ok(0) | Err(_)) {
            break;
        }
    }
    splitter.flush();
    splitter.items
}

/// Splits events into pasted text and ordinary events.
#[derive(Default)]
struct Splitter {
    items: Vec<InputItem>,
    /// The latest consecutive key presses that produce characters. `text` holds those characters.
    keys: Vec<Event>,
    text: String,
    /// Number of characters in `text`, counting a run of identical characters (a held key) once.
    non_repeat_chars: usize,
    /// When the last character of `text` was read.
    last_read: Option<Instant>,
}

impl Splitter {
    fn push(&mut self, read_at: Instant, event: Event) {
        if let Some(c) = character(&event) {
            let is_after_gap = self.last_read.is_some_and(|last| read_at - last > self.gap_max());
            if is_after_gap {
                self.flush();
            }
            if !self.text.ends_with(c) {
                self.non_repeat_chars += 1;
            }
            self.last_read = Some(read_at);
            self.text.push(c);
            self.keys.push(event);
        } else {
            // `event` is not a character, so it ends any paste in progress.
            self.flush();
            self.items.push(InputItem::Event(event));
        }
    }

    const fn is_burst(&self) -> bool {
        self.non_repeat_chars >= BURST_MIN
    }

    /// Returns the longest gap after which a character still continues `text`.
    const fn gap_max(&self) -> Duration {
        if self.is_burst() { PAUSE_MAX } else { GAP_MAX }
    }

    /// Moves the buffered key presses to `items`, as one paste if there are enough of them.
    fn flush(&mut self) {
        let keys = std::mem::take(&mut self.keys);
        let text = std::mem::take(&mut self.text);
        if self.is_burst() {
            self.items.push(InputItem::Burst(text));
        } else {
            self.items.extend(keys.into_iter().map(InputItem::Event));
        }
        self.non_repeat_chars = 0;
    }
}

/// Returns the character of pasted text that the key event `event` would represent, or `None` if
/// pasted text cannot produce this event.
fn character(event: &Event) -> Option<char> {
    let Event::Key(key) = event else { return None };
    match (key.code, key.modifiers.without_shift()) {
        // A line feed arrives as Ctrl-j, or as Ctrl-Enter on Windows.
        (Code::Enter, _) | (Code::Char('j'), Modifiers::CONTROL) => Some('\n'),
        (Code::Tab, Modifiers::NONE) => Some('\t'),
        // Accept a character typed without Ctrl or Alt. Also accept one typed with both, because
        // Windows reports the `AltGr` key as Ctrl plus Alt.
        (Code::Char(c), held) if held.control == held.alt => Some(c),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Splits texts that are all waiting in the queue. Each comes with the milliseconds that passed
    /// before each of its characters was read.
    fn split(texts: &[(u64, &str)]) -> Vec<InputItem> {
        let (mut splitter, mut at) = (Splitter::default(), Instant::now());
        for (gap, text) in texts {
            for c in text.chars() {
                at += Duration::from_millis(*gap);
                splitter.push(at, Code::Char(c).into());
            }
        }
        splitter.flush();
        splitter.items
    }

    fn keys(text: &str) -> Vec<InputItem> {
        text.chars().map(|c| InputItem::Event(Code::Char(c).into())).collect()
    }

    #[test]
    fn keys_typed_while_the_program_was_busy_are_not_a_paste() {
        assert_eq!(split(&[(40, "1w.,8850t")]), keys("1w.,8850t"));
        assert_eq!(split(&[(1, "1w.,8850t")]), [InputItem::Burst("1w.,8850t".into())]);
    }

    #[test]
    fn a_paste_may_pause_but_does_not_swallow_the_keys_around_it() {
        let items = split(&[(0, "w"), (300, "F"), (0, "L3-4q8s"), (60, "5"), (0, "H"), (300, "q")]);
        let paste = vec![InputItem::Burst("FL3-4q8s5H".into())];
        assert_eq!(items, [keys("w"), paste, keys("q")].into_iter().flatten().collect::<Vec<_>>());
    }
}
