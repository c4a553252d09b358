//! Replays: saved runs that can be shared as a file or as a replay token.
//!
//! A replay stores the scenario, the seed, the user's commands, the position and any homework. It
//! stores no events: the run is simulated again, and a digest verifies that it is identical. A
//! built-in scenario is stored as its name and id; any other is stored in full. Only
//! the current branch is saved.
//!
//! A *session* is an interactive run, which the user can rewind.
//! The *frontier* is the furthest point simulated, and the *position* is the point on screen:
//!
//! ```text
//! start -------------- position -------------- frontier
//!                      (`position_steps`)      (`frontier_steps`)
//! ```
//!
//! Acting after a rewind starts a new *branch* of the run. A *digest* is a hash of the run so far.
//! A *sentence* is a command of the script language, from a script or typed by the user.

pub(crate) mod other_engine_version;
pub mod token;

use std::fmt;

use faultlab_protocols::faults;
use faultlab_sim::script::Sentence;
use faultlab_sim::{Instant, Span};
use serde::{Deserialize, Serialize};
use token::BadToken;

use self::token::SCRIPTED_VERSION;
use super::parse::{Report, options, read_ron, write_ron};
use super::scenario::{Scenario, builtin, ids, read_scenario};
use super::{Homework, RunCommand, Seek, Session};
use crate::scenario::script;

/// The format version of a replay, unless it has a script or manual actions.
pub const VERSION: u32 = token::VERSION;
/// Maximum number of simulation steps in a replay. This covers over an hour of any interactive run,
/// yet ensures that a forged replay terminates.
pub const REPLAY_STEPS_MAX: u64 = 20_000_000;
/// Maximum number of user commands in a replay.
pub(crate) const COMMANDS_MAX: usize = 10_000;

/// A saved run, from its start to the position at which it was saved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Replay {
    /// Format version.
    pub version: u32,
    /// The scenario, or a reference to a built-in one.
    pub scenario: Source,
    pub seed: u64,
    /// The user's commands, with their times.
    #[serde(default, rename = "acts", deserialize_with = "read_commands")]
    pub commands: Vec<(Instant, RunCommand)>,
    /// The furthest point simulated, in steps from the start. It is greater than `position_steps`
    /// if the user rewound before saving.
    #[serde(rename = "reached")]
    pub frontier_steps: u64,
    /// The position that the user was viewing when the replay was saved, in simulation steps from
    /// the start.
    #[serde(rename = "moves")]
    pub position_steps: u64,
    /// The simulated time on screen when the replay was saved. It may be later than the last
    /// simulation step, because the clock also advances between steps.
    pub clock: Instant,
    /// A hash of the run at the saved position, used to verify that replaying reproduces it.
    pub digest: Digest,
    /// The exercise that the run was made for, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub homework: Option<Homework>,
}

/// Reads the user's commands. Up to 0.8.0, a sentence was stored as a switch with a prefix:
/// `Set(switch: "script:crash n1", on: true)`.
fn read_commands<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<(Instant, RunCommand)>, D::Error> {
    let mut commands = Vec::<(Instant, RunCommand)>::deserialize(deserializer)?;
    for (_, command) in &mut commands {
        if let RunCommand::Set { switch, .. } = command
            && let Some(text) = switch.strip_prefix("script:")
        {
            *command = RunCommand::Script(Sentence::read::<D::Error>(text)?);
        }
    }
    Ok(commands)
}

/// How a replay stores its scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum Source {
    /// A reference to a built-in scenario.
    Embedded {
        /// Name of the scenario.
        name: String,
        /// Which revision of the scenario it is.
        #[serde(rename = "hash")]
        id: Digest,
    },
    /// A scenario stored in full.
    Whole(Box<Scenario>),
}

/// A hash, serialized as 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Digest(pub u64);

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{:016x}", self.0))
    }
}

