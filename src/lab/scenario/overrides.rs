//! Setting overrides given as text, such as `api.db.pool = 20`.
//!
//! A setting's path uses the names in the scenario file, and may omit the obvious ones: a service's
//! dependency follows the service directly, and a protocol's field needs no prefix. To apply an
//! override, the scenario is serialized, the value is replaced and the text is parsed again, so an
//! invalid value gives the same error as in a file.

use std::fmt;
use std::ops::Range;

use super::Scenario;
#[doc(hidden)]
pub use crate::compat::types::lab_scenario_overrides::*;
use crate::lab::parse;
use crate::lab::parse::source_map::{Kind, Token};
use crate::lab::parse::translate_ron_errors::{
    EXPECTED_STRING, Wording, did_you_mean, one_of, same_name,
};
use crate::lab::parse::{former_names, source_map};
use crate::mechanisms::setting_id;
use crate::protocols::ProtocolSpec;
use crate::protocols::mesh::renamed_fields;

/// Fields that a path may omit: `api.db` is `protocol.api.needs.db`, and `slow.by` is
/// `faults.slow.fault.by`.
const OMITTABLE_FIELDS: [&str; 9] =
    ["protocol", "needs", "faults", "fault", "network", "workload", "disk", "service", "bounds"];

const SERVICE_TIME: &str = "service_time";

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
        help.as_ref().map_or(Ok(()), |help| write!(f, "\nhelp: {help}"))
    }
}

/// Returns a copy of the scenario with comma-separated overrides applied.
///
/// # Errors
/// Fails if a setting is unknown or a value is invalid.
pub fn set(scenario: &Scenario, text: &str) -> Result<Scenario, OverrideError> {
    let wrong = |setting: &str, wording| OverrideError { setting: setting.trim().into(), wording };
    let mut changed = scenario.clone();
    for setting in settings(text) {
        let (path, value) = parts(setting).map_err(|wording| wrong(setting, wording))?;
        let retry = |wording| {
            let mut longer = unambiguous_paths(&changed, path).into_iter();
            longer.find_map(|path| apply_one(&changed, &path, value).ok()).ok_or(wording)
        };
        changed = apply_one(&changed, path, value)
            .or_else(retry)
            .map_err(|wording| wrong(setting, wording))?;
    }
    // Validate the scenario only after all overrides are applied, because one override may be valid
    // only together with another.
    changed.check().map_err(|problem| {
        let (message, expected, help) = (problem.message, problem.expected, problem.help);
        wrong(text, Wording { message, expected, help })
    })?;
    // A default bound follows the detector's settings.
    let default = |it: &Scenario| super::default_bound::progress_within(&it.protocol, it.nodes);
    let is_default =
        [scenario, &changed].map(|it| it.bounds.progress_within) == [default(scenario); 2];
    if is_default && !text.contains("progress_within") {
        changed.bounds.progress_within = default(&changed);
    }
    Ok(changed)
}

/// Spells out the other meanings of a short path: a fault can have the name of a service, and a
/// dependency that of a field.
fn unambiguous_paths(scenario: &Scenario, path: &str) -> Vec<String> {
    let parts = path.split_once('.').filter(|_| scenario.services().is_some());
    parts.map_or_else(Vec::new, |(first, rest)| {
        vec![format!("faults.{path}"), format!("{first}.needs.{rest}")]
    })
}

/// Formats the current value of the first setting that `text` overrides: `api.db.pool = 10`.
pub fn before(scenario: &Scenario, text: &str) -> String {
    let path = settings(text).next().and_then(|first| first.split('=').next()).unwrap_or_default();
    let text = scenario.to_ron();
    let written = TokenizedScenario { text: &text, tokens: source_map::tokens(&text).collect() };
    let found = path.split('.').try_fold(0, |at, name| written.enter(at, name.trim()).ok());
    found.map_or_else(String::new, |at| format!("{} = {}", path.trim(), &text[written.range(at)]))
}

