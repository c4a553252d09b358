//! Setting overrides given as text, such as `api.db.pool = 20`.
//!
//! A setting's path uses the names in the scenario file, and may omit the obvious ones: a service's
//! dependency follows the service directly, and a protocol's field needs no prefix. To apply an
//! override, the scenario is serialized, the value is replaced and the text is parsed again. So a
//! value has the same spellings as in a file, and an invalid one gives the same error.
//!
//! In a *service graph*, services that call each other take the place of a protocol. A value in the
//! serialized text is identified by the index of its first token, called `at`.

use std::fmt;
use std::ops::Range;

use faultlab_protocols::protocols::ProtocolSpec;

use super::script::USER_FAULT_PREFIX;
use super::setting_path::{OmittedField, ROOT, TokenizedScenario};
use super::{Scenario, default_bound, slo};
use crate::parse::source_map::Step::{Field, Item};
use crate::parse::translate_ron_errors::{EXPECTED_STRING, Wording, same_name};
use crate::parse::{self, Problem, spellings};

/// An error from applying a setting override, such as `api.db.pool = 20`, to a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OverrideError {
    /// The override, as it was written.
    pub setting: String,
    /// The error message, the expected values and a suggested fix.
    pub wording: Wording,
}

impl fmt::Display for OverrideError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Wording { message, expected, help } = &self.wording;
        write!(f, "`{}`: {message}; expected {expected}", self.setting)?;
        if let Some(help) = help {
            write!(f, "\nhelp: {help}")?;
        }
        Ok(())
    }
}

/// Returns a copy of the scenario with comma-separated overrides applied.
///
/// # Errors
/// Fails if a setting is unknown or a value is invalid.
pub fn set(scenario: &Scenario, text: &str) -> Result<Scenario, OverrideError> {
    let mut changed = scenario.clone();
    for setting in settings(text) {
        changed = apply_one(&changed, setting)
            .map_err(|wording| OverrideError { setting: setting.trim().into(), wording })?;
    }
    // Validate the scenario only after all overrides are applied, because one override may be valid
    // only together with another.
    check(&changed, text)?;

    // If the liveness bound still has its default value, recompute it for the new settings. An
    // override that names the bound is kept, even if it equals the old default.
    let old_default = default_bound::progress_within(scenario);
    let has_default_bound = scenario.bounds.progress_within == old_default
        && changed.bounds.progress_within == old_default;
    if has_default_bound && !text.contains("progress_within") {
        changed.bounds.progress_within = default_bound::progress_within(&changed);
    }
    Ok(changed)
}

/// Validates a scenario that the overrides in `text` have changed.
pub(super) fn check(changed: &Scenario, text: &str) -> Result<(), OverrideError> {
    let Err(problem) = changed.check() else { return Ok(()) };
    let message = match culprit(changed, &problem) {
        Some(culprit) => format!("{culprit} fails: {}", problem.message),
        None => problem.message,
    };
    let wording = Wording { message, expected: problem.expected, help: problem.help };
    Err(OverrideError { setting: text.trim().into(), wording })
}

/// Names the script line or the fault that has a problem. The message must name it, because the
/// error of an override has no file location to point at.
fn culprit(scenario: &Scenario, problem: &Problem) -> Option<String> {
    match problem.path[..] {
        [Field("script"), Item(index), ..] => {
            Some(scenario.script_lines().nth(index)?.title(index))
        }
        [Field("faults"), Item(index), ..] => {
            let id = &scenario.faults.get(index)?.id;
            Some(format!("the fault `{}`", id.trim_prefix(USER_FAULT_PREFIX)))
        }
        _ => None,
    }
}

/// Replaces a fault's number, as screens and reports show it in `F1.rate`, with its id. A name from
/// the scenario takes precedence.
pub fn with_fault_id(scenario: &Scenario, path: &str) -> String {
    let Some((first, fields)) = path.split_once('.') else { return path.to_owned() };
    let mut numbered = scenario.faults.iter().zip(scenario.fault_ids());
    // Replace `first` only if it is a fault's number, and no setting has that name.
    if let Some((planned, _)) = numbered.find(|(_, number)| same_name(&number.to_string(), first))
        && TokenizedScenario::new(&scenario.to_ron()).find(first).is_none()
    {
        return format!("faults.{}.{fields}", planned.id);
    }
    path.to_owned()
}

/// Formats the current value of the first setting that `text` overrides: `api.db.pool = 10`.
pub(crate) fn before(scenario: &Scenario, text: &str) -> String {
    let path = settings(text).next().and_then(|first| first.split('=').next()).unwrap_or_default();
    let ron = scenario.to_ron();
    let tokenized = TokenizedScenario::new(&ron);
    let mut at = ROOT;
    for name in path.split('.') {
        let Ok(value) = tokenized.enter(at, name.trim()) else { return String::new() };
        at = value;
    }
    format!("{} = {}", path.trim(), &ron[tokenized.range(at)])
}