impl Serialize for Digest {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Digest {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Digest, D::Error> {
        let text = String::deserialize(deserializer)?;
        let is_well_formed = text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        if is_well_formed && let Ok(hash) = u64::from_str_radix(&text, 16) {
            return Ok(Digest(hash));
        }
        let message = format!("`{text}` isn't a digest; expected 16 hexadecimal digits");
        Err(serde::de::Error::custom(message))
    }
}

/// An error from reading or opening a replay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplayError {
    /// The replay token is malformed.
    Token(BadToken),
    /// The replay or its scenario cannot be parsed.
    Unreadable(Box<Report>),
    /// The replay has an unsupported format version.
    OtherVersion(u32),
    /// The scenario is not built into this version.
    UnknownScenario(String),
    /// The built-in scenario has changed since the replay was recorded.
    ChangedScenario(String),
    /// The replay fails validation.
    Nonsense(String),
    /// The replayed run has a different digest from the recorded one.
    NotDeterministic {
        /// The number of simulation steps after which the digests were compared.
        steps: u64,
        /// The recorded digest.
        recorded: Digest,
        /// The digest of the replayed run.
        found: Digest,
    },
    /// The replayed run ended early.
    Ended {
        /// Number of steps in the replayed run.
        steps: u64,
        /// Number of simulation steps in the recorded run.
        recorded: u64,
    },
}

impl fmt::Display for ReplayError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReplayError::Token(bad) => bad.fmt(f),
            ReplayError::Unreadable(report) => report.fmt(f),
            ReplayError::OtherVersion(found) => {
                write!(
                    f,
                    "the replay has format version {found}; expected version {VERSION} or {SCRIPTED_VERSION}"
                )
            }
            ReplayError::UnknownScenario(name) => write!(
                f,
                "the replay uses the scenario `{name}`, which isn't built into this version"
            ),
            ReplayError::ChangedScenario(name) => write!(
                f,
                "the scenario `{name}` has changed since the replay was recorded; expected the \
                 original"
            ),
            ReplayError::Nonsense(reason) => write!(f, "the replay is invalid: {reason}"),
            ReplayError::NotDeterministic { steps, recorded, found } => write!(
                f,
                "the replay diverged at event {steps}: the digest is {found}, but {recorded} was \
                 recorded; the program has changed since the recording, or is not deterministic"
            ),
            ReplayError::Ended { steps, recorded } => write!(
                f,
                "the replay diverged at event {steps}: the run ends there, but {recorded} events were \
                 recorded"
            ),
        }
    }
}

impl std::error::Error for ReplayError {}

impl From<BadToken> for ReplayError {
    fn from(bad: BadToken) -> ReplayError {
        ReplayError::Token(bad)
    }
}

impl Source {
    /// Chooses how to store a scenario: by name if it is built in, otherwise in full.
    pub fn of(scenario: &Scenario) -> Source {
        for &(name, text) in faultlab_assets::SCENARIOS {
            // Parse a built-in file only if it contains the same title, to avoid parsing them all.
            if text.contains(&scenario.title)
                && read_scenario(name, text).is_ok_and(|built_in| built_in == *scenario)
                && let Some(id) = ids::current(name)
            {
                return Source::Embedded { name: name.to_owned(), id: Digest(id) };
            }
        }
        Source::Whole(Box::new(scenario.clone()))
    }

    /// Returns the stored scenario, looking it up by name and id if it is built in.
    ///
    /// # Errors
    /// Fails if the scenario is unknown, has changed, or is invalid.
    pub fn scenario(&self) -> Result<Scenario, ReplayError> {
        match self {
            Source::Embedded { name, id } => {
                let revision = ids::revisions_of(name).find(|revision| revision.id == id.0);
                let Some(text) = revision.and_then(ids::Revision::text) else {
                    return Err(match builtin::find(name) {
                        Some(_) => ReplayError::ChangedScenario(name.clone()),
                        None => ReplayError::UnknownScenario(name.clone()),
                    });
                };
                read_scenario(name, text)
                    .map_err(|report| ReplayError::Unreadable(Box::new(report)))
            }
            Source::Whole(scenario) => {
                if let Err(problem) = scenario.check() {
                    let report = problem.report("the replay's scenario", &scenario.to_ron());
                    return Err(ReplayError::Unreadable(Box::new(report)));
                }
                Ok((**scenario).clone())
            }
        }
    }
}