/// Splits an override into its path and its value.
///
/// # Errors
/// Fails if the path or the value is missing.
pub fn parts(setting: &str) -> Result<(&str, &str), Wording> {
    let cut = setting.split_once('=').map(|(path, value)| (path.trim(), value.trim()));
    cut.filter(|(path, value)| !path.is_empty() && !value.is_empty()).ok_or_else(|| {
        Wording::new(
            "a name or a value is missing",
            "a setting and its value, such as `api.db.pool = 20`",
        )
    })
}

/// Splits a list of overrides, such as `a = 1, b = [2, 3]`, at the commas outside brackets and
/// quotes.
pub fn settings(text: &str) -> impl Iterator<Item = &str> {
    let (mut depth, mut quoted) = (0_i32, false);
    text.split(move |c: char| {
        match c {
            '"' => quoted = !quoted,
            '[' | '(' | '{' if !quoted => depth += 1,
            ']' | ')' | '}' if !quoted => depth -= 1,
            _ => {}
        }
        c == ',' && depth == 0 && !quoted
    })
}

fn apply_one(scenario: &Scenario, path: &str, value: &str) -> Result<Scenario, Wording> {
    let text = super::slo::with_entry_for(scenario, path).to_ron();
    let written = TokenizedScenario { text: &text, tokens: source_map::tokens(&text).collect() };
    let names: Vec<&str> = path.split('.').map(str::trim).collect();
    let (mut at, mut inside, mut omitted) = (0, 0, None);
    for name in &names {
        // Stop if the path has reached an optional setting that is `None`, since it has no fields
        // to enter. The code after the loop builds a value for that setting from the rest of the
        // path.
        if inside > 0 && written.is_none(at) {
            break;
        }
        inside += 1;
        // If the path names `takes`, the legacy name for `service_time`, set `service_time`
        // instead. A service has both fields, and ignores `takes` if `service_time` is set.
        let is_time = at > 0 && (*name == "takes" || same_name(name, SERVICE_TIME));
        let is_time = is_time && written.fields(at).iter().any(|(known, _)| known == "takes");
        let name = if is_time { SERVICE_TIME } else { name };
        // A plain setting of the protocol does not hide the fields of the scenario's namesake.
        let namesake = |value: usize| {
            let is_hiding = at == 0 && names.len() > 1 && written.fields(value).is_empty();
            let mut own = written.fields(0).into_iter();
            own.find(|it| is_hiding && it.0 == name).map_or(value, |it| it.1)
        };
        match written.enter(at, name).map(namesake) {
            Ok(value) if !is_time || written.token_text(value - 2) == SERVICE_TIME => at = value,
            found => {
                omitted = written.omitted_field(at, name);
                if let (None, Err(wording)) = (&omitted, found) {
                    return Err(wording);
                }
                break;
            }
        }
    }
    let range = omitted.map_or_else(|| written.range(at), |(_, place)| place..place);
    let (mut before, mut after) = (text[..range.start].to_owned(), text[range.end..].to_owned());
    if let Some((field, _)) = omitted {
        before.extend([field, ": "]);
        after.insert(0, ',');
    }
    let open: String = names[inside..].iter().flat_map(|name| ["(", name, ": "]).collect();
    let close = ")".repeat(names.len() - inside);
    let read = |value: &str| {
        let text = format!("{before}{open}{value}{close}{after}");
        let read = parse::read_ron::<Scenario>(path, &text);
        read.map_err(|report| Wording::new(&*report.message, &*report.expected))
    };
    if !is_single_value(value) {
        return Err(Wording::new("this isn't a single value", "one value, such as `20` or `[db]`"));
    }
    let mut changed = read(value).or_else(|wrong| {
        // The value failed to parse, so try it again as a quoted string. Users rarely quote a
        // string such as `200/s` on a command line.
        let quoted = read(&format!("{value:?}"));
        quoted.map_err(|other| if wrong.expected == EXPECTED_STRING { other } else { wrong })
    })?;
    if let ProtocolSpec::Mesh(spec) = &changed.protocol
        && changed.nodes == scenario.nodes
    {
        changed.nodes = spec.parts.nodes();
    }
    Ok(changed)
}

/// Returns whether the text is exactly one RON value, such as `20` or `[db]`, with nothing after
/// it.
fn is_single_value(value: &str) -> bool {
    let written = TokenizedScenario { text: value, tokens: source_map::tokens(value).collect() };
    written.skip_value(0) == written.tokens.len()
}

