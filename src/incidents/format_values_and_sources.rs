//! Formats an incident's values, times and source attributions, for both the screen and the command
//! line.

use super::IncidentRun;
use super::format::{
    Class, Condition, Element, Fact, Incident, Measure, Role, Statistic, Step, Test,
};
use crate::english;

/// A segment of a text template: literal text or a placeholder.
pub(super) enum TemplateSegment<'a> {
    Text(&'a str),
    /// A placeholder such as `{gauge.total}`: the gauge's name, and the field after the dot (empty
    /// if there is none).
    Value(&'a str, &'a str),
}

/// Splits a template at its placeholders. A doubled brace is a literal one, as in lessons.
pub(super) fn split_template(text: &str) -> Vec<TemplateSegment<'_>> {
    let (mut pieces, mut rest) = (Vec::new(), text);
    while let Some(at) = rest.find(['{', '}']) {
        let (before, from) = rest.split_at(at);
        let (brace, after) = from.split_at(1);
        let (piece, after) = match (after.strip_prefix(brace), after.split_once('}')) {
            (None, Some((inside, after))) if brace == "{" => {
                let (gauge, field) = inside.split_once('.').unwrap_or((inside, ""));
                (TemplateSegment::Value(gauge, field), after)
            }
            (after_pair, _) => (TemplateSegment::Text(brace), after_pair.unwrap_or(after)),
        };
        pieces.extend([TemplateSegment::Text(before), piece]);
        rest = after;
    }
    pieces.push(TemplateSegment::Text(rest));
    pieces
}

impl Class {
    #[cfg(feature = "terminal")]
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
    /// Returns the class that the second account gives, if it gives one.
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
}

impl Incident {
    /// Returns the full citation (author and title) of the source by the given author.
    pub fn cite(&self, by: &str) -> String {
        let source = self.sources.iter().find(|source| source.by == by);
        let Some(source) = source else { return by.to_owned() };
        let url = source.url.as_ref().map(|url| format!(", {url}")).unwrap_or_default();
        format!("{by}: {}{url}", source.title)
    }

    /// Lists what the author says about the seed, and about fitted and assumed values.
    pub fn modelling_notes(&self) -> Vec<String> {
        let seed =
            format!("Seed {} was chosen because its run is close to the sources.", self.seed);
        let note = |element: &Element| match element {
            Element::Place { label, note, .. } if !note.is_empty() => {
                Some(format!("{label}: {note}."))
            }
            _ => None,
        };
        let own = self.seed_is_chosen.then_some(seed).into_iter().chain(self.fitted.clone());
        own.chain(self.map.iter().filter_map(note)).collect()
    }

    /// Joins the titles of the what-ifs (hypothetical changes) at `indices` with ` + `.
    pub fn what_if_titles(&self, indices: &[usize]) -> String {
        indices.iter().map(|index| self.what_ifs[*index].title()).collect::<Vec<_>>().join(" + ")
    }

    /// Formats a value of a gauge. A `Load` gauge (attempts per request) is noisy, so its values
    /// above ten are rounded to a multiple of five.
    pub(super) fn format_gauge(&self, gauge: &str, value: f64) -> String {
        match self.gauges.get(gauge).map(|gauge| &gauge.is) {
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
            Statistic::Median(gauge, _) => match self.gauges.get(gauge).map(|gauge| &gauge.is) {
                Some(Measure::Load(..)) => format!("{value}×"),
                _ => self.format_gauge(gauge, value),
            },
            Statistic::Occurs(_) => if value > 0.0 { "yes" } else { "no" }.to_owned(),
        }
    }

    /// Formats how long `micros` simulated microseconds are at the start of the real incident.
    pub(super) fn real_duration(&self, micros: u64) -> String {
        let scale = self.clock.seconds_per_sample(0);
        format_duration((u128::from(micros) * u128::from(scale)).div_ceil(1_000_000) as u64)
    }

    /// Formats the value that the sources document for the named statistic, with its source.
    /// Returns `None` if none is documented.
    pub fn documented_value(&self, figure: &str) -> Option<String> {
        let statistic = &self.figures.get(figure)?.is;
        self.facts.iter().find_map(|Fact { test, by, fitted, .. }| match test {
            Test::Figure { name, is, .. } if name == figure => {
                let fitted = if *fitted { "; model fitted" } else { "" };
                Some(format!("{} ({by}{fitted})", self.format_statistic(statistic, *is)))
            }
            _ => None,
        })
    }
}