impl Replay {
    /// Returns the name of the scenario if it is built in.
    pub fn name(&self) -> Option<&str> {
        match &self.scenario {
            Source::Embedded { name, .. } => Some(name),
            Source::Whole(_) => None,
        }
    }

    /// Records a session, including its current position.
    pub fn of(session: &Session) -> Replay {
        Replay {
            version: if session.has_sentences() { SCRIPTED_VERSION } else { VERSION },
            scenario: Source::of(session.scenario()),
            seed: session.seed(),
            commands: session.commands().to_vec(),
            frontier_steps: session.frontier().steps,
            position_steps: session.position().steps,
            clock: session.clock(),
            digest: Digest(session.digest()),
            homework: session.homework().cloned(),
        }
    }

    /// Serializes the replay for a file.
    pub fn to_ron(&self) -> String {
        write_ron(self).expect("a replay is plain data, which always has a form in RON")
    }

    /// Parses a replay from a file's text.
    ///
    /// # Errors
    /// Fails if the text cannot be parsed or the replay is invalid.
    pub fn from_ron(name: &str, text: &str) -> Result<Replay, ReplayError> {
        let replay: Replay =
            read_ron(name, text).map_err(|report| ReplayError::Unreadable(Box::new(report)))?;
        replay.check()?;
        Ok(replay)
    }

    /// Encodes the replay as a token.
    pub fn to_token(&self) -> String {
        let version = if self.version == SCRIPTED_VERSION { SCRIPTED_VERSION } else { VERSION };
        let compact = options().to_string(self as &dyn erased_serde::Serialize);
        token::wrap_as(version, compact.expect("a replay is plain data").as_bytes())
    }

    /// Decodes a replay from a token.
    ///
    /// # Errors
    /// Fails if the token is malformed or the replay is invalid.
    pub fn from_token(text: &str) -> Result<Replay, ReplayError> {
        let data = token::unwrap(text)?;
        let text = String::from_utf8(data).map_err(|_| BadToken::Broken)?;
        Replay::from_ron("token", &text)
    }

    fn check(&self) -> Result<(), ReplayError> {
        if ![VERSION, SCRIPTED_VERSION].contains(&self.version) {
            return Err(ReplayError::OtherVersion(self.version));
        }
        self.check_limits().map_err(ReplayError::Nonsense)?;
        let scenario = self.scenario.scenario()?;
        if let Some(homework) = &self.homework
            && !homework.accepts(&scenario)
        {
            let required = homework.scenario.escape_debug();
            let reason =
                format!("its exercise is about `{required}`, but it runs another scenario");
            return Err(ReplayError::Nonsense(reason));
        }
        self.check_commands(&scenario).map_err(ReplayError::Nonsense)
    }

    fn check_limits(&self) -> Result<(), String> {
        if self.frontier_steps > REPLAY_STEPS_MAX {
            return Err(format!(
                "{} events; expected at most {REPLAY_STEPS_MAX}",
                self.frontier_steps
            ));
        }
        if self.position_steps > self.frontier_steps {
            return Err(format!(
                "its position, event {}, is past its end, event {}",
                self.position_steps, self.frontier_steps
            ));
        }
        if self.commands.len() > COMMANDS_MAX {
            return Err(format!(
                "{} user actions; expected at most {COMMANDS_MAX}",
                self.commands.len()
            ));
        }
        Ok(())
    }

    /// Checks that the user's commands are in time order, and are valid in `scenario`.
    fn check_commands(&self, scenario: &Scenario) -> Result<(), String> {
        let is_custom_protocol = false;
        let mut previous = Instant::ZERO;
        for (at, command) in &self.commands {
            if *at <= previous || at.0 > Span::LONGEST.0 {
                return Err(format!("an action at {at} follows one at {previous}"));
            }
            previous = *at;

            if let Some(sentence) = command.sentence()
                && let Err(error) =
                    script::validate::read(scenario, &sentence.to_string(), is_custom_protocol)
            {
                return Err(format!("{}; expected {}", error.message, error.expected));
            }
            if let RunCommand::Inject { fault, .. } = command
                && let Err(error) = faults::check(fault, scenario.nodes)
            {
                return Err(format!("{}; expected {}", error.message, error.expected));
            }
        }
        Ok(())
    }