/// The RON text of a scenario and its tokens, used to find the value that a path such as
/// `api.db.pool` refers to.
struct TokenizedScenario<'a> {
    text: &'a str,
    tokens: Vec<Token>,
}

impl TokenizedScenario<'_> {
    fn kind(&self, at: usize) -> Option<Kind> {
        self.tokens.get(at).map(|token| token.kind)
    }

    fn token_text(&self, at: usize) -> &str {
        self.tokens.get(at).map_or("", |token| self.text[token.range.clone()].trim_matches('"'))
    }

    fn is_none(&self, at: usize) -> bool {
        self.token_text(at) == "None"
    }

    /// Lists the fields or items of the value that starts at token `at`, as pairs of name and first
    /// token index. A list item is named by its `id` field, or else by its position, counted from
    /// 1.
    fn fields(&self, at: usize) -> Vec<(String, usize)> {
        let open = at + usize::from(self.kind(at) == Some(Kind::Word));
        let Some(Kind::Punctuation(bracket @ ('(' | '{' | '['))) = self.kind(open) else {
            return Vec::new();
        };
        // If the parentheses only wrap another bracketed value, as in `Mesh({…})`, list the fields
        // of that inner value.
        if bracket == '(' && matches!(self.kind(open + 1), Some(Kind::Punctuation('(' | '{'))) {
            return self.fields(open + 1);
        }
        let (mut fields, mut next) = (Vec::new(), open + 1);
        while !matches!(self.kind(next), None | Some(Kind::Punctuation(')' | '}' | ']'))) {
            let value = if bracket == '[' { next } else { next + 2 };
            let name = if bracket == '[' {
                let id = self.fields(next).into_iter().find(|(name, _)| name == "id");
                id.map_or_else(
                    || (fields.len() + 1).to_string(),
                    |(_, id)| self.token_text(id).into(),
                )
            } else if self.kind(next + 1) == Some(Kind::Punctuation(':')) {
                self.token_text(next).to_owned()
            } else {
                break;
            };
            fields.push((name, value));
            next = self.skip_value(value);
            next += usize::from(self.kind(next) == Some(Kind::Punctuation(',')));
        }
        fields
    }

    /// Lists the names that can come next in a setting's path, after the value at token `at`. These
    /// are the value's own fields, plus those nested in any field listed in `OMITTABLE_FIELDS`.
    fn path_candidates(&self, at: usize) -> Vec<(String, usize)> {
        let own = self.fields(at);
        let passed =
            OMITTABLE_FIELDS.iter().filter_map(|name| own.iter().find(|(known, _)| known == name));
        let passed: Vec<_> = passed.flat_map(|(_, value)| self.path_candidates(*value)).collect();
        own.into_iter().chain(passed).collect()
    }

    /// Returns the index of the first token of the field `name`, within the value that starts at
    /// token `at`.
    ///
    /// # Errors
    /// Fails if the value has no such field. The error lists the valid names.
    fn enter(&self, at: usize, name: &str) -> Result<usize, Wording> {
        let known = self.path_candidates(at);
        // At the top level of the scenario (`at == 0`), look for `name` among the protocol's fields
        // first, and then among the scenario's own fields.
        let protocol = known.iter().find(|(known, _)| at == 0 && known == "protocol");
        let first = protocol.map_or_else(Vec::new, |(_, protocol)| self.path_candidates(*protocol));
        let find = |is_meant: &dyn Fn(&str) -> bool| {
            first.iter().chain(&known).find(|(known, _)| is_meant(known)).map(|(_, value)| *value)
        };
        // Look for an exact match for `name` first, and then for a field that has `name` as an
        // alias. For example, `cache` selects a dependency called `cache` if there is one.
        // Otherwise it selects the field `keeps`, whose alias is `cache`.
        let found = find(&|known| same_name(known, name) || known == setting_id(name));
        let renamed =
            |known: &str| former_names::current_settings(known).any(|it| same_name(it, name));
        if let Some(value) = found.or_else(|| find(&renamed)) {
            return Ok(value);
        }
        let (owner, accepted) = self.accepted_fields(at).filter(|_| at > 0).unwrap_or_default();
        let mut all: Vec<&str> = known.iter().map(|(name, _)| name.as_str()).collect();
        let omitted: Vec<&str> = accepted.iter().copied().filter(|it| !all.contains(it)).collect();
        all.extend(omitted);
        all.retain(|name| !former_names::is_former_name(&owner, name));
        let first: Vec<&str> = first.iter().map(|(name, _)| name.as_str()).collect();
        let expected = match (&first[..], &all[..]) {
            ([], []) => "a value: this setting has no fields".to_owned(),
            ([], all) => one_of(all),
            (first, _) => format!("{}, or a field of the scenario", one_of(first)),
        };
        let mut wording = Wording::new(format!("there is no setting `{name}`"), expected);
        let hint = renamed_fields::foreign_field_hint(&owner, name).map(str::to_owned);
        wording.help = hint.or_else(|| did_you_mean(name, &all));
        Err(wording)
    }

    /// Returns the byte offset of the first field of the struct at token `at`.
    fn first_field(&self, at: usize) -> Option<usize> {
        // Find the first token of the first field's value. The field's name is two tokens earlier,
        // before the colon.
        let (_, first) = self.fields(at).into_iter().next()?;
        (self.kind(first - 1) == Some(Kind::Punctuation(':')))
            .then(|| self.tokens[first - 2].range.start)
    }

    /// Returns the name of the struct that starts at token `at`, and the names of all its valid
    /// fields.
    fn accepted_fields(&self, at: usize) -> Option<(String, &'static [&'static str])> {
        let (before, after) = self.text.split_at(self.first_field(at)?);
        parse::accepted_fields::<Scenario>(&format!("{before}no_such_field: 0, {after}"))
    }

    /// Looks for the field `name` among the fields that serialization omitted because they have
    /// their default value. Returns the field's name, and the byte offset in the RON text at which
    /// to insert it.
    fn omitted_field(&self, at: usize, name: &str) -> Option<(&'static str, usize)> {
        let protocol = self.fields(at).into_iter().find(|(name, _)| at == 0 && name == "protocol");
        protocol.map(|(_, protocol)| protocol).into_iter().chain([at]).find_map(|at| {
            let mut fields = self.accepted_fields(at)?.1.iter();
            let field = fields.find(|it| same_name(it, name) || **it == setting_id(name))?;
            Some((*field, self.first_field(at)?))
        })
    }

    /// Returns the index of the first token after the value that starts at `at`.
    fn skip_value(&self, mut at: usize) -> usize {
        let mut depth = 0_usize;
        loop {
            match self.kind(at) {
                None => return at,
                Some(Kind::Punctuation('(' | '[' | '{')) => depth += 1,
                Some(Kind::Punctuation(')' | ']' | '}' | ',')) if depth == 0 => return at,
                Some(Kind::Punctuation(')' | ']' | '}')) => depth -= 1,
                Some(_) => {}
            }
            at += 1;
        }
    }

    fn range(&self, at: usize) -> Range<usize> {
        self.tokens[at].range.start..self.tokens[self.skip_value(at) - 1].range.end
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::read_scenario;
    use crate::lab::scenario::builtin;
    use crate::sim::{Rate, Span};

    fn read(name: &str) -> Scenario {
        read_scenario(name, builtin::find(name).expect("it is there")).expect("it is good")
    }

    #[test]
    fn overrides_service_graph_settings() {
        let mesh = read("mesh-pool");
        let changed = set(&mesh, "api.db.pool = 20, api.copies=8").expect("both are there");
        assert_eq!(changed.nodes, mesh.nodes + 4);
        let ProtocolSpec::Mesh(spec) = &changed.protocol else { panic!("it stays a mesh") };
        assert_eq!(spec.parts.0[2].1.needs.0[0].1.pool, 20);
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
            ("networc.loss = 1%", "did you mean `network`?"),
            ("nodes = 3", "the services have"),
        ] {
            let text = set(&mesh, wrong).expect_err("it is wrong").to_string();
            assert!(text.contains(says), "{wrong}: {text}");
        }
    }
}
