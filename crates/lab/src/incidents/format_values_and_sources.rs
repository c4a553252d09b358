//! Formats an incident's values, times and source attributions, for both the screen and the command
//! line.
//!
//! A gauge is a named quantity that is measured at each sample of a run. A step is an event of the
//! incident's timeline. The file's texts are templates, in which a gauge `up` with 3 of 4 instances
//! can appear in three ways:
//!
//! ```text
//! {up}          3
//! {up.total}    4
//! {up.squares}  ■■■□
//! ```

use faultlab_support::english;
use itertools::Itertools;

use super::IncidentRun;
use super::format::{
    Class, Condition, Element, Fact, Incident, Measure, Role, Statistic, Step, Test,
};

/// A segment of a text template: literal text or a placeholder.
pub(super) enum TemplateSegment<'a> {
    Text(&'a str),
    /// A placeholder such as `{gauge.total}`. The field is empty if there is no dot.
    Placeholder {
        gauge: &'a str,
        field: &'a str,
    },
}

/// Splits a template at its placeholders. A doubled brace is a literal one, as in lessons.
pub(super) fn split_template(text: &str) -> Vec<TemplateSegment<'_>> {
    let mut segments = Vec::new();
    let mut remaining = text;
    while let Some(at) = remaining.find(['{', '}']) {
        let brace = &remaining[at..=at];
        let after_brace = &remaining[at + 1..];
        segments.push(TemplateSegment::Text(&remaining[..at]));

        if let Some(after_pair) = after_brace.strip_prefix(brace) {
            segments.push(TemplateSegment::Text(brace));
            remaining = after_pair;
        } else if brace == "{"
            && let Some((inside, after_placeholder)) = after_brace.split_once('}')
        {
            let (gauge, field) = inside.split_once('.').unwrap_or((inside, ""));
            segments.push(TemplateSegment::Placeholder { gauge, field });
            remaining = after_placeholder;
        } else {
            // An unmatched brace is literal too.
            segments.push(TemplateSegment::Text(brace));
            remaining = after_brace;
        }
    }
    segments.push(TemplateSegment::Text(remaining));
    segments
}

impl Class {
    pub const ALL: [Class; 12] = [
        Class::CrashStop,
        Class::CrashRecovery,
        Class::Omission,
        Class::Timing,
        Class::Gray,
        Class::Byzantine,
        Class::Correlated,
        Class::Partition,
        Class::Overload,
        Class::SilentCorruption,
        Class::Configuration,
        Class::SoftwareBug,
    ];

    pub const fn title(self) -> &'static str {
        match self {
            Class::CrashStop => "crash-stop",
            Class::CrashRecovery => "crash-recovery",
            Class::Omission => "omission",
            Class::Timing => "timing",
            Class::Gray => "gray",
            Class::Byzantine => "Byzantine",
            Class::Correlated => "correlated",
            Class::Partition => "partition",
            Class::Overload => "overload",
            Class::SilentCorruption => "silent corruption",
            Class::Configuration => "configuration",
            Class::SoftwareBug => "software bug",
        }
    }
}

impl super::format::Retelling {
    /// Returns the heading for a secondary source's version of a step: the failure class that the
    /// source names, or `overall` if it names none.
    pub fn subject(&self) -> &'static str {
        self.class.map_or("overall", Class::title)
    }
}

impl Role {
    pub const fn title(self) -> &'static str {
        match self {
            Role::LatentFault => "latent fault",
            Role::Fault => "fault",
            Role::Error => "error",
            Role::Failure => "failure",
        }
    }
}

impl Step {
    pub fn class_title(&self) -> &'static str {
        self.class.map_or("", Class::title)
    }

    pub fn role_title(&self) -> &'static str {
        self.role.map_or("recovery", Role::title)
    }

    pub fn source_name(&self) -> &str {
        self.source.as_deref().unwrap_or("inferred")
    }

    /// Returns the step's short text, or its full text if it has no short one.
    pub fn short_text(&self) -> &str {
        self.short.as_deref().unwrap_or(&self.says)
    }
}

impl Fact {
    /// Names the source, and says so if the model was fitted to the fact: `Meta; model fitted`.
    pub fn attribution(&self) -> String {
        if self.fitted { format!("{}; model fitted", self.by) } else { self.by.clone() }
    }
}

impl Incident {
    /// Returns the full citation (author and title) of the source by the given author.
    pub fn cite(&self, by: &str) -> String {
        let Some(source) = self.sources.iter().find(|source| source.by == by) else {
            return by.to_owned();
        };
        match &source.url {
            Some(url) => format!("{by}: {}, {url}", source.title),
            None => format!("{by}: {}", source.title),
        }
    }

