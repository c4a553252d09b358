//! Value types for service graph files: ordered maps, service times, request rates and call counts.
//!
//! Durations are `Span`s, whose `.0` is a number of microseconds.

use std::f64::consts::{SQRT_2, TAU};
use std::fmt;
use std::marker::PhantomData;
use std::ops::RangeInclusive;
use std::str::FromStr;

use faultlab_sim::Span;
use faultlab_sim::model::network::{TAIL_STEPS, tail};
use faultlab_sim::time::split_range;
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, MapAccess, SeqAccess, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A map from names to values that preserves file order, which is also the call order for
/// dependencies. Duplicate names are kept so that validation can report their position.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Named<T>(pub Vec<(String, T)>);

impl<T> Default for Named<T> {
    fn default() -> Named<T> {
        Named(Vec::new())
    }
}

impl<T> Named<T> {
    /// Returns the index of the first entry with this name.
    pub fn index_of(&self, name: &str) -> Option<usize> {
        self.0.iter().position(|(candidate, _)| candidate == name)
    }

    /// Iterates over the entries in file order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&str, &T)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value))
    }

    pub fn get(&self, name: &str) -> Option<&T> {
        self.index_of(name).map(|index| self.value_at(index))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the names in file order.
    pub fn names(&self) -> Vec<&str> {
        self.iter().map(|(name, _)| name).collect()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn name_at(&self, index: usize) -> &str {
        let (name, _) = &self.0[index];
        name
    }

    pub(super) fn value_at(&self, index: usize) -> &T {
        let (_, value) = &self.0[index];
        value
    }
}

impl<T: Serialize> Serialize for Named<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.0.len()))?;
        for (name, value) in &self.0 {
            map.serialize_entry(name, value)?;
        }
        map.end()
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Named<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Named<T>, D::Error> {
        deserializer.deserialize_map(EntriesVisitor(PhantomData))
    }
}

/// A serde visitor that reads map entries in order.
struct EntriesVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for EntriesVisitor<T> {
    type Value = Named<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map of names to values, in `{ }`")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Named<T>, A::Error> {
        let mut entries = Named::default();
        while let Some((name, value)) = map.next_entry::<String, T>()? {
            entries.0.push((name, value));
        }
        Ok(entries)
    }
}

/// Deserialises either a map from names to values, or a list of names, each of which gets the
/// default value.
pub(super) fn names_or_map<'de, D, T>(deserializer: D) -> Result<Named<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de> + Default,
{
    deserializer.deserialize_any(NamesOrEntries(PhantomData))
}

struct NamesOrEntries<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de> + Default> Visitor<'de> for NamesOrEntries<T> {
    type Value = Named<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("names in `[ ]`, or names with settings: `{\"db\": (timeout: \"1s\")}`")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Named<T>, A::Error> {
        EntriesVisitor(PhantomData).visit_map(map)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut names: A) -> Result<Named<T>, A::Error> {
        let mut entries = Named::default();
        while let Some(name) = names.next_element::<String>()? {
            entries.0.push((name, T::default()));
        }
        Ok(entries)
    }
}

/// The distribution of the time that a service itself spends on a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(untagged)]
pub enum ServiceTime {
    /// An exponential distribution with this mean: `"20ms"`.
    Mean(Span),
    /// A log-normal distribution: `(p50: "20ms", p99: "80ms")`.
    Percentiles(Percentiles),
}

/// The two percentiles that define a log-normal distribution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Percentiles {
    pub p50: Span,
    pub p99: Span,
}

impl Percentiles {
    /// Returns the log-normal distribution's σ: the standard deviation of the logarithm of the
    /// service time.
    fn sigma(self) -> f64 {
        /// The 99th percentile of the standard normal distribution.
        const Z_99: f64 = 2.326_347_874;
        libm::log(self.p99.0 as f64 / self.p50.0 as f64) / Z_99
    }
}

