//! Suggests `--set nodes=7` for a setting that was written as a flag, such as `--nodes 7`.

use std::ffi::OsString;

use clap::CommandFactory;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use faultlab_lab::read_scenario;
use faultlab_lab::scenario::builtin;
use faultlab_lab::scenario::setting_path::TokenizedScenario;
use faultlab_protocols::mechanisms;
use faultlab_protocols::protocols::PROTOCOLS;

use super::Cli;

/// Replaces the tip for an unknown flag, if it names a setting and the command has `--set`.
pub(super) fn add_tip(
    mut error: clap::Error,
    words: impl Iterator<Item = OsString>,
) -> clap::Error {
    if error.kind() != ErrorKind::UnknownArgument {
        return error;
    }
    let Some(ContextValue::String(flag)) = error.get(ContextKind::InvalidArg) else {
        return error;
    };
    let words: Vec<String> = words.map(|word| word.to_string_lossy().into_owned()).collect();
    let Some(name) = flag.strip_prefix("--").map(|name| name.replace('-', "_")) else {
        return error;
    };
    if !accepts_set_flag(&words) || !is_setting(&name) {
        return error;
    }

    let value = value_of(flag, &words).unwrap_or("VALUE");
    let tip = format!("to change a setting, use '--set {name}={value}'");
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    error
}

/// Returns whether the subcommand among the command line's `words` has a `--set` flag.
fn accepts_set_flag(words: &[String]) -> bool {
    let program = Cli::command();
    let command = words.iter().skip(1).find_map(|word| program.find_subcommand(word));
    command
        .is_some_and(|command| command.get_arguments().any(|flag| flag.get_long() == Some("set")))
}

/// Returns whether `name` is a mechanism's switch, or a setting in any protocol's default scenario.
fn is_setting(name: &str) -> bool {
    let mut default_scenarios = PROTOCOLS.iter().filter_map(|protocol| {
        let scenario_name = builtin::steady(protocol);
        read_scenario(&scenario_name, builtin::find(&scenario_name)?).ok()
    });
    mechanisms::of_switch(name).is_some()
        || default_scenarios
            .any(|scenario| TokenizedScenario::new(&scenario.to_ron()).find(name).is_some())
}

/// Finds the value in `--nodes 7` or `--nodes=7`.
fn value_of<'a>(flag: &str, words: &'a [String]) -> Option<&'a str> {
    let joined = words.iter().find_map(|word| word.strip_prefix(flag)?.strip_prefix('='));
    let next = words.iter().skip_while(|word| *word != flag).nth(1);
    joined.or(next.map(String::as_str).filter(|word| !word.starts_with("--")))
}