    /// Lists what the author says about the seed, and about fitted and assumed values.
    pub fn modelling_notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if self.seed_is_chosen {
            let seed = self.seed;
            notes.push(format!("Seed {seed} was chosen because its run is close to the sources."));
        }
        notes.extend_from_slice(&self.fitted);
        for element in &self.map {
            if let Element::Place { label, note, .. } = element
                && !note.is_empty()
            {
                notes.push(format!("{label}: {note}."));
            }
        }
        notes
    }

    /// Returns what the gauge with this name measures.
    pub(super) fn measure_of(&self, gauge: &str) -> Option<&Measure> {
        Some(&self.gauges.get(gauge)?.is)
    }

    /// Joins the titles of the what-ifs (hypothetical changes) at `indices` with ` + `.
    pub fn what_if_titles(&self, indices: &[usize]) -> String {
        indices.iter().map(|index| self.what_ifs[*index].title()).join(" + ")
    }

    /// Formats a value of a gauge. A `Load` gauge (attempts per request) is noisy, so its values
    /// above ten are rounded to a multiple of five.
    pub(super) fn format_gauge(&self, gauge: &str, value: f64) -> String {
        match self.measure_of(gauge) {
            Some(measure) if measure.is_fraction() => format!("{:.0}%", value * 100.0),
            Some(Measure::Load(..)) if value > 10.0 => {
                format!("{}×", libm::round(value / 5.0) * 5.0)
            }
            Some(Measure::Load(..)) => format!("{value:.0}×"),
            _ if value >= 1e6 => format!("{} million", libm::round(value / 1e5) / 10.0),
            _ => english::thousands(libm::round(value) as u64),
        }
    }

    pub fn format_statistic(&self, statistic: &Statistic, value: f64) -> String {
        match statistic {
            Statistic::Lost(_) | Statistic::LostWhile(..) => format!("{value}%"),
            Statistic::Peak(gauge) => self.format_gauge(gauge, value),
            Statistic::Minutes(_) | Statistic::Between(..) => format_duration(value as u64 * 60),
            Statistic::Median(gauge, _) => match self.measure_of(gauge) {
                Some(Measure::Load(..)) => format!("{value}×"),
                _ => self.format_gauge(gauge, value),
            },
            Statistic::Occurs(_) if value > 0.0 => "yes".to_owned(),
            Statistic::Occurs(_) => "no".to_owned(),
        }
    }

    /// Formats how long `micros` simulated microseconds are at the start of the real incident.
    pub(super) fn real_duration(&self, micros: u64) -> String {
        let real_micros = u128::from(micros) * u128::from(self.clock.seconds_per_sample(0));
        format_duration(real_micros.div_ceil(1_000_000) as u64)
    }

    /// Formats the value that the sources document for the named statistic, with its source.
    /// Returns `None` if none is documented.
    pub fn documented_value(&self, figure: &str) -> Option<String> {
        let statistic = &self.figures.get(figure)?.is;
        for fact in &self.facts {
            if let Test::Figure { name, is: value, .. } = &fact.test
                && name == figure
            {
                let value = self.format_statistic(statistic, *value);
                return Some(format!("{value} ({})", fact.attribution()));
            }
        }
        None
    }
}

/// Formats a number of seconds: `30 s`, `5 h 30 min`. From 48 hours on, rounds to the nearest day.
fn format_duration(seconds: u64) -> String {
    match (seconds / 3_600, seconds / 60 % 60) {
        (0, 0) if seconds > 0 => format!("{seconds} s"),
        (0, minutes) => format!("{minutes} min"),
        (hours @ 48.., _) => format!("{} days", (hours + 12) / 24),
        (hours, 0) => format!("{hours} h"),
        (hours, minutes) => format!("{hours} h {minutes} min"),
    }
}

impl IncidentRun {
    /// Fills the placeholders in a text with the current values of the gauges.
    pub fn fill_template(&self, text: &str) -> String {
        self.fill_with(text, |gauge| self.value(gauge, self.current_sample()))
    }

    /// Fills the placeholders in a text with the widest likely values, so that the layout can
    /// reserve enough space for it.
    pub fn fill_widest(&self, text: &str) -> String {
        self.fill_with(text, |gauge| self.widest_value(gauge))
    }

    /// Returns a value whose text is as wide as the gauge's is likely to get: `95×` for a load, the
    /// total for a count of instances, `9.9 million` for another count, and `100%` for a fraction.
    fn widest_value(&self, gauge: &str) -> f64 {
        match (self.incident.measure_of(gauge), self.total(gauge)) {
            (Some(Measure::Load(..)), _) => 95.0,
            (_, Some(total)) => f64::from(total),
            (Some(measure), None) if !measure.is_fraction() => 9_900_000.0,
            (_, None) => 1.0,
        }
    }

    fn fill_with(&self, text: &str, value_of: impl Fn(&str) -> f64) -> String {
        let mut filled = String::new();
        for segment in split_template(text) {
            match segment {
                TemplateSegment::Text(literal) => filled += literal,
                TemplateSegment::Placeholder { gauge, field } => {
                    filled += &self.format_placeholder(gauge, field, value_of(gauge));
                }
            }
        }
        filled
    }