/// Splits an override into its path and its value.
///
/// # Errors
/// Fails if the path or the value is missing.
pub fn parts(setting: &str) -> Result<(&str, &str), Wording> {
    let (path, value) = setting.split_once('=').unwrap_or_default();
    if path.trim().is_empty() || value.trim().is_empty() {
        let expected = "a setting and its value, such as `api.db.pool = 20`";
        return Err(Wording::new("a name or a value is missing", expected));
    }
    Ok((path.trim(), value.trim()))
}

/// Splits a list of overrides, such as `a = 1, b = [2, 3]`, at the commas outside brackets and
/// quotes. A comma before a number or a node, as in `loss = 0,5`, is part of the override's value.
pub fn settings(text: &str) -> impl Iterator<Item = &str> {
    let mut settings: Vec<Range<usize>> = Vec::new();
    for range in comma_separated(text) {
        let part = &text[range.clone()];
        let continues_value = !part.contains('=') && spellings::continues_value(part);
        match settings.last_mut() {
            Some(last) if continues_value && text[last.clone()].contains('=') => {
                last.end = range.end;
            }
            _ => settings.push(range),
        }
    }
    settings.into_iter().map(|range| &text[range])
}

/// Finds the parts of a text between the commas that are outside brackets and quotes.
fn comma_separated(text: &str) -> Vec<Range<usize>> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut depth = 0_i32;
    let mut is_quoted = false;
    for (offset, c) in text.char_indices() {
        match c {
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            '[' | '(' | '{' => depth += 1,
            ']' | ')' | '}' => depth -= 1,
            ',' if depth == 0 => {
                parts.push(start..offset);
                start = offset + 1;
            }
            _ => {}
        }
    }
    parts.push(start..text.len());
    parts
}

/// Applies one override. A short path can have several meanings, and the first that accepts the
/// value is taken. If none does, the error is about the first that names a setting.
fn apply_one(scenario: &Scenario, setting: &str) -> Result<Scenario, Wording> {
    let (path, value) = parts(setting)?;
    let path = with_fault_id(scenario, path);
    let mut error = match replace_value(scenario, &path, value) {
        Ok(changed) => return Ok(changed),
        Err(error) => error,
    };
    for explicit_path in explicit_paths(scenario, &path) {
        match (replace_value(scenario, &explicit_path, value), &error) {
            (Ok(changed), _) => return Ok(changed),
            (Err(invalid @ Refusal::Value(_)), Refusal::Path(_)) => error = invalid,
            (Err(_), _) => {}
        }
    }
    match error {
        Refusal::Path(wording) => Err(wording),
        Refusal::Value(wording) => Err(missing_comma(value).unwrap_or(wording)),
    }
}

/// Detects a value that runs on into another override, as in `nodes=3 loss=1%`.
fn missing_comma(value: &str) -> Option<Wording> {
    let (before, _) = value.split_once('=')?;
    let (_, name) = before.trim_end().rsplit_once([' ', ';'])?;
    let is_name = name.starts_with(char::is_alphabetic) && !name.ends_with('.');
    let message = format!("there is no comma before `{name}`");
    is_name.then(|| Wording::new(message, "a comma between settings"))
}

/// The part of an override that is wrong.
enum Refusal {
    Path(Wording),
    Value(Wording),
}

/// Lists the other meanings of a short path in a service graph, where names can collide. In
/// `api.queue`, `api` may be a fault instead of a service, and `queue` may be a dependency (listed
/// in `depends_on`) instead of a field.
fn explicit_paths(scenario: &Scenario, path: &str) -> Vec<String> {
    match path.split_once('.') {
        Some((service, dependency)) if scenario.is_service_graph() => {
            vec![format!("faults.{path}"), format!("{service}.depends_on.{dependency}")]
        }
        _ => Vec::new(),
    }
}

/// Serializes the scenario, writes `value` at `path`, and parses the result.
fn replace_value(scenario: &Scenario, path: &str, value: &str) -> Result<Scenario, Refusal> {
    let ron = slo::with_entry_for(scenario, path).to_ron();
    let names: Vec<&str> = path.split('.').map(str::trim).collect();
    let edit = Edit::locate(&TokenizedScenario::new(&ron), &names).map_err(Refusal::Path)?;
    let mut changed = read_edited(&ron, &edit, value).map_err(|wording| {
        entry_of_empty_map(&ron, &edit).map_or(Refusal::Value(wording), Refusal::Path)
    })?;

    // A service graph's node count follows its replicas, unless the override has changed `nodes`.
    if let ProtocolSpec::Mesh(spec) = &changed.protocol
        && changed.nodes == scenario.nodes
    {
        changed.nodes = spec.services.nodes();
    }
    Ok(changed)
}

