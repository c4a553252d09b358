//! Finds the value that a setting's path, such as `api.db.pool`, refers to in the text of a
//! scenario. A value is identified by the index of its first token, usually called `at`.
//!
//! The lookups, from the narrowest to the widest:
//!
//! - `field` finds a direct child by its exact name.
//! - `enter` resolves one name of a path. It accepts other spellings and skips `OMITTABLE_FIELDS`.
//! - `find` resolves a whole path.

use std::ops::Range;

use faultlab_protocols::mechanisms::setting_id;
use faultlab_protocols::protocols::mesh::field_hints;

use super::Scenario;
use crate::parse::source_map::{self, Kind, Token};
use crate::parse::translate_ron_errors::{Wording, did_you_mean, one_of, same_name};
use crate::parse::{self, AcceptedFields, former_names};

/// The first token of the top-level value: the scenario itself.
pub(super) const ROOT: usize = 0;

/// The field that holds the dependencies of a service.
pub(crate) const DEPENDENCIES: &str = "depends_on";

/// Fields that a path may omit: `api.db` is `protocol.api.depends_on.db`, and `slow.by` is
/// `faults.slow.fault.by`.
const OMITTABLE_FIELDS: [&str; 9] = [
    "protocol",
    DEPENDENCIES,
    "faults",
    "fault",
    "network",
    "workload",
    "disk",
    "service",
    "bounds",
];

/// The RON text of a scenario and its tokens, used to find the value that a path such as
/// `api.db.pool` refers to.
pub struct TokenizedScenario<'a> {
    pub(crate) text: &'a str,
    pub(crate) tokens: Vec<Token>,
}

/// A valid field that serialization omitted, because it has its default value.
pub(super) struct OmittedField {
    pub name: &'static str,
    /// The byte offset in the RON text at which to insert the field.
    pub offset: usize,
}

