//! Orders a student's attempts by what the file says. The order of its rows says nothing, because
//! some programs export the newest first.

use std::cmp::Ordering;

use itertools::Itertools;
use jiff::civil::DateTime;
use jiff::fmt::strtime::BrokenDownTime;

/// Stands for a spreadsheet's own form of a time: a number of days, such as `46394.4375`.
const DAY_NUMBER: &str = "";
const SECONDS_PER_DAY: f64 = 86_400.0;
/// How spreadsheets, forms and learning platforms write a date, once its commas are removed.
const DATE_FORMATS: [&str; 12] = [
    DAY_NUMBER,
    "%Y-%m-%d",
    "%Y/%m/%d",
    "%m/%d/%Y",
    "%d/%m/%Y",
    "%d.%m.%Y",
    "%d-%m-%Y",
    "%d %B %Y",
    "%d %b %Y",
    "%B %d %Y",
    "%b %d %Y",
    "%A %d %B %Y",
];
const TIME_FORMATS: [&str; 4] = ["%I:%M:%S %p", "%I:%M %p", "%H:%M:%S%.f", "%H:%M"];
/// No two time zones are further apart than this many seconds.
const ZONES_APART_MAX: i64 = 26 * 3600;

/// When a submission was made, in a form that can be compared with others from the same source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Order {
    /// The list that states it, or nothing for mail.
    source: String,
    attempt: Option<u64>,
    /// The time in seconds, once for each way to read its column: `1/7` may be January or July.
    readings: Vec<i64>,
    /// The time zone, as it is written.
    zone: String,
}

impl Order {
    pub(super) fn of_mail(timestamp: i64) -> Order {
        Order {
            source: String::new(),
            attempt: None,
            readings: vec![timestamp],
            zone: String::new(),
        }
    }

    /// Reads a list's cells for attempts and times, which are empty if it has no such column.
    pub(super) fn of_rows(file: &str, attempts: &[&str], times: &[&str]) -> Vec<Order> {
        // A student without a submission has a dash or nothing.
        let stated: Vec<&str> = times
            .iter()
            .copied()
            .filter(|time| time.contains(|c: char| c.is_ascii_digit()))
            .collect();
        let formats: Vec<&str> = DATE_FORMATS
            .into_iter()
            .filter(|format| stated.iter().all(|time| parse(time, format).is_some()))
            .collect();

        let order = |(attempt, time): (&&str, &&str)| {
            let (readings, mut zones): (Vec<_>, Vec<_>) =
                formats.iter().filter_map(|format| parse(time, format)).unzip();
            let zone = zones.pop().unwrap_or_default();
            Order { source: file.to_owned(), attempt: attempt.parse().ok(), readings, zone }
        };
        attempts.iter().zip(times).map(order).collect()
    }

    /// Returns which submission came first, unless the file leaves that open.
    pub(crate) fn compare(&self, other: &Order) -> Option<Ordering> {
        if self.source != other.source {
            return None;
        }
        if let (Some(own), Some(others)) = (self.attempt, other.attempt)
            && own != others
        {
            return Some(own.cmp(&others));
        }
        let margin = if self.zone == other.zone { 0 } else { ZONES_APART_MAX };
        let pairs = self.readings.iter().zip(&other.readings);
        let orderings =
            pairs.map(|(own, others)| ((own - others).abs() > margin).then(|| own.cmp(others)));
        orderings.dedup().exactly_one().ok()?
    }
}

/// Returns a time in seconds, and the text after it, which names its zone.
fn parse(cell: &str, date_format: &str) -> Option<(i64, String)> {
    if date_format == DAY_NUMBER {
        let days: f64 = cell.replace(',', ".").parse().ok()?;
        // A smaller number is more likely a duration, and a larger one is not of days.
        let is_date = (40_000.0..100_000.0).contains(&days);
        return is_date.then(|| ((days * SECONDS_PER_DAY) as i64, String::new()));
    }
    let text = cell.replace(',', " ").split_whitespace().join(" ");
    let (date, length) = BrokenDownTime::parse_prefix(date_format, &text).ok()?;
    let date = date.to_date().ok()?;
    // `1/7/27` does not start with a year.
    if date_format.starts_with("%Y") && date.year() < 1000 {
        return None;
    }

    let rest = text.get(length..)?.trim_start_matches([' ', 'T']);
    let (time, zone) = if rest.is_empty() {
        (jiff::civil::Time::midnight(), "")
    } else {
        TIME_FORMATS.iter().find_map(|format| {
            let (time, length) = BrokenDownTime::parse_prefix(format, rest).ok()?;
            Some((time.to_time().ok()?, rest.get(length..)?))
        })?
    };
    // An unknown word could also be `a.m.` in another language, which does not order 12:30 and
    // 1:00.
    let zone = zone.trim();
    if zone.contains(char::is_lowercase) || !zone.is_ascii() {
        return None;
    }
    Some((date.to_datetime(time).duration_since(DateTime::ZERO).as_secs(), zone.to_owned()))
}