    fn format_placeholder(&self, gauge: &str, field: &str, value: f64) -> String {
        match field {
            "total" => self.total(gauge).unwrap_or_default().to_string(),
            "squares" => {
                let total = self.total(gauge).unwrap_or_default();
                (0..total).map(|square| if square < value as u16 { '■' } else { '□' }).collect()
            }
            _ => self.incident.format_gauge(gauge, value),
        }
    }

    /// Formats a summary statistic. While the incident is still running, a gauge's median is
    /// replaced by its current value, so that the number agrees with the system diagram.
    pub fn statistic_text(&self, statistic: &Statistic) -> String {
        let now = self.current_sample();
        match statistic {
            Statistic::Median(gauge, _) if !self.is_over() => {
                self.incident.format_gauge(gauge, self.value(gauge, now)) + " now"
            }
            // These statistics rely on the file's steps, which do not describe an outage that the
            // user causes by injecting a fault.
            Statistic::Between(..) | Statistic::Occurs(_) if self.first_user_fault().is_some() => {
                "n/a".to_owned()
            }
            // The condition has never held, so there is nothing to average.
            Statistic::LostWhile(_, when) if !(0..=now).any(|at| self.holds(when, at)) => {
                "n/a".to_owned()
            }
            _ if self.is_over() && self.is_ongoing(statistic) => {
                format!("not over by {}", self.incident.clock.label_at(now))
            }
            _ => self.incident.format_statistic(statistic, self.statistic(statistic)),
        }
    }

    /// Returns a step's text, followed by `*` if the scenario dictates the step.
    pub fn step_label(&self, index: usize, is_short: bool) -> String {
        let step = self.incident.step(index);
        let text = if is_short { step.short_text() } else { &step.says };
        let mark = if self.is_scripted(index) { "*" } else { "" };
        format!("{text}{mark}")
    }

    /// Returns whether a timeline step occurred in the run at exactly the time that a source
    /// documents.
    pub fn is_on_time(&self, step: usize) -> bool {
        let Some(documented) = &self.incident.step(step).time else { return false };
        self.occurred_at(step)
            .is_some_and(|at| self.incident.clock.minutes_off(at, documented.at) == 0)
    }

    /// Returns the time of a timeline event, prefixed with `~` if it is simulated rather than
    /// documented.
    pub fn time_label(&self, step: usize) -> String {
        let is_after_start = self.occurred_at(step).is_some_and(|at| at > 0);
        let mark = if is_after_start && !self.is_on_time(step) { "~" } else { "" };
        format!("{mark}{}", self.plain_time(step))
    }

    /// Returns the time of a timeline event, without the `~` prefix that marks a time as simulated
    /// rather than documented.
    pub fn plain_time(&self, step: usize) -> String {
        match self.occurred_at(step) {
            None => String::new(),
            // A step that holds at the first sample predates the run.
            Some(0) => "before".to_owned(),
            Some(at) => self.incident.clock.label_at(at),
        }
    }

    /// Names the source that documents a timeline event. If the event's time comes from a second
    /// source and the run matches that time, both are named: `Meta; time: Kentik`.
    pub fn source_label(&self, index: usize) -> String {
        let event_source = self.incident.step(index).source_name();
        match self.time_source(index) {
            Some(time_source) => format!("{event_source}; time: {time_source}"),
            None => event_source.to_owned(),
        }
    }

    /// Names the source of a step's time, if the run matches it and it is not the event's source.
    pub fn time_source(&self, index: usize) -> Option<&'static str> {
        let step = self.incident.step(index);
        let by = step.time.as_ref()?.by.as_str();
        (self.is_on_time(index) && by != step.source_name()).then_some(by)
    }

    /// Describes the value, at the given sample, of each gauge that a condition refers to.
    pub fn describe_gauges(&self, condition: &Condition, at: usize) -> Vec<String> {
        if let Condition::Above(gauge, _) | Condition::Below(gauge, _) = condition {
            return vec![self.describe_gauge(gauge, at)];
        }
        let mut readings = Vec::new();
        for reading in condition.parts().iter().flat_map(|part| self.describe_gauges(part, at)) {
            if !readings.contains(&reading) {
                readings.push(reading);
            }
        }
        readings
    }

    /// Describes a gauge at a sample: `data centres reachable: 0 of 4`.
    pub fn describe_gauge(&self, name: &str, at: usize) -> String {
        let label = self.incident.gauges.get(name).map_or(name, |gauge| &gauge.label);
        let value = self.incident.format_gauge(name, self.value(name, at));
        match self.total(name) {
            Some(total) => format!("{label}: {value} of {total}"),
            None => format!("{label}: {value}"),
        }
    }
}