/// Formats a number of seconds: `30 s`, `5 h 30 min`.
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
        self.fill_with(text, |gauge| match self.incident.gauges.get(gauge).map(|g| &g.is) {
            Some(Measure::Load(..)) => 95.0,
            Some(measure) if !measure.is_fraction() && self.total(gauge).is_none() => 9_900_000.0,
            _ => self.total(gauge).map_or(1.0, f64::from),
        })
    }

    fn fill_with(&self, text: &str, value: impl Fn(&str) -> f64) -> String {
        let fill = |piece| match piece {
            TemplateSegment::Text(text) => text.to_owned(),
            TemplateSegment::Value(gauge, "total") => {
                self.total(gauge).unwrap_or_default().to_string()
            }
            TemplateSegment::Value(gauge, "squares") => {
                let (full, all) = (value(gauge) as u16, self.total(gauge).unwrap_or_default());
                (0..all).map(|square| if square < full { '■' } else { '□' }).collect()
            }
            TemplateSegment::Value(gauge, _) => self.incident.format_gauge(gauge, value(gauge)),
        };
        split_template(text).into_iter().map(fill).collect()
    }

    /// Formats a summary statistic. While the incident is still running, a gauge's median is
    /// replaced by its current value, so that the number agrees with the system diagram.
    pub fn statistic_text(&self, statistic: &Statistic) -> String {
        let now = self.current_sample();
        match statistic {
            Statistic::Median(gauge, _) if !self.is_over() => {
                self.incident.format_gauge(gauge, self.value(gauge, self.current_sample())) + " now"
            }
            // The steps do not describe the outage that a user's fault causes.
            Statistic::Between(..) | Statistic::Occurs(_) if self.first_user_fault().is_some() => {
                "n/a".to_owned()
            }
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
        let text = step.short.as_ref().filter(|_| is_short).unwrap_or(&step.says);
        format!("{text}{}", if self.is_scripted(index) { "*" } else { "" })
    }

    /// Returns whether a timeline step occurred in the run at exactly the time that a source
    /// documents.
    pub fn is_on_time(&self, step: usize) -> bool {
        let time = self.incident.step(step).time.as_ref();
        let times = self.occurred_at(step).zip(time);
        times.is_some_and(|(at, time)| self.incident.clock.minutes_off(at, time.at) == 0)
    }

    /// Returns the time of a timeline event, prefixed with `~` if it is simulated rather than
    /// documented.
    pub fn time_label(&self, step: usize) -> String {
        let is_inferred = self.occurred_at(step) > Some(0) && !self.is_on_time(step);
        format!("{}{}", if is_inferred { "~" } else { "" }, self.plain_time(step))
    }

    /// Returns the time of a timeline event, without the `~` prefix that marks a time as simulated
    /// rather than documented.
    pub fn plain_time(&self, step: usize) -> String {
        match self.occurred_at(step) {
            None => String::new(),
            Some(0) => "before".to_owned(),
            Some(at) => self.incident.clock.label_at(at),
        }
    }

    /// Names the source that documents a timeline event. If the event's time comes from a second
    /// source and the run matches that time, both are named: `Meta; time: Kentik`.
    pub fn source_label(&self, index: usize) -> String {
        let time = self.time_source(index).map(|by| format!("; time: {by}"));
        format!("{}{}", self.incident.step(index).source_name(), time.unwrap_or_default())
    }

    /// Names the source of a step's time, if the run matches it and it is not the event's source.
    pub fn time_source(&self, index: usize) -> Option<&'static str> {
        let step = self.incident.step(index);
        let by = step.time.as_ref()?.by.as_str();
        (self.is_on_time(index) && by != step.source_name()).then_some(by)
    }

    /// Describes the value, at the given sample, of each gauge that a condition refers to.
    pub fn describe_gauges(&self, condition: &Condition, at: usize) -> Vec<String> {
        let (Condition::Above(name, _) | Condition::Below(name, _)) = condition else {
            return condition
                .parts()
                .iter()
                .flat_map(|part| self.describe_gauges(part, at))
                .collect();
        };
        vec![self.describe_gauge(name, at)]
    }

    /// Describes a gauge at a sample: `data centres reachable: 0 of 4`.
    pub fn describe_gauge(&self, name: &str, at: usize) -> String {
        let label = self.incident.gauges.get(name).map_or(name, |gauge| &gauge.label);
        let total = self.total(name).map(|total| format!(" of {total}")).unwrap_or_default();
        format!("{label}: {}{total}", self.incident.format_gauge(name, self.value(name, at)))
    }
}
