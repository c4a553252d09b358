//! Converts between simulated time and the UTC time of the real incident.
//!
//! A run is sampled once per simulated second. The incident file's `Clock` says how much real time
//! such a second represents, and that scale may change during the run. For example, with `starts:
//! "04:00", second_is: "1m", then: [(from: "06:00", second_is: "1h")]`:
//!
//! ```text
//! sample   0      1      ...   120    121    122
//! UTC      04:00  04:01  ...   06:00  07:00  08:00
//! ```
//!
//! A `Stretch` is one entry of `then`. A `Scale` is such a period with its first sample worked out.

use std::fmt;
use std::str::FromStr;

use faultlab_sim::{Instant, Span};
use jiff::civil::Date;
use serde::Deserialize;

use crate::session::service_samples::PERIOD;

const DAY: u64 = 24 * 3_600;
const DATE_FORMATS: [&str; 4] = ["%d %B %Y", "%d %b %Y", "%B %d, %Y", "%Y-%m-%d"];

/// A UTC time, in seconds since the start of the incident's first day.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub struct Time(u64);

impl FromStr for Time {
    type Err = String;

    /// Parses `20:50` or `20:50:30`, optionally followed by `UTC` or a number of days, as in `+1`.
    fn from_str(text: &str) -> Result<Time, String> {
        parse_time(text)
            .ok_or_else(|| format!("`{text}` isn't a time; expected UTC, such as 20:50"))
    }
}

fn parse_time(text: &str) -> Option<Time> {
    let text = text.trim().trim_end_matches("UTC").trim_end_matches("utc");
    let (time_of_day, days) = text.split_once('+').unwrap_or((text, "0"));
    let days = u64::from(days.trim().parse::<u16>().ok()?);

    let fields: Vec<u64> =
        time_of_day.trim().split(':').map(|field| field.parse().ok()).collect::<Option<_>>()?;
    let (hours, minutes, seconds) = match fields[..] {
        [hours, minutes] => (hours, minutes, 0),
        [hours, minutes, seconds] => (hours, minutes, seconds),
        _ => return None,
    };
    if hours >= 24 || minutes >= 60 || seconds >= 60 {
        return None;
    }
    Some(Time(days * DAY + hours * 3_600 + minutes * 60 + seconds))
}

impl Time {
    /// Returns the time of day, without the number of days.
    #[must_use]
    pub const fn of_day(self) -> Time {
        Time(self.0 % DAY)
    }

    pub const fn is_full_hour(self) -> bool {
        self.0.is_multiple_of(3_600)
    }
}

impl TryFrom<String> for Time {
    type Error = String;

    fn try_from(text: String) -> Result<Time, String> {
        text.parse()
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let days = self.0 / DAY;
        let hours = self.0 % DAY / 3_600;
        let minutes = self.0 / 60 % 60;
        let seconds = self.0 % 60;

        let seconds_suffix = if seconds > 0 { format!(":{seconds:02}") } else { String::new() };
        let days_suffix = if days > 0 { format!("+{days}") } else { String::new() };
        f.pad(&format!("{hours:02}:{minutes:02}{seconds_suffix}{days_suffix}"))
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Clock {
    /// The date on which the incident began. Later days have dates if it is in `DATE_FORMATS`.
    pub(crate) date: String,
    pub starts: Time,
    /// How much time of the real incident one simulated second represents, at the start of the run.
    pub(crate) second_is: Span,
    /// The later periods of the incident, each with its own ratio of real to simulated time. They
    /// let one run cover both phases that took seconds and phases that took hours.
    #[serde(default)]
    pub then: Vec<Stretch>,
}

/// A period of an incident with its own ratio of real to simulated time. It lasts until the next
/// period begins.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Stretch {
    pub(crate) from: Time,
    pub(crate) second_is: Span,
}

/// A period with a constant time scale.
#[derive(Clone, Copy)]
struct Scale {
    first_sample: usize,
    /// The start, in seconds since midnight on the incident's first day.
    start: u64,
    /// The seconds of the real incident between two samples.
    seconds_per_sample: u64,
}

/// Rounds a span down to whole seconds, but to at least one.
fn whole_seconds(span: Span) -> u64 {
    (span.0 / Span::secs(1).0).max(1)
}

impl Clock {
    /// Converts a time to seconds since midnight on the incident's first day. A time earlier than
    /// the incident's start is taken to be on the next day.
    const fn seconds_of(&self, time: Time) -> u64 {
        if time.0 < self.starts.0 { time.0 + DAY } else { time.0 }
    }