/// Describes a path that goes into an empty map, as `users.mix.report` does if there is no `mix`.
/// Serialization omits such a map, so `Edit::locate` cannot tell it from an omitted struct.
fn entry_of_empty_map(ron: &str, edit: &Edit<'_>) -> Option<Wording> {
    let map = edit.new_field?;
    let entry = edit.nested_fields.first()?;
    let whole_field = Edit { range: edit.range.clone(), new_field: Some(map), nested_fields: &[] };
    if !parse::lacks_map::<Scenario>(&whole_field.apply(ron, "()")) {
        return None;
    }
    let message = format!("there is no setting `{entry}`, because `{map}` is empty");
    Some(Wording::new(message, format!("a value for all of `{map}`, such as `{{\"{entry}\": …}}`")))
}

/// Parses the scenario `ron` with `value` written into it.
fn read_edited(ron: &str, edit: &Edit<'_>, value: &str) -> Result<Scenario, Wording> {
    let read = |value: &str| parse::read_value::<Scenario>(&edit.apply(ron, value));
    let quoted = format!("{value:?}");
    // The quotes keep a value such as `n1, n2` from becoming two items of a list.
    if comma_separated(value).len() > 1 {
        return read(&quoted);
    }
    if !is_single_value(value) {
        return Err(Wording::new("this isn't a single value", "one value, such as `20` or `[db]`"));
    }
    match read(value) {
        Ok(changed) => Ok(changed),
        // Prose needs no quotes here, because the override ends where the value does.
        Err(error) => match read(&quoted) {
            // If the field takes a string, the missing quotes were not the real mistake.
            Err(_) if error.expected != EXPECTED_STRING => Err(error),
            result => result,
        },
    }
}

/// Returns whether the text is exactly one RON value, such as `20` or `[db]`, with nothing after
/// it.
fn is_single_value(value: &str) -> bool {
    let tokenized = TokenizedScenario::new(value);
    tokenized.skip_value(ROOT) == tokenized.tokens.len()
}

/// Where and how to write an override's value into the text of a scenario.
struct Edit<'a> {
    /// The bytes to replace. The range is empty if a field is inserted.
    range: Range<usize>,
    /// The field to insert, if serialization omitted it.
    new_field: Option<&'static str>,
    /// The end of the path, which does not exist in the text yet. For `service.time = 5ms` in a
    /// scenario with `service: None`, this is `["time"]`, and `None` becomes `(time: 5ms)`.
    nested_fields: &'a [&'a str],
}

impl<'a> Edit<'a> {
    /// Follows the `names` of a path as far as they exist in the text. There are three outcomes:
    ///
    /// - The whole path exists, and the edit replaces its value.
    /// - The path reaches a `None`, and the edit replaces that with the remaining names, nested.
    /// - The path names a valid field that serialization omitted, and the edit inserts it.
    fn locate(
        tokenized: &TokenizedScenario<'_>,
        names: &'a [&'a str],
    ) -> Result<Edit<'a>, Wording> {
        let mut at = ROOT;
        let mut nested_fields = names;
        for &name in names {
            // An optional setting that is `None` has no fields to enter.
            if at != ROOT && tokenized.is_none(at) {
                break;
            }
            nested_fields = &nested_fields[1..];

            // If more names follow, the first must select a value that has fields.
            let found = if at == ROOT && names.len() > 1 {
                tokenized.enter_group(name)
            } else {
                tokenized.enter(at, name)
            };

            if let Ok(value) = found {
                at = value;
                continue;
            }

            if let Some(OmittedField { name, offset }) = tokenized.omitted_field(at, name) {
                return Ok(Edit { range: offset..offset, new_field: Some(name), nested_fields });
            }
            at = found?;
        }
        Ok(Edit { range: tokenized.range(at), new_field: None, nested_fields })
    }

    /// Returns `ron` with `value` written into it.
    fn apply(&self, ron: &str, value: &str) -> String {
        let mut replacement = value.to_owned();
        for field in self.nested_fields.iter().rev() {
            replacement = format!("({field}: {replacement})");
        }
        if let Some(field) = self.new_field {
            replacement = format!("{field}: {replacement},");
        }
        [&ron[..self.range.start], &replacement, &ron[self.range.end..]].concat()
    }
}

#[cfg(test)]
mod tests {
    use faultlab_sim::{Rate, Span};

    use super::*;
    use crate::read_scenario;
    use crate::scenario::builtin;