impl ServiceTime {
    pub fn mean(self) -> Span {
        match self {
            ServiceTime::Mean(mean) => mean,
            ServiceTime::Percentiles(percentiles) => {
                let median = percentiles.p50.0 as f64;
                let sigma = percentiles.sigma();
                // The mean of a log-normal distribution is its median times exp(σ² / 2).
                Span((median * libm::exp(sigma * sigma / 2.0)) as u64)
            }
        }
    }

    /// Returns the fraction of service times that are longer than `limit`.
    pub fn fraction_above(self, limit: Span) -> f64 {
        match self {
            ServiceTime::Mean(mean) => libm::exp(-(limit.0 as f64) / mean.0 as f64),
            // The service time is constant.
            ServiceTime::Percentiles(Percentiles { p50, p99 }) if p50 == p99 => {
                if p50 > limit {
                    1.0
                } else {
                    0.0
                }
            }
            ServiceTime::Percentiles(percentiles) => {
                let median = percentiles.p50.0 as f64;
                let deviations = libm::log(limit.0 as f64 / median) / percentiles.sigma();
                // The probability that a standard normal value exceeds `deviations`.
                libm::erfc(deviations / SQRT_2) / 2.0
            }
        }
    }

    /// Samples a service time. `draw` returns a random number in the given range.
    pub(super) fn sample(self, mut draw: impl FnMut(&RangeInclusive<u64>) -> u64) -> Span {
        let mut uniform = || draw(&(1..=TAIL_STEPS));
        match self {
            ServiceTime::Mean(Span::ZERO) => Span::ZERO,
            // `tail` turns a uniform sample into an exponential one.
            ServiceTime::Mean(mean) => tail(uniform(), mean),
            ServiceTime::Percentiles(percentiles) => {
                // Sample a standard normal value from two uniform ones (the Box-Muller transform).
                let u = uniform() as f64 / TAIL_STEPS as f64;
                let v = uniform() as f64 / TAIL_STEPS as f64;
                let normal = libm::sqrt(-2.0 * libm::log(u)) * libm::cos(TAU * v);

                let median = percentiles.p50.0 as f64;
                let micros = libm::round(median * libm::exp(percentiles.sigma() * normal));
                Span(micros as u64).min(Span::LONGEST)
            }
        }
    }
}

impl<'de> Deserialize<'de> for ServiceTime {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ServiceTime, D::Error> {
        deserializer.deserialize_any(MeanOrPercentiles)
    }
}

struct MeanOrPercentiles;

impl<'de> Visitor<'de> for MeanOrPercentiles {
    type Value = ServiceTime;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(SERVICE_TIME_SYNTAX)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<ServiceTime, E> {
        Span::deserialize(de::value::StrDeserializer::new(text)).map(ServiceTime::Mean)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<ServiceTime, A::Error> {
        Percentiles::deserialize(MapAccessDeserializer::new(map)).map(ServiceTime::Percentiles)
    }
}

/// The description of a valid service time in error messages.
pub const SERVICE_TIME_SYNTAX: &str =
    "a mean such as \"20ms\", or `(p50: \"20ms\", p99: \"80ms\")`";

/// A request rate, such as `"100/s"`, `"6/m"` or `"0.5/s"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PerTime {
    /// Number of requests per `period`, multiplied by 1,000.
    thousandths: u64,
    /// The time unit of the rate: a second, a minute or an hour.
    period: Span,
}

/// The time units allowed in a rate.
const UNITS: [(&str, Span); 3] =
    [("s", Span::secs(1)), ("m", Span::secs(60)), ("h", Span::secs(3_600))];

impl PerTime {
    /// Creates a rate of `calls` requests per second.
    pub(crate) const fn second(calls: u64) -> PerTime {
        PerTime { thousandths: calls * 1_000, period: Span::secs(1) }
    }

    /// Returns the mean interval between requests, which is at least one microsecond.
    pub const fn gap(self) -> Span {
        let gap = self.period.0 * 1_000 / self.thousandths;
        Span(if gap == 0 { 1 } else { gap })
    }
}