    /// Replays the run up to its saved frontier, rewinds to the saved position, and verifies the
    /// digest there.
    ///
    /// # Errors
    /// Fails if the scenario is unknown or has changed, or if the run diverges.
    pub fn open(&self) -> Result<Session, ReplayError> {
        let mut session = self.apply_commands(Instant(u64::MAX))?;
        while session.frontier().steps < self.frontier_steps {
            if !session.step() {
                let moves = session.frontier().steps;
                return Err(ReplayError::Ended { steps: moves, recorded: self.frontier_steps });
            }
        }

        session.seek(Seek::Steps(self.position_steps));
        let moves = session.position().steps;
        let found = Digest(session.digest());
        if moves != self.position_steps || !session.has_digest(self.digest.0) {
            return Err(ReplayError::NotDeterministic {
                steps: moves,
                recorded: self.digest,
                found,
            });
        }

        // The saved time may lie between two steps.
        if self.clock > session.clock() {
            // Seek within the part that is already simulated. At the frontier, only the clock has
            // to move, so a limit of one step is enough.
            if session.in_past() {
                session.seek(Seek::Time(self.clock));
            } else {
                session.advance_to(self.clock, 1);
            }
        }
        Ok(session)
    }

    /// Replays the run from the start to `until`, applying the user's commands up to that time.
    ///
    /// # Errors
    /// Fails if the scenario is unknown or has changed.
    pub fn play_to(&self, until: Instant) -> Result<Session, ReplayError> {
        let mut session = self.apply_commands(until)?;
        session.advance_to(until, REPLAY_STEPS_MAX);
        Ok(session)
    }

    /// Starts the run and applies the user's commands up to `until`.
    fn apply_commands(&self, until: Instant) -> Result<Session, ReplayError> {
        let scenario = self.scenario.scenario()?;
        let mut session = match &self.homework {
            Some(homework) => Session::for_homework(scenario, self.seed, homework.clone()),
            None => Session::new(scenario, self.seed),
        };
        for (at, command) in self.commands.iter().filter(|(at, _)| *at <= until) {
            // Advance to one microsecond before the command's recorded time, because
            // `Session::apply` schedules a command one microsecond ahead.
            if !session.advance_to(Instant(at.0 - 1), REPLAY_STEPS_MAX) {
                return Err(ReplayError::Nonsense(format!(
                    "more than {REPLAY_STEPS_MAX} events before {at}"
                )));
            }
            session.apply(command.clone());
        }
        Ok(session)
    }
}

#[cfg(test)]
mod tests {
    use faultlab_protocols::faults::{FaultSpec, Target};
    use faultlab_sim::FaultId;

    use super::*;

    fn steady() -> Scenario {
        read_scenario("steady", builtin::find("steady").expect("it is there")).expect("it is good")
    }

    /// Returns a run in which the user injected a crash, healed it and enabled pre-vote.
    fn played(scenario: Scenario) -> Session {
        let mut session = Session::new(scenario, 7);
        session.advance_to(Instant(1_000_000), 100_000);
        session.apply(RunCommand::Inject {
            fault: FaultSpec::CrashStop { node: Target::Leader },
            heal_after: None,
        });
        session.advance_to(Instant(2_000_000), 100_000);
        session.apply(RunCommand::Heal(FaultId(1)));
        session.apply(RunCommand::Set { switch: "pre_vote".to_owned(), on: true });
        session.advance_to(Instant(3_000_000), 100_000);
        session
    }

    fn assert_same(opened: &Session, kept: &Session) {
        assert_eq!(opened.digest(), kept.digest());
        assert_eq!(opened.position(), kept.position());
        assert_eq!(opened.frontier().steps, kept.frontier().steps);
        assert_eq!(opened.clock(), kept.clock());
        assert_eq!(opened.commands(), kept.commands());
        assert_eq!(opened.verdicts(), kept.verdicts());
    }

