//! The dialog that shows the run's full replay token for copying.

use faultlab_lab::{Replay, Session};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{Code, Key};
use crate::tui::screen::startup_options::Shared;
use crate::tui::screen::{Context, Host, Layer, Request, Screen, State, builtin_content};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::drawing::{clear_area, put};
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

/// Instructions shown above the replay token.
const INSTRUCTIONS: &str = "This replay token encodes the whole run. Open it with `faultlab replay \
    'TOKEN'`; line breaks are ignored. Esc closes.";

#[derive(Debug)]
pub struct Share {
    pub shared: Shared,
    /// Why the run could not be saved to a file.
    error: Option<String>,
}

/// Saves the run to a file and shows its replay token. The token is shown even if saving fails.
pub(crate) fn open(state: &mut State) {
    let save = state.options.share;
    let Some(lab) = state.lab_mut() else { return };
    let dialog = match save(lab.session()) {
        Ok(shared) => {
            lab.mark_saved();
            Share { shared, error: None }
        }
        Err(error) => {
            let token = Replay::of(lab.session()).to_token();
            state.show_toast(&error);
            Share { shared: Shared { token, file: None }, error: Some(error) }
        }
    };
    state.stack.push(Box::new(dialog));
}

/// Returns the open run if the user's own actions in it can become slides. That needs at least one
/// command that is a sentence of a script.
fn presentable_run<'a>(context: &Context<'a>) -> Option<&'a Session> {
    let session = context.lab()?.session();
    let has_sentence = session.commands().iter().any(|(_, command)| command.sentence().is_some());
    (has_sentence && !context.is_presenting()).then_some(session)
}

impl Screen for Share {
    fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer, _: &mut Drawn) -> usize {
        draw_token(context, self, area, buf);
        0
    }

    /// Closes the dialog. Most commands then have their usual effect.
    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let next = match command {
            Command::Typed(_) => return Some(Vec::new()),
            Command::Talk(_) => return None,
            Command::Back
            | Command::StepBack
            | Command::Open
            | Command::OpenLab
            | Command::Share => None,
            Command::PAGE_DOWN if let Some(session) = presentable_run(&host.context()) => {
                let talk = builtin_content::open_talk(&Replay::of(session).to_token());
                Some(talk.map_or_else(Request::Notify, Request::Open))
            }
            _ => Some(Request::Perform(command)),
        };
        Some(std::iter::once(Request::Close).chain(next).collect())
    }

    fn layer(&self) -> Layer {
        Layer::Dialog
    }

    /// The dialog releases the mouse, so that the user can select the token. The terminal then
    /// reports the wheel as arrow keys, which must not close it.
    fn command(&self, key: Key, context: &Context<'_>) -> Option<Command> {
        match key.code {
            Code::Up | Code::Down => Some(Command::Typed(key)),
            _ => context.keymap.dialog_command(Scope::Lab, key),
        }
    }
}

/// Draws the token at full width and without a border, so that selecting its rows selects nothing
/// else.
fn draw_token(context: &Context<'_>, dialog: &Share, area: Rect, buf: &mut Buffer) {
    let width = usize::from(area.width);
    let notes = notes(context, dialog, width);
    // One row is for the rule above the notes.
    let max_rows = usize::from(area.height).saturating_sub(notes.len() + 1);
    let rows = split_token(&dialog.shared.token, width, max_rows);

    let height = (notes.len() + rows.len() + 1).min(usize::from(area.height)) as u16;
    let area = Rect { y: area.bottom() - height, height, ..area };
    clear_area(context.theme, area, buf);
    put(buf, area, 0, &"─".repeat(width), context.theme.style(StyleRole::Border));

    let note_rows = notes.iter().map(|line| (line, StyleRole::Text));
    let token_rows = rows.iter().map(|line| (line, StyleRole::Accent));
    for (row, (line, style)) in (1..).zip(note_rows.chain(token_rows)) {
        put(buf, area, row, line, context.theme.style(style));
    }
}

/// Returns the rows above the token: how to use it, and where the run was saved.
fn notes(context: &Context<'_>, dialog: &Share, width: usize) -> Vec<String> {
    let mut notes = wrapped(INSTRUCTIONS, width);
    if let Some(file) = &dialog.shared.file {
        notes.extend(wrapped(&format!("Saved as {file}"), width));
    } else if let Some(error) = &dialog.error {
        notes.extend(wrapped(&format!("Not saved to a file: {error}"), width));
    }
    if presentable_run(context).is_some() {
        let key = context.keymap.in_lab().name(Command::PAGE_DOWN);
        let text =
            format!("{key} presents it as slides now, and `faultlab present FILE` does so later.");
        notes.extend(wrapped(&text, width));
    }
    notes
}

/// Splits the token into rows. A truncated token cannot be replayed, so if it needs more than
/// `max_rows`, returns a notice instead.
fn split_token(token: &str, width: usize, max_rows: usize) -> Vec<String> {
    let letters: Vec<char> = token.chars().collect();
    let rows: Vec<String> = letters.chunks(width).map(|row| row.iter().collect()).collect();
    if rows.len() > max_rows {
        let notice =
            "The token does not fit on the screen. Enlarge the terminal, or share the file.";
        return wrapped(notice, width);
    }
    rows
}

#[cfg(test)]
mod tests {
    use faultlab_lab::Replay;
    use ratatui::layout::Position;

    use super::*;
    use crate::tui::app::{self, draw};
    use crate::tui::input::command::Command;
    use crate::tui::input::{Code, Event, Mouse};
    use crate::tui::screen::State;
    use crate::tui::screen::startup_options::{StartScreen, StartupOptions};

    #[test]
    fn token_stays_after_a_click_and_is_complete_and_replays_the_run() {
        let share = |session: &faultlab_lab::Session| {
            Ok(Shared { token: Replay::of(session).to_token(), file: Some("kept.ron".to_owned()) })
        };
        let options = StartupOptions { share, ..StartupOptions::default() };
        let mut state = State::new(StartScreen::Home, options);
        state.open_first_run();
        app::perform(&mut state, Command::Share);
        app::input(&mut state, Event::Mouse(Mouse::Press, Position::new(3, 23)));
        app::input(&mut state, Code::Down);
        for (width, height) in [(80, 24), (200, 60), (130, 13), (60, 20)] {
            let area = Rect::new(0, 0, width, height);
            let mut buf = Buffer::empty(area);
            draw::draw(&state, area, &mut buf);
            let rows = buf.content.chunks(usize::from(width));
            let rows =
                rows.map(|row| row.iter().map(ratatui::buffer::Cell::symbol).collect::<String>());
            let token_rows: Vec<String> = rows.skip_while(|row| !row.starts_with("FL3-")).collect();
            assert!(!token_rows.concat().trim_end().contains(' '), "{token_rows:?}");
            let replay =
                Replay::from_token(&token_rows.join("\n")).expect("nothing else stands there");
            assert_eq!(replay.name(), Some("steady"));
        }
    }
}
