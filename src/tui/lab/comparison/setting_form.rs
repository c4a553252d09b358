//! Reads and checks a setting, such as `nodes=4`, that the user types into the search box.
//!
//! The form shows the setting's present value, the names that would complete it, and why a value is
//! refused.

use faultlab_course::lessons::glossary::contains_words;
use faultlab_lab::Session;
use faultlab_lab::parse::translate_ron_errors::Wording;
use faultlab_lab::scenario::overrides;
use faultlab_lab::what_if::settings::{Setting, Settings, outage_time};
use faultlab_support::english;

use crate::tui::widgets::paragraphs::Prose;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The most characters in an entry. The search box accepts one more, so that a long paste is
/// refused instead of being cut off.
const ENTRY_MAX: usize = 400;

/// The text of the search, read as comma-separated settings of which the last is being typed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry<'a> {
    pub all: &'a str,
    /// The text before the last name.
    earlier: &'a str,
    name: &'a str,
    /// `None` until the `=` is typed.
    value: Option<&'a str>,
}

impl<'a> Entry<'a> {
    /// Returns `None` if the text is an ordinary search.
    pub(crate) fn read(text: &'a str) -> Option<Entry<'a>> {
        let text = text.trim_start();
        let all = match text.strip_prefix("set ").or(text.strip_prefix("--set ")) {
            Some(after_prefix) => after_prefix,
            None if text.contains('=') => text,
            None => return None,
        };

        let last_setting = overrides::settings(all).last()?;
        let (name, value) = match last_setting.split_once('=') {
            Some((name, value)) => (name, Some(value.trim())),
            None => (last_setting, None),
        };
        let name_start = all.len() - last_setting.trim_start().len();
        Some(Entry { all, earlier: &all[..name_start], name: name.trim(), value })
    }

    pub(crate) fn is_too_long(&self) -> bool {
        self.all.chars().count() > ENTRY_MAX
    }

    pub(crate) fn has_value(&self) -> bool {
        self.value.is_some_and(|value| !value.is_empty())
    }

    /// Returns the text with `name` in place of the last name, ready for its value.
    pub(crate) fn completed(&self, name: &str) -> String {
        format!("{}{name}=", self.earlier)
    }
}

#[derive(Debug)]
pub(crate) struct SettingForm {
    pub settings: Settings,
    /// The setting whose value is being typed.
    present: Option<Setting>,
    problem: Option<Wording>,
    /// Whether the run models an incident, whose time is compressed.
    is_incident: bool,
}

impl SettingForm {
    pub(crate) fn of(session: &Session, is_incident: bool) -> SettingForm {
        SettingForm { settings: Settings::of(session), present: None, problem: None, is_incident }
    }

    pub(crate) const fn is_valid(&self) -> bool {
        self.problem.is_none()
    }

    /// Lists the settings whose names have all the words of `query`, the closest first.
    pub(crate) fn matches(&self, query: &str) -> Vec<&Setting> {
        let matching =
            self.settings.all.iter().filter(|setting| contains_words(&setting.name, query));
        let (by_prefix, others): (Vec<_>, Vec<_>) =
            matching.partition(|setting| setting.name.starts_with(query));
        [by_prefix, others].concat()
    }

    /// Checks the entry after a key. Returns the settings that its last name could still become.
    pub(crate) fn update(&mut self, entry: &Entry<'_>) -> Vec<&Setting> {
        self.present = if entry.value.is_some() { self.settings.find(entry.name) } else { None };
        self.problem = None;

        if entry.is_too_long() {
            let expected = format!("at most {ENTRY_MAX} characters");
            self.problem = Some(Wording::new("this is too long", expected));
            return Vec::new();
        }
        if entry.has_value() {
            self.problem = self.settings.check(entry.all).err();
            return Vec::new();
        }

        let mut completions = self.matches(entry.name);
        completions.retain(|setting| Some(*setting) != self.present.as_ref());
        completions
    }

    /// Explains an incident's compressed time, with the typed or the present value as the example.
    fn time_scale_note(&self, entry: &Entry<'_>) -> String {
        let typed_value = entry.value.filter(|value| !value.is_empty());
        let value = typed_value.or(self.present.as_ref().map(Setting::shown)).unwrap_or_default();
        let scale = "Here, one second is one minute of the outage";
        match outage_time(value) {
            Some(real_duration) => format!("{scale}, so {value} is {real_duration}."),
            None => format!("{scale}."),
        }
    }

    /// Says what to type next.
    fn advice(&self, entry: &Entry<'_>) -> &'static str {
        if !self.is_valid() {
            return "Correct it, or add another setting after a comma.";
        }
        match entry.value {
            Some("") if self.present.as_ref().is_some_and(Setting::is_target) => {
                "Type nodes, such as n1 n2, and press Enter."
            }
            Some("") => "Type the new value, and press Enter.",
            Some(_) => "Enter compares the two runs. A comma adds another setting.",
            None => "Type a setting's name. Tab completes it.",
        }
    }
}

/// Lays out what the search box says about the entry. If space is short, the paragraphs with the
/// highest rank (the first argument of `add_paragraph`) are omitted first.
pub(crate) fn status<'a>(
    form: &Result<SettingForm, &str>,
    entry: &Entry<'_>,
    theme: &'a Theme,
    width: u16,
) -> Prose<'a> {
    let mut prose = Prose::new(theme, width);
    let form = match form {
        Ok(form) => form,
        Err(reason) => {
            prose.add_paragraph(0, StyleRole::Error, reason);
            return prose;
        }
    };

    if let Some(present) = &form.present {
        let text = format!("{} is now {}.", present.name, present.shown());
        prose.add_paragraph(1, StyleRole::Title, &text);
    }
    if form.is_incident {
        prose.add_paragraph(2, StyleRole::Text, &form.time_scale_note(entry));
    }
    if let Some(Wording { message, expected, help }) = &form.problem {
        let text = format!("{}; expected {expected}.", english::capitalised(message));
        prose.add_paragraph(0, StyleRole::Error, &text);
        if let Some(help) = help {
            prose.add_paragraph(0, StyleRole::Accent, &english::capitalised(help));
        }
    }
    prose.add_paragraph(0, StyleRole::Accent, form.advice(entry));
    prose
}