impl<'a> TokenizedScenario<'a> {
    pub fn new(text: &'a str) -> TokenizedScenario<'a> {
        TokenizedScenario { text, tokens: source_map::tokens(text).collect() }
    }

    /// Returns the first token of the value that a path such as `api.db.pool` refers to.
    pub fn find(&self, path: &str) -> Option<usize> {
        let mut names = path.split('.').map(str::trim);
        let first = names.next()?;
        let found =
            if path.contains('.') { self.enter_group(first) } else { self.enter(ROOT, first) };
        let mut at = found.ok()?;
        for name in names {
            at = self.enter(at, name).ok()?;
        }
        Some(at)
    }

    /// Like `enter`, for the first name of a path that has several, such as `service` in
    /// `service.time`. The value must have fields for the path to go on. So if `enter` finds one
    /// without any, the scenario's own field of that name is used instead, if there is one.
    pub(crate) fn enter_group(&self, name: &str) -> Result<usize, Wording> {
        let value = self.enter(ROOT, name)?;
        match self.field(ROOT, name) {
            Some(scenario_field) if self.fields(value).is_empty() => Ok(scenario_field),
            _ => Ok(value),
        }
    }

    fn kind(&self, at: usize) -> Option<Kind> {
        self.tokens.get(at).map(|token| token.kind)
    }

    /// Returns the text of a token, without quotes.
    pub(crate) fn token_text(&self, at: usize) -> &str {
        self.tokens.get(at).map_or("", |token| self.text[token.range.clone()].trim_matches('"'))
    }

    pub(crate) fn is_none(&self, at: usize) -> bool {
        self.token_text(at) == "None"
    }

    /// Lists the fields or items of the value that starts at token `at`. A list item is named by
    /// its `id` field, or else by its position, counted from 1.
    pub(crate) fn fields(&self, at: usize) -> Vec<NamedValue> {
        let has_name = self.kind(at) == Some(Kind::Word);
        let open = if has_name { at + 1 } else { at };
        let Some(Kind::Punctuation(bracket @ ('(' | '{' | '['))) = self.kind(open) else {
            return Vec::new();
        };
        // If the parentheses only wrap another bracketed value, as in `Mesh({…})`, list the fields
        // of that inner value.
        if bracket == '(' && matches!(self.kind(open + 1), Some(Kind::Punctuation('(' | '{'))) {
            return self.fields(open + 1);
        }

        let mut fields = Vec::new();
        let mut next = open + 1;
        while !matches!(self.kind(next), None | Some(Kind::Punctuation(')' | '}' | ']'))) {
            // A child is a list item or `name: value`. Anything else, as in `Fixed("5ms")`, has no
            // name by which a path could select it.
            let (name, value) = if bracket == '[' {
                (self.item_name(next, fields.len()), next)
            } else if self.kind(next + 1) == Some(Kind::Punctuation(':')) {
                (self.token_text(next).to_owned(), next + 2)
            } else {
                break;
            };
            fields.push(NamedValue { name, value });

            next = self.skip_value(value);
            if self.kind(next) == Some(Kind::Punctuation(',')) {
                next += 1;
            }
        }
        fields
    }

    /// Returns the name of the list item that starts at token `at` and has this index in its list.
    fn item_name(&self, at: usize, index: usize) -> String {
        match self.field(at, "id") {
            Some(id) => self.token_text(id).to_owned(),
            None => (index + 1).to_string(),
        }
    }

    /// Finds the field that is called exactly `name`, directly inside the value at token `at`.
    pub(super) fn field(&self, at: usize, name: &str) -> Option<usize> {
        self.fields(at).into_iter().find(|field| field.name == name).map(|field| field.value)
    }

    /// Lists the names that can come next in a setting's path, after the value at token `at`. These
    /// are the value's own fields, plus those nested in any field listed in `OMITTABLE_FIELDS`.
    fn path_candidates(&self, at: usize) -> Vec<NamedValue> {
        let mut candidates = self.fields(at);
        let mut nested = Vec::new();
        for omittable in OMITTABLE_FIELDS {
            if let Some(field) = candidates.iter().find(|field| field.name == *omittable) {
                nested.extend(self.path_candidates(field.value));
            }
        }
        candidates.extend(nested);
        candidates
    }

    /// Returns the index of the first token of the field `name`, within the value that starts at
    /// token `at`.
    ///
    /// # Errors
    /// Fails if the value has no such field. The error lists the valid names.
    pub(crate) fn enter(&self, at: usize, name: &str) -> Result<usize, Wording> {
        let candidates = self.path_candidates(at);
        // At the top level, the protocol's fields take precedence over the scenario's.
        let protocol_fields = match candidates.iter().find(|field| field.name == "protocol") {
            Some(protocol) if at == ROOT => self.path_candidates(protocol.value),
            _ => Vec::new(),
        };
        let in_search_order = || protocol_fields.iter().chain(&candidates);

        if let Some(dependency) = self.shadowing_dependency(at, name) {
            return Ok(dependency);
        }
        let found = in_search_order().find(|field| is_name_of(name, &field.name)).or_else(|| {
            in_search_order().find(|field| former_names::is_alias_of(name, &field.name))
        });
        if let Some(field) = found {
            return Ok(field.value);
        }
        if at != ROOT
            && let Some(value) = self.field_with_alias(at, name)
        {
            return Ok(value);
        }
        Err(self.unknown_setting(at, name, &names(&candidates), &names(&protocol_fields)))
    }

    /// Finds a dependency of the service at token `at` that has the name of one of its fields, as
    /// `cache` often does. A path then means the dependency, if the field has another name by which
    /// to reach it.
    pub(crate) fn shadowing_dependency(&self, at: usize, name: &str) -> Option<usize> {
        former_names::of(name).next()?;
        self.field(self.field(at, DEPENDENCIES)?, name)
    }

    /// Finds the field of the struct at token `at` that a file may also call `alias`, as it may
    /// call `success` `availability`. The parser names that field if the struct has both names.
    fn field_with_alias(&self, at: usize, alias: &str) -> Option<usize> {
        let accepted = self.accepted_fields(at)?;
        let alias = accepted.names.iter().find(|field| is_name_of(alias, field))?;
        let fields = self.fields(at);
        let (before, after) = self.text.split_at(self.range(fields.last()?.value).end);
        let name = parse::repeated_field::<Scenario>(&format!("{before}, {alias}: 0{after}"))?;
        self.field(at, name)
    }

    /// Describes a name that is not among the `candidates` of the value at token `at`.
    fn unknown_setting(
        &self,
        at: usize,
        name: &str,
        candidates: &[&str],
        protocol_fields: &[&str],
    ) -> Wording {
        // Below the top level, also list the valid fields that the text omits.
        let accepted = match at {
            ROOT => AcceptedFields::default(),
            _ => self.accepted_fields(at).unwrap_or_default(),
        };
        let mut valid = candidates.to_vec();
        valid.extend(accepted.names.iter().copied().filter(|field| !candidates.contains(field)));
        valid.retain(|field| !former_names::is_former_name(&accepted.owner, field));

        let expected = if !protocol_fields.is_empty() {
            format!("{}, or a field of the scenario", one_of(protocol_fields))
        } else if valid.is_empty() {
            "a value: this setting has no fields".to_owned()
        } else {
            one_of(&valid)
        };
        let hint = field_hints::foreign_field_hint(&accepted.owner, name).map(str::to_owned);
        let help = hint.or_else(|| did_you_mean(name, &valid));
        Wording { message: format!("there is no setting `{name}`"), expected, help }
    }

    /// Returns the byte offset of the first field of the struct at token `at`.
    fn first_field(&self, at: usize) -> Option<usize> {
        // Find the first token of the first field's value. The field's name is two tokens earlier,
        // before the colon.
        let first = self.fields(at).first()?.value;
        (self.kind(first - 1) == Some(Kind::Punctuation(':')))
            .then(|| self.tokens[first - 2].range.start)
    }

    /// Returns all valid fields of the struct that starts at token `at`. They are taken from the
    /// parser's error for a text in which the struct has an unknown field.
    fn accepted_fields(&self, at: usize) -> Option<AcceptedFields> {
        let (before, after) = self.text.split_at(self.first_field(at)?);
        parse::accepted_fields::<Scenario>(&format!("{before}no_such_field: 0, {after}"))
    }

    /// Looks for `name` among the fields that the struct at token `at` accepts, although the text
    /// does not have them. At the top level, the protocol's fields take precedence.
    pub(super) fn omitted_field(&self, at: usize, name: &str) -> Option<OmittedField> {
        if at == ROOT
            && let Some(protocol) = self.field(ROOT, "protocol")
            && let Some(omitted) = self.omitted_field(protocol, name)
        {
            return Some(omitted);
        }
        let accepted = self.accepted_fields(at)?;
        let field = accepted.names.iter().find(|field| is_name_of(name, field))?;
        Some(OmittedField { name: field, offset: self.first_field(at)? })
    }

    /// Returns the index of the first token after the value that starts at `at`.
    pub(crate) fn skip_value(&self, at: usize) -> usize {
        source_map::skip_value(&self.tokens, at)
    }

    /// Returns the byte range of the value that starts at token `at`.
    pub fn range(&self, at: usize) -> Range<usize> {
        self.tokens[at].range.start..self.tokens[self.skip_value(at) - 1].range.end
    }
}

/// Returns whether `name`, from a path, refers to the serialized field `field`.
fn is_name_of(name: &str, field: &str) -> bool {
    same_name(field, name) || setting_id(field) == setting_id(name)
}

/// A field of a struct or map, or an item of a list.
pub(crate) struct NamedValue {
    pub name: String,
    /// Index of the value's first token.
    pub value: usize,
}

fn names(fields: &[NamedValue]) -> Vec<&str> {
    fields.iter().map(|field| field.name.as_str()).collect()
}