    /// Lists the clock's periods, from the first to the last.
    fn scales(&self) -> impl Iterator<Item = Scale> {
        let first = Scale {
            first_sample: 0,
            start: self.starts.0,
            seconds_per_sample: whole_seconds(self.second_is),
        };
        let later = self.then.iter().scan(first, |scale, stretch| {
            *scale = self.scale_after(*scale, stretch);
            Some(*scale)
        });
        std::iter::once(first).chain(later)
    }

    fn scale_after(&self, previous: Scale, stretch: &Stretch) -> Scale {
        let start = self.seconds_of(stretch.from);
        let previous_samples = start.saturating_sub(previous.start) / previous.seconds_per_sample;
        Scale {
            first_sample: previous.first_sample + previous_samples as usize,
            start,
            seconds_per_sample: whole_seconds(stretch.second_is),
        }
    }

    /// Returns the last period for which `has_begun` holds.
    fn latest_scale(&self, has_begun: impl Fn(&Scale) -> bool) -> Scale {
        self.scales().take_while(has_begun).last().expect("the first stretch begins at the start")
    }

    fn scale_at(&self, sample: usize) -> Scale {
        self.latest_scale(|scale| scale.first_sample <= sample)
    }

    /// Lists the indices of the samples at which the ratio of real to simulated time changes.
    pub fn scale_changes(&self) -> impl Iterator<Item = usize> {
        self.scales().skip(1).map(|scale| scale.first_sample)
    }

    /// Returns the index of the first period in `Clock::then` whose start time is invalid. A period
    /// must start after the previous one, and exactly at one of that period's sample times.
    pub(super) fn first_misaligned_period(&self) -> Option<usize> {
        self.scales().zip(self.scales().skip(1)).position(|(previous, next)| {
            next.start <= previous.start
                || !(next.start - previous.start).is_multiple_of(previous.seconds_per_sample)
        })
    }

    /// Returns how many seconds of the real incident pass between this sample and the next.
    pub(crate) fn seconds_per_sample(&self, sample: usize) -> u64 {
        self.scale_at(sample).seconds_per_sample
    }

    pub fn time(&self, sample: usize) -> Time {
        let scale = self.scale_at(sample);
        Time(scale.start + (sample - scale.first_sample) as u64 * scale.seconds_per_sample)
    }

    fn date_after(&self, days: u64) -> Option<Date> {
        let text = self.date.trim();
        let first_day = DATE_FORMATS.iter().find_map(|format| Date::strptime(format, text).ok())?;
        first_day.checked_add(std::time::Duration::from_secs(days * DAY)).ok()
    }

    /// Names the day that is `days` after the first: `25 Jul`, or `day 7` without a readable date.
    fn day_name(&self, days: u64) -> String {
        match self.date_after(days) {
            Some(date) => date.strftime("%-d %b").to_string(),
            None => format!("day {}", days + 1),
        }
    }

    /// Returns the full date of a sample, if the incident's date is readable.
    pub(super) fn date_at(&self, sample: usize) -> Option<String> {
        let days = self.time(sample).0 / DAY;
        let date = self.date_after(days)?;
        Some(date.strftime("%-d %B %Y").to_string())
    }

    /// Formats a time for people. After the first day, it has a date.
    pub fn label(&self, time: Time) -> String {
        match self.seconds_of(time) / DAY {
            0 => time.to_string(),
            days => format!("{} {}", self.day_name(days), time.of_day()),
        }
    }

    pub fn label_at(&self, sample: usize) -> String {
        self.label(self.time(sample))
    }

    /// Returns the index of the last sample at or before a UTC time.
    pub fn sample(&self, time: Time) -> usize {
        let seconds = self.seconds_of(time);
        let scale = self.latest_scale(|scale| scale.start <= seconds);
        scale.first_sample + ((seconds - scale.start) / scale.seconds_per_sample) as usize
    }

    /// Returns how many minutes of the real incident pass between the samples at indices `from` and
    /// `to`.
    pub(crate) fn minutes_between(&self, from: usize, to: usize) -> f64 {
        (self.time(to).0 - self.time(from).0) as f64 / 60.0
    }

    /// Returns the difference in whole minutes between the time of a sample and a documented time.
    /// Seconds are ignored, because the sources give times only to the minute.
    pub(super) fn minutes_off(&self, sample: usize, time: Time) -> u64 {
        (self.time(sample).0 / 60).abs_diff(self.seconds_of(time) / 60)
    }