    fn read(name: &str) -> Scenario {
        read_scenario(name, builtin::find(name).expect("it is there")).expect("it is good")
    }

    #[test]
    fn overrides_service_graph_settings() {
        let mesh = read("mesh-pool");
        let changed = set(&mesh, "api.db.pool = 20, api.copies=8").expect("both are there");
        assert_eq!(changed.nodes, mesh.nodes + 4);
        let ProtocolSpec::Mesh(spec) = &changed.protocol else { panic!("it stays a mesh") };
        assert_eq!(spec.services.0[2].1.depends_on.0[0].1.pool, 20);
        for good in [
            "web.check.asks = [api], web.check.every = 1s",
            "users.calls = 200/s",
            "api.db.breaker.failures = 3",
            "slow.by = 300ms, until = 40s, slow.until = 30s",
            "api.keeps = (hits: 0.5)",
            "api.replicas = 3, api.health_check.failure_threshold = 1, api.cache.hit_rate = 0.5",
            "api.db.hedge = 50ms, api.db.retry_on = [Refused], api.liveness.interval = 2s",
            "db.service_time = (p50: 5ms, p99: 9ms), db.service_time.p99 = 20ms",
            "db.service_time = (p50: 5ms, p99: 9ms), db.takes = 1ms",
            "protocol.api.needs.db.pool = 3",
        ] {
            let changed = set(&mesh, good).unwrap_or_else(|wrong| panic!("{wrong}"));
            assert_ne!(changed, mesh, "{good}");
        }
    }

    #[test]
    fn overrides_protocol_and_environment_settings() {
        let raft = read("steady");
        let changed = set(&raft, "heartbeat = 20ms, loss = 1%, nodes = 7, clients = 1");
        let changed = changed.expect("they are there");
        assert_eq!((changed.nodes, changed.network.loss), (7, Rate::ppm(10_000)));
        assert_ne!(changed.protocol, raft.protocol);
        let served = set(&raft, "service.time = 5ms").expect("there is none so far");
        assert_eq!(served.service.expect("there is now").time, Span::millis(5));
        assert!(set(&raft, "network.latency = Fixed(5ms), bounds.on_time = 1s").is_ok());
        let copies = read("primary-backup-steady");
        let changed = set(&copies, "copy_first = false").expect("it stands by itself");
        assert_ne!(changed.protocol, copies.protocol);
    }

    #[test]
    fn a_path_takes_the_aliases_of_a_file() {
        let mesh = set(&read("mesh-pool"), "api.db.budget = 5%, api.db.breaker.failures = 2");
        let mesh = mesh.expect("both are there");
        for (alias, name, value) in [
            ("slo.all.availability", "slo.all.success", "90%"),
            ("slo.all.Success-Rate", "slo.all.success", "90%"),
            ("slo.all.recovery_time", "slo.all.recovery", "9s"),
            ("api.db.retry_budget", "api.db.budget", "20%"),
            ("api.db.circuit_breaker.failures", "api.db.breaker.failures", "7"),
        ] {
            let expected = set(&mesh, &format!("{name} = {value}")).expect("it is a field");
            assert_ne!(expected, mesh, "{name}");
            assert_eq!(set(&mesh, &format!("{alias} = {value}")), Ok(expected), "{alias}");
        }
    }

    #[test]
    fn errors_list_valid_names_and_suggest_the_closest() {
        let mesh = read("mesh-pool");
        for (wrong, says) in [
            ("api.db.pol = 20", "did you mean `pool`?"),
            ("api.db.retries = 2", "it is called `attempts`"),
            ("api.replica = 2", "did you mean `replicas`?"),
            ("api.db.pool = 0", "a whole number from 1 to 1000000"),
            ("api.db.pool = many", "a whole number"),
            ("api.db.pool", "is missing"),
            ("api.db.pool =", "is missing"),
            ("api.db.pool = 3), x: (", "one value"),
            ("apis.copies = 2", "did you mean `api`?"),
            ("api.db.timeout = soon", "isn't a duration"),
            ("users.calls = often", "such as \"100/s\""),
            ("api.copies.more = 3", "has no fields"),
            ("users.mix.report = 2%", "no setting `report`, because `mix` is empty"),
            ("db.kinds.report.service_time = 1s", "because `kinds` is empty"),
            ("api.liveness.interval = soon", "isn't a duration"),
            ("networc.loss = 1%", "did you mean `network`?"),
            ("nodes = 3", "the services have"),
            ("api.db.pool=3 api.copies=2", "no comma before `api.copies`"),
            ("api.db.pool = 1,000, api.copies = 2", "expected `1000`"),
        ] {
            let text = set(&mesh, wrong).expect_err("it is wrong").to_string();
            assert!(text.contains(says), "{wrong}: {text}");
        }
    }
}
