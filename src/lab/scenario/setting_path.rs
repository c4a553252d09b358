//! Finds the value that a setting's path refers to in the text of a scenario.

use std::ops::Range;

use super::Scenario;
use crate::lab::parse;
use crate::lab::parse::source_map::{Kind, Token};
use crate::lab::parse::translate_ron_errors::{Wording, did_you_mean, one_of, same_name};
use crate::lab::parse::{former_names, source_map};
use crate::mechanisms::setting_id;
use crate::protocols::mesh::renamed_fields;

/// Fields that a path may omit: `api.db` is `protocol.api.needs.db`, and `slow.by` is
/// `faults.slow.fault.by`.
const OMITTABLE_FIELDS: [&str; 9] =
    ["protocol", "needs", "faults", "fault", "network", "workload", "disk", "service", "bounds"];

/// The RON text of a scenario and its tokens, used to find the value that a path such as
/// `api.db.pool` refers to.
pub(crate) struct TokenizedScenario<'a> {
    pub text: &'a str,
    pub tokens: Vec<Token>,
}

impl<'a> TokenizedScenario<'a> {
    pub fn new(text: &'a str) -> TokenizedScenario<'a> {
        TokenizedScenario { text, tokens: source_map::tokens(text).collect() }
    }

    /// Returns the first token of the value that a path such as `api.db.pool` refers to.
    pub fn find(&self, path: &str) -> Option<usize> {
        let mut names = path.split('.').map(str::trim);
        let first = names.next()?;
        let mut at =
            if path.contains('.') { self.enter_group(first) } else { self.enter(0, first) }.ok()?;
        for name in names {
            at = self.enter(at, name).ok()?;
        }
        Some(at)
    }

    /// Like `enter` at the top level, for a name that more names follow. A plain setting of the
    /// protocol does not hide the fields of the scenario's namesake.
    pub fn enter_group(&self, name: &str) -> Result<usize, Wording> {
        let value = self.enter(0, name)?;
        let namesake = self.fields(0).into_iter().find(|(known, _)| known == name);
        Ok(match namesake {
            Some((_, own)) if self.fields(value).is_empty() => own,
            _ => value,
        })
    }

    fn kind(&self, at: usize) -> Option<Kind> {
        self.tokens.get(at).map(|token| token.kind)
    }

    pub fn token_text(&self, at: usize) -> &str {
        self.tokens.get(at).map_or("", |token| self.text[token.range.clone()].trim_matches('"'))
    }

    pub fn is_none(&self, at: usize) -> bool {
        self.token_text(at) == "None"
    }

    /// Lists the fields or items of the value that starts at token `at`, as pairs of name and first
    /// token index. A list item is named by its `id` field, or else by its position, counted from
    /// 1.
    pub fn fields(&self, at: usize) -> Vec<(String, usize)> {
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
    pub fn enter(&self, at: usize, name: &str) -> Result<usize, Wording> {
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
    pub fn omitted_field(&self, at: usize, name: &str) -> Option<(&'static str, usize)> {
        let protocol = self.fields(at).into_iter().find(|(name, _)| at == 0 && name == "protocol");
        protocol.map(|(_, protocol)| protocol).into_iter().chain([at]).find_map(|at| {
            let mut fields = self.accepted_fields(at)?.1.iter();
            let field = fields.find(|it| same_name(it, name) || **it == setting_id(name))?;
            Some((*field, self.first_field(at)?))
        })
    }

    /// Returns the index of the first token after the value that starts at `at`.
    pub fn skip_value(&self, mut at: usize) -> usize {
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

    pub fn range(&self, at: usize) -> Range<usize> {
        self.tokens[at].range.start..self.tokens[self.skip_value(at) - 1].range.end
    }
}