    /// Returns whether times must be shown with seconds, because some samples fall between whole
    /// minutes.
    pub fn has_seconds(&self) -> bool {
        self.scales().any(|scale| scale.start % 60 > 0 || scale.seconds_per_sample % 60 > 0)
    }
}

impl super::Incident {
    /// Returns the index of the last sample in a complete run of the incident.
    pub fn last_sample(&self) -> usize {
        (self.scenario().until.0 / PERIOD.0) as usize
    }

    /// Returns the width in columns of the longest time label, including the `~` that marks a time
    /// as simulated.
    pub fn time_width(&self) -> usize {
        let last_label = self.clock.label_at(self.last_sample());
        let min_width = if self.clock.has_seconds() { "00:00:00".len() } else { 0 };
        "~".len() + last_label.len().max(min_width)
    }

    pub fn end(&self) -> Instant {
        Instant(self.last_sample() as u64 * PERIOD.0)
    }

    /// Parses a UTC time entered by the user, such as `20:50` or `25 Jul 20:50`, to simulated time.
    pub fn parse_instant(&self, text: &str) -> Result<Instant, String> {
        let time: Time = match self.date_to_day_offset(text) {
            Some(with_offset) => with_offset.parse()?,
            None => text.parse()?,
        };
        let sample = self.clock.sample(time);
        if sample > self.last_sample() {
            let period = self.describe_period();
            return Err(format!("`{text}` is outside the incident; expected {period}"));
        }
        Ok(Instant(sample as u64 * PERIOD.0))
    }

    /// Rewrites `25 Jul 20:50` as `20:50+6`, if the text begins with a day of the incident.
    fn date_to_day_offset(&self, text: &str) -> Option<String> {
        let (date, time) = text.trim().rsplit_once(' ')?;
        // `parse_time` reads the number of days as a `u16`.
        let last_day = (self.clock.time(self.last_sample()).0 / DAY).min(u16::MAX.into());
        let day =
            (0..=last_day).find(|&day| self.clock.day_name(day).eq_ignore_ascii_case(date))?;
        Some(format!("{time}+{day}"))
    }

    /// Describes the period that the incident covers: `15:30 to 23:00 UTC`.
    pub fn describe_period(&self) -> String {
        format!("{} to {} UTC", self.clock.starts, self.clock.label_at(self.last_sample()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_roll_over_at_midnight() {
        let time = |text: &str| text.parse::<Time>().expect("a valid time");
        let (date, starts, second_is) = (String::new(), time("22:52"), Span::secs(60));
        let clock = Clock { date, starts, second_is, then: Vec::new() };
        assert_eq!(clock.time(73).to_string(), "00:05+1");
        let samples = ["22:52 UTC", "00:05", "00:05+1", "23:03+1"].map(|t| clock.sample(time(t)));
        assert_eq!(samples, [0, 73, 73, 1_451]);
        for wrong in ["24:00", "12", "12:60", "1:2:3:4", "noon", "12:00+x"] {
            assert!(wrong.parse::<Time>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn later_days_have_dates() {
        let label = |date: &str| {
            let (starts, second_is) = (Time(0), Span::secs(3_600));
            Clock { date: date.into(), starts, second_is, then: Vec::new() }.label_at(49)
        };
        let labels = ["28 February 2024", "2023-02-28", "Friday"].map(label);
        assert_eq!(labels, ["1 Mar 01:00", "2 Mar 01:00", "day 3 01:00"]);
    }

    #[test]
    fn each_stretch_has_its_own_scale() {
        let time = |text: &str| text.parse::<Time>().expect("a valid time");
        let stretch = |from, seconds| Stretch { from: time(from), second_is: Span::secs(seconds) };
        let (date, starts, second_is) = (String::new(), time("23:58"), Span::secs(1));
        let then = vec![stretch("23:59", 60), stretch("00:30", 3_600)];
        let mut clock = Clock { date, starts, second_is, then };
        for (sample, text) in [(59, "23:58:59"), (61, "00:00+1"), (91, "00:30+1"), (93, "02:30+1")]
        {
            assert_eq!((clock.time(sample), clock.sample(time(text))), (time(text), sample));
        }
        assert_eq!(
            (clock.minutes_between(0, 93) as u64, clock.first_misaligned_period()),
            (152, None)
        );
        clock.then[1].from = time("00:30:10");
        assert_eq!(clock.first_misaligned_period(), Some(1));
    }
}
