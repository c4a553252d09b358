//! Compares the run with one that has settings which the user has typed.

use faultlab_analysis::causes::RunVariant;
use faultlab_lab::Change;
use faultlab_lab::scenario::overrides;
use faultlab_lab::what_if::dial::Dial;
use faultlab_lab::what_if::settings::Settings;

use crate::tui::lab::Lab;

/// Typed settings under their full names, with the old values and with the new.
pub(crate) struct Description {
    /// The names for the unchanged run, longest first. Empty if an old value is unknown.
    unchanged_run_names: Vec<String>,
    /// Such as `nodes = 5, api.db.pool = 20`.
    pub new_settings: String,
    /// Such as `5, 20`.
    new_values: String,
}

impl Description {
    pub(crate) fn of(settings: &Settings, text: &str) -> Description {
        let mut old_settings = Vec::new();
        let mut old_values = Vec::new();
        let mut new_settings = Vec::new();
        let mut new_values = Vec::new();
        for (path, value) in overrides::settings(text).flat_map(overrides::parts) {
            if let Some(old) = settings.find(path) {
                old_settings.push(format!("{} = {}", old.name, old.shown()));
                old_values.push(old.shown().to_owned());
                new_settings.push(format!("{} = {value}", old.name));
            } else {
                new_settings.push(format!("{path} = {value}"));
            }
            new_values.push(value);
        }

        let knows_all_old_values = old_values.len() == new_values.len();
        let unchanged_run_names = if knows_all_old_values {
            vec![
                format!("this run, with {}", old_settings.join(", ")),
                format!("this run ({})", old_values.join(", ")),
            ]
        } else {
            Vec::new()
        };
        Description {
            unchanged_run_names,
            new_settings: new_settings.join(", "),
            new_values: new_values.join(", "),
        }
    }
}

impl Lab {
    /// Compares the run with one that has the comma-separated settings in `text`.
    pub(crate) fn compare_settings(&mut self, settings: &Settings, text: &str) -> Option<()> {
        let description = Description::of(settings, text);
        let long_name = format!("with {}", description.new_settings);
        let short_name = format!("other run ({})", description.new_values);
        let change = Change::Setting(text.to_owned());
        self.open_comparison(&RunVariant::Named(long_name.clone(), change))?;

        let about = &mut self.comparison.as_deref_mut()?.about;
        about.this_run_names = description.unchanged_run_names;
        about.other_names = vec![long_name, short_name];
        about.dial = Dial::of(text);
        self.panes.are_shown = false;
        Some(())
    }
}
