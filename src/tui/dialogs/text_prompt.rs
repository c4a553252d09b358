//! A question in the last rows of the screen, which the user answers with a line of text.

use faultlab_course::lessons::progress::REASON_CHARS_MAX;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use tui_input::Input;

use super::draw_at_bottom;
use crate::tui::input::command::Command;
use crate::tui::input::{Code, Key, type_into};
use crate::tui::screen::buttons::{self, Button};
use crate::tui::screen::{Context, Host, Layer, Request, Screen};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::drawing::put;
use crate::tui::widgets::paragraphs::Prose;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Maximum length of the text, in characters. The longest is a learner's reason for an answer.
const INPUT_LEN_MAX: usize = REASON_CHARS_MAX;
/// The columns of the `> ` before the text.
const MARKER_WIDTH: u16 = 2;

/// Acts on an answer, or says what is wrong with it.
type Submit = fn(&str, &mut Host<'_>) -> Result<Vec<Request>, String>;

#[derive(Debug)]
pub(crate) struct TextPrompt {
    question: String,
    submit: Submit,
    input: Input,
    /// What is wrong with the last answer. It takes the place of the question.
    pub error: Option<String>,
    /// Whether the text is shown as dots, so that an audience cannot read it.
    pub is_secret: bool,
    /// Whether Esc gives an empty answer, because something is waiting for one.
    pub needs_answer: bool,
}

impl TextPrompt {
    pub(crate) fn new(question: impl Into<String>, submit: Submit) -> TextPrompt {
        TextPrompt {
            question: question.into(),
            submit,
            input: Input::default(),
            error: None,
            is_secret: false,
            needs_answer: false,
        }
    }

    pub(crate) fn answer(&self) -> &str {
        self.input.value().trim()
    }

    pub(crate) fn type_key(&mut self, key: Key) {
        let is_full = self.input.value().chars().count() >= INPUT_LEN_MAX;
        if !is_full || !matches!(key.code, Code::Char(_)) {
            type_into(&mut self.input, key);
        }
        self.error = None;
    }

    /// Closes the prompt and acts on an answer, unless it is invalid.
    fn finish(&mut self, answer: &str, host: &mut Host<'_>) -> Vec<Request> {
        match (self.submit)(answer, host) {
            Ok(requests) => std::iter::once(Request::Close).chain(requests).collect(),
            Err(error) => {
                self.error = Some(error);
                Vec::new()
            }
        }
    }

    /// Draws what the user has typed after the `>` in the last row. Returns the cursor's position.
    fn draw_answer(&self, theme: &Theme, area: Rect, buf: &mut Buffer) -> Position {
        let line =
            Rect::new(area.x + MARKER_WIDTH, area.bottom() - 1, area.width - MARKER_WIDTH, 1);
        // Leave the last column for the cursor.
        let width = usize::from(line.width) - 1;
        let scroll = self.input.visual_scroll(width);

        let visible = self.input.value().chars().skip(scroll);
        let text: String =
            visible.map(|c| if self.is_secret && c != ' ' { '•' } else { c }).collect();
        put(buf, line, 0, &text, theme.style(StyleRole::Text));

        let cursor = self.input.visual_cursor().saturating_sub(scroll).min(width) as u16;
        Position::new(line.x + cursor, line.y)
    }
}

impl Screen for TextPrompt {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let mut prose = Prose::new(context.theme, area.width);
        match &self.error {
            Some(error) => prose.add_paragraph(0, StyleRole::Error, error),
            None => prose.add_paragraph(0, StyleRole::Accent, &self.question),
        }
        prose.add_paragraph(0, StyleRole::Accent, ">");
        draw_at_bottom(context.theme, prose, area, buf);
        drawn.cursor = Some(self.draw_answer(context.theme, area, buf));
        0
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let Command::Typed(key) = command else { return None };
        Some(match key.code {
            Code::Esc if self.needs_answer => self.finish("", host),
            Code::Esc => vec![Request::Close],
            Code::Enter => {
                let answer = self.answer().to_owned();
                self.finish(&answer, host)
            }
            _ => {
                self.type_key(key);
                Vec::new()
            }
        })
    }

    fn layer(&self) -> Layer {
        Layer::Dialog
    }

    fn is_prompt(&self) -> bool {
        true
    }

    fn takes_text(&self) -> bool {
        true
    }

    fn buttons(&self, _: &Context<'_>) -> Vec<Button> {
        buttons::of_dialog(vec![Button::new("enter", "confirm")])
    }
}