    #[test]
    #[ignore = "slow"]
    fn a_replay_opens_at_its_saved_position() {
        let mut odd = steady();
        odd.title = "Not a built-in scenario".to_owned();
        for (scenario, named) in [(steady(), true), (odd, false)] {
            let mut session = played(scenario);
            let replay = Replay::of(&session);
            assert_same(&replay.open().expect("the same run"), &session);
            for seek in [Seek::End, Seek::Time(Instant(1_500_000)), Seek::Steps(100), Seek::Start] {
                session.seek(seek);
                let replay = Replay::of(&session);
                assert_eq!(matches!(replay.scenario, Source::Embedded { .. }), named);
                let token = replay.to_token();
                assert!(token.len() < if named { 400 } else { 1_200 }, "{}", token.len());
                assert_eq!(Replay::from_token(&token).as_ref(), Ok(&replay));
                assert_eq!(Replay::from_ron("file", &replay.to_ron()).as_ref(), Ok(&replay));
                assert_same(&replay.open().expect("the same run"), &session);
            }
        }
    }

    #[test]
    fn a_run_can_be_played_to_another_instant() {
        let replay = Replay::of(&played(steady()));
        let shorter = replay.play_to(Instant(1_500_000)).expect("the same run");
        assert_eq!((shorter.commands().len(), shorter.clock()), (1, Instant(1_500_000)));
        let longer = replay.play_to(Instant(4_000_000)).expect("the same run");
        assert_eq!((longer.commands().len(), longer.clock()), (3, Instant(4_000_000)));
    }

    #[test]
    fn rejects_modified_replays() {
        let replay = Replay::of(&played(steady()));
        let error = |change: &dyn Fn(&mut Replay)| {
            let mut changed = replay.clone();
            change(&mut changed);
            let read = Replay::from_token(&changed.to_token());
            read.and_then(|replay| replay.open()).expect_err("it was changed").to_string()
        };
        let assert_error = |change: &dyn Fn(&mut Replay), expected: &str| {
            let found = error(change);
            assert!(found.contains(expected), "{found}");
        };
        assert_error(&|r| r.version = 9, &format!("version 9; expected version {VERSION}"));
        assert_error(&|r| r.digest.0 ^= 1, &format!("diverged at event {}", replay.position_steps));
        assert_error(&|r| r.seed += 1, "diverged at event");
        assert_error(&|r| r.frontier_steps = REPLAY_STEPS_MAX + 1, "expected at most 20000000");
        assert_error(&|r| r.position_steps = r.frontier_steps + 1, "is past its end");
        assert_error(&|r| r.commands.reverse(), "an action at");
        assert_error(&|r| r.commands[0].0 = Instant(u64::MAX), "at most 1000h");
        let named = |name: &str| Source::Embedded { name: name.to_owned(), id: Digest(1) };
        assert_error(&|r| r.scenario = named("steady"), "`steady` has changed since");
        assert_error(&|r| r.scenario = named("nowhere"), "`nowhere`, which isn't built");
        let mut scenario = steady();
        scenario.nodes = 0;
        assert_error(
            &|r| r.scenario = Source::Whole(Box::new(scenario.clone())),
            "`0` is out of range",
        );
        let nobody = FaultSpec::CrashStop { node: Target::Node(faultlab_sim::Address::Node(9)) };
        assert_error(
            &|r| r.commands[0].1 = RunCommand::Inject { fault: nobody.clone(), heal_after: None },
            "the replay is invalid",
        );
    }

    #[test]
    fn a_parse_error_has_its_location() {
        let text = Replay::of(&played(steady())).to_ron().replace("seed:", "sed:");
        let Err(ReplayError::Unreadable(report)) = Replay::from_ron("kept.ron", &text) else {
            panic!("it was changed");
        };
        assert_eq!((&*report.file, &*report.found), ("kept.ron", "sed"));
        assert!(report.line > 1);
    }
}