impl fmt::Display for PerTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unit =
            UNITS.iter().find(|(_, period)| *period == self.period).map_or("s", |(unit, _)| unit);
        f.pad(&format!("{}/{unit}", self.thousandths as f64 / 1_000.0))
    }
}

impl FromStr for PerTime {
    type Err = String;

    fn from_str(text: &str) -> Result<PerTime, String> {
        let Some((count, period)) = parse_rate(text) else {
            if split_range(text).is_some() {
                return Err(format!("`{text}` is a range; expected one rate, such as \"100/s\""));
            }
            return Err(format!(
                "`{text}` isn't a request rate; expected a count per unit of time, such as \
                 \"100/s\" (s, m, h)"
            ));
        };
        // A count is stored in thousandths, so 0.001 is the smallest.
        if !(0.001..=1e9).contains(&count) {
            return Err(format!("`{text}` is out of range; expected a count from 0.001 to 1e9"));
        }
        Ok(PerTime { thousandths: libm::round(count * 1_000.0) as u64, period })
    }
}

/// Splits a rate such as `100/s` or `20 / sec` into its count and its period. Only the first letter
/// of the unit counts, so that `Sekunde` and `minuto` work too.
fn parse_rate(text: &str) -> Option<(f64, Span)> {
    let (count, unit) = text.split_once('/')?;
    let unit = unit.trim().to_lowercase();
    let is_not_minute = ["ms", "milli", "micro", "mo"].iter().any(|other| unit.starts_with(other));
    if is_not_minute {
        return None;
    }
    let &(_, period) = UNITS.iter().find(|(letter, _)| unit.starts_with(letter))?;
    Some((count.trim().parse().ok()?, period))
}

impl Serialize for PerTime {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for PerTime {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<PerTime, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

/// The mean number of calls that one request makes to a dependency, stored in millionths. A mean of
/// 2.5 is two calls, plus a third with probability 0.5.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Times(u32);

impl Times {
    /// One call per request.
    pub(crate) const ONCE: Times = Times(1_000_000);
    /// Maximum number of calls per request to one dependency.
    pub(crate) const MOST: f64 = 1_000.0;

    pub(super) const fn whole(times: u32) -> Times {
        Times(times * 1_000_000)
    }

    /// Splits the mean number of calls into (guaranteed calls, probability of one extra call in
    /// parts per million). For example, 2.5 becomes `(2, 500_000)`.
    pub const fn split(self) -> (u32, u32) {
        (self.0 / 1_000_000, self.0 % 1_000_000)
    }

    /// Returns the mean number of calls.
    pub(crate) fn mean(self) -> f64 {
        f64::from(self.0) / 1e6
    }

    /// Returns whether the number of calls is zero.
    pub const fn is_never(self) -> bool {
        self.0 == 0
    }
}

impl Serialize for Times {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64(self.mean())
    }
}

impl<'de> Deserialize<'de> for Times {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Times, D::Error> {
        let mean = f64::deserialize(deserializer)?;
        if (0.0..=Times::MOST).contains(&mean) {
            return Ok(Times(libm::round(mean * 1e6) as u32));
        }
        let message =
            format!("`{mean}` isn't a valid number of calls; expected 0 to {}", Times::MOST);
        Err(de::Error::custom(message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_rate_round_trips() {
        for (text, gap) in [("100/s", 10_000), ("6/m", 10_000_000), ("0.5/s", 2_000_000)] {
            let often: PerTime = text.parse().expect("it says how often");
            assert_eq!((often.gap(), often.to_string().as_str()), (Span(gap), text));
        }
        assert_eq!("20 / sec".parse(), Ok(PerTime::second(20)));
        assert_eq!("20/Sekunde".parse(), Ok(PerTime::second(20)));
        for wrong in ["", "100", "/s", "x/s", "0/s", "-1/s", "1/", "1/day", "1/ms", "nan/s"] {
            assert!(wrong.parse::<PerTime>().is_err(), "{wrong}");
        }
    }
}
