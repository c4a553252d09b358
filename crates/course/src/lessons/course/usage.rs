//! Finds what a lesson asks to have drawn, but none of its runs ever shows, such as a node that the
//! run does not have.
//!
//! A step's *cast* lists what to draw. Each item is a `Member`, such as a node, and has `Part`s,
//! such as its role. Whether these refer to anything is known only after playing. So
//! `Usage::observe` is called for each `Beat` (page) with the outcome of every choice, and collects
//! what each step showed in a `Seen`. Then `errors`, `warnings` and `misplaced_pointers` compare
//! the lesson with what was seen.

use std::collections::BTreeSet;
use std::mem::discriminant;
use std::sync::Arc;

use faultlab_lab::Problem;
use faultlab_lab::incidents::scenario_reference::unknown_name_error;
use faultlab_lab::parse::source_map::Step as PathStep;
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::scenario::build_simulation::checked_properties;
use faultlab_lab::scenario::script::validate::check_member;
use faultlab_lab::scenario::validate::{Checked, require};
use faultlab_sim::Address;

use super::Lesson;
use super::claim::Claim;
use super::conditions::message_words;
use super::evidence::{doubtful, is_target, meaningless};
use super::filter::Filter;
use super::format::ChoiceTexts;
use super::format::{Beat, Member, Part, Step, path};
use super::moves::Move;
use super::picture::Picture;
use super::player::{Player, Reply};
use super::recorder::WALL;
use super::runs::Run;
use crate::lessons::course::markup::Phrase;
use crate::lessons::course::turn::Turn;

const NODE_PARTS: &str = "`Role`, `Term`, `Log`, `Memory`, `Disk`, `Vote`, `Voted`, `Queue`, `Lease`, \
    `Timer`, `Zone`, `Version`, `Suspects`, `Health`, `Fault`, `Sent`, `Column`, `Columns` or \
    `State`";
const GROUP_PARTS: &str = "`Memory`, `Queue`, `Applied`, `Ids`, `Leader`, `Elections`, `Served`, \
    `Failed`, `Slow`, `Slowest`, `Alarms` or `Count`";

/// What the runs of one step had to show.
#[derive(Clone, Debug, Default)]
struct Seen {
    actors: BTreeSet<String>,
    /// The ids of the actors' parts.
    parts: BTreeSet<String>,
    /// The column headings of the protocol's table.
    headings: BTreeSet<String>,
    properties: BTreeSet<&'static str>,
    has_curve: bool,
    has_timeline: bool,
    /// The results of `check_conditions` for each picture.
    conditions: Vec<Check<String>>,
    /// For each node or client of the cast, whether some run has it.
    members: Vec<Check<Address>>,
}

/// The result of checking something against one picture or one run.
#[derive(Clone, Debug)]
struct Check<T> {
    /// The conditions or the address that was checked.
    subject: T,
    result: Checked,
}

/// Consecutive steps that share something, such as their cast.
struct StepGroup<'a> {
    first_index: usize,
    first_step: &'a Step,
    /// What any of the steps showed.
    seen: Seen,
}

impl StepGroup<'_> {
    /// Returns where an item of one of the first step's lists is written.
    fn item_path(&self, field: &'static str, index: usize) -> [PathStep; 4] {
        [Field("steps"), Item(self.first_index), Field(field), Item(index)]
    }
}

/// What a lesson has shown so far.
#[derive(Debug)]
pub struct Usage {
    lesson: Arc<Lesson>,
    steps: Vec<Seen>,
    /// The label of every message and event in the runs.
    labels: BTreeSet<String>,
    /// Warnings about the texts, such as a malformed pointer or a claim that cannot fail.
    doubtful: Vec<Problem>,
    /// The pointers, such as `[leader](n1)`, in the labels of choices, which are shown as plain
    /// text.
    pointing_choices: Vec<Problem>,
}

impl Member {
    /// Returns whether release 0.4.0 had this member. Its `check` command accepted a member that
    /// showed nothing, so a problem with one of these is only a warning.
    const fn existed_in_0_4(&self) -> bool {
        !matches!(
            self,
            Member::Services(..)
                | Member::OneRequest(_)
                | Member::Mark(..)
                | Member::Heartbeats { .. }
                | Member::MapOf(_)
                | Member::History
                | Member::Cascade
                | Member::Models(_)
                | Member::Tolerance { .. }
        )
    }

    fn has_empty_list(&self) -> bool {
        match self {
            Member::Nodes(names, _)
            | Member::Services(names, _)
            | Member::Messages(names)
            | Member::MapOf(names) => names.is_empty(),
            Member::Models(models) => models.is_empty(),
            Member::Tolerance { of, .. } => of.is_empty(),
            Member::Chart { of, .. } => of.is_empty(),
            Member::Dashboard { shows, .. } => shows.is_empty(),
            _ => false,
        }
    }

    /// Returns whether a picture draws at most one member of this kind.
    const fn is_drawn_once(&self) -> bool {
        matches!(
            self,
            Member::Chart { .. }
                | Member::Chain { .. }
                | Member::Dashboard { .. }
                | Member::MapOf(_)
                | Member::OneRequest(_)
        )
    }

    fn addresses(&self) -> impl Iterator<Item = Address> {
        let ids = match self {
            Member::Client(id, _) | Member::Node(id, _) | Member::Unseen(id) => {
                std::slice::from_ref(id)
            }
            Member::Nodes(ids, _) => &ids[..],
            _ => &[],
        };
        ids.iter().filter_map(|id| id.parse().ok())
    }
}

/// Returns whether only a whole store, or all clients together, can have a part.
const fn is_only_of_groups(part: &Part) -> bool {
    matches!(
        part,
        Part::Applied
            | Part::Ids
            | Part::Leader
            | Part::Elections
            | Part::Served
            | Part::Failed
            | Part::Slow
            | Part::Slowest
            | Part::Alarms
            | Part::Count(..)
    )
}

/// Checks that a member of this kind can have the part.
fn check_owner(member: &Member, part: &Part) -> Checked {
    let require_part = |has_part, owner: &str, expected: &str| {
        require(has_part, &[], format!("{owner} has no part `{part:?}`"), expected)
    };
    match member {
        Member::Client(id, _) => {
            let is_monitor = matches!(id.parse(), Ok(Address::Monitor(_)));
            // A monitor may have `Health`, and like any client it may have `Result`.
            if is_monitor && *part != Part::Result {
                require_part(*part == Part::Health, "a monitor", "`Health`")
            } else {
                require_part(*part == Part::Result, "a client", "`Result`")
            }
        }
        Member::Services(..) => {
            let has_part = matches!(part, Part::Served | Part::Failed | Part::Queue | Part::Health);
            let expected = "`Served` or `Failed` for clients, or `Queue` or `Health`";
            require_part(has_part, "a service", expected)
        }
        Member::Store(_) | Member::Clients(_) => {
            let has_part = is_only_of_groups(part) || matches!(part, Part::Memory | Part::Queue);
            require_part(has_part, "a group", GROUP_PARTS)
        }
        _ => {
            let has_part = !is_only_of_groups(part) && *part != Part::Result;
            require_part(has_part, "a node", NODE_PARTS)
        }
    }
}

/// Checks that a member can be drawn, given the rest of its cast and its place there.
fn check_position(cast: &[Member], index: usize) -> Checked {
    let member = &cast[index];
    let before = &cast[..index];
    let after = &cast[index + 1..];
    let error = |message: &str, expected: &str| Err(Problem::at(&[], message, expected));

    if member.has_empty_list() {
        return error("this list is empty, so nothing is drawn", "at least one item");
    }
    let is_repeated = before.iter().any(|other| discriminant(other) == discriminant(member));
    if member.is_drawn_once() && is_repeated {
        return error(
            "the cast already has one of these, and only one is drawn",
            "a step for each",
        );
    }

    let has_map = cast.iter().any(|other| other.map_labels().is_some());
    let has_services = cast.iter().any(|other| matches!(other, Member::Services(..)));
    let has_place = |side: &[Member]| side.iter().any(|other| matches!(other, Member::Place(..)));
    match member {
        Member::Heartbeats { .. } | Member::Cascade if cast.len() > 1 => {
            error("this takes the whole picture", "no other member in this cast")
        }
        Member::History if !has_map => {
            error("this is not drawn by itself", "`Map` or `MapOf` in the cast")
        }
        Member::OneRequest(_) if !has_services => {
            error("this is not drawn by itself", "`Services` in the cast")
        }
        Member::Link(..) if !has_place(before) || !has_place(after) => {
            error("this link connects nothing", "a `Place` before it and one after it")
        }
        _ => Ok(()),
    }
}

/// Checks that the conditions of a step are about something in a picture. Its `chain` has one for
/// each of the fault, the error and the failure. A `Mark` has those under which it labels a node.
fn check_conditions(step: &Step, picture: &Picture) -> Vec<Check<String>> {
    let mut checks = Vec::new();
    for (_, conditions) in &step.chain {
        let claims = Claim::all(conditions).into_iter().filter(Claim::has_test);
        checks.push(Check { subject: conditions.clone(), result: check_claims(claims, picture) });
    }

    for member in &step.cast {
        let Member::Mark(_, conditions) = member else { continue };
        // A mark's conditions name only parts, so they are checked for each node.
        for node in picture.scenes[0].actors.iter().filter(|actor| actor.node().is_some()) {
            let claims = Claim::all(conditions)
                .into_iter()
                .filter(|claim| message_words(claim).is_none())
                .flat_map(|claim| Claim::all(&format!("{}.{claim}", node.id)));
            checks
                .push(Check { subject: conditions.clone(), result: check_claims(claims, picture) });
        }
    }
    checks
}

/// Fails on the first claim that makes no sense in a picture.
fn check_claims(mut claims: impl Iterator<Item = Claim>, picture: &Picture) -> Checked {
    claims.find_map(|claim| meaningless(&claim, picture)).map_or(Ok(()), Err)
}

/// Passes if any check of the subject passed, or if there was none. Otherwise it fails as the last
/// did.
fn require_any_pass<T: PartialEq<S>, S: ?Sized>(checks: &[Check<T>], subject: &S) -> Checked {
    let of_subject = checks.iter().filter(|check| check.subject == *subject);
    of_subject.map(|check| check.result.clone()).reduce(Result::or).unwrap_or(Ok(()))
}

impl Seen {
    /// Takes in the pictures of a turn of the step.
    fn add_pictures(&mut self, step: &Step, turn: &Turn) {
        for scene in turn.frames.iter().flat_map(|picture| &picture.scenes) {
            for actor in &scene.actors {
                self.actors.insert(actor.id.clone());
                self.parts.extend(actor.lines.iter().map(|line| line.id.clone()));
            }
            self.has_curve |= scene.curve.is_some();
            self.has_timeline |= scene.timeline.is_some();
        }
        self.conditions.extend(check_conditions(step, turn.picture()));
    }

    /// Takes in the members, properties and table headings that a run of the step has.
    fn add_run(&mut self, step: &Step, run: &Run) {
        let scenario = run.session.scenario();
        for address in step.cast.iter().flat_map(Member::addresses) {
            self.members.push(Check { subject: address, result: check_member(scenario, address) });
        }
        self.properties.extend(checked_properties(scenario));
        self.headings.extend(run.recorder.headings(&run.session));
    }

    fn join(mut self, other: &Seen) -> Seen {
        self.actors.extend(other.actors.iter().cloned());
        self.parts.extend(other.parts.iter().cloned());
        self.headings.extend(other.headings.iter().cloned());
        self.properties.extend(&other.properties);
        self.members.extend(other.members.iter().cloned());
        self.conditions.extend(other.conditions.iter().cloned());
        self.has_timeline |= other.has_timeline;
        self.has_curve |= other.has_curve;
        self
    }

    /// Checks that a step's `seats`, the grid of its boxes, name each actor exactly once.
    fn check_seats(&self, step: &Step) -> Checked {
        if step.seats.is_empty() {
            return Ok(());
        }

        let mut seated = BTreeSet::new();
        let seats = step.seats.iter().flat_map(|row| row.split_whitespace());
        for name in seats.filter(|seat| *seat != ".") {
            if !self.actors.contains(name) {
                let known = self.actors.iter().map(String::as_str);
                return Err(unknown_name_error(&[], name, "in the step's cast, or `.`", known));
            }
            let is_first_seat = seated.insert(name);
            require(is_first_seat, &[], format!("`{name}` has two seats"), "one")?;
        }

        match self.actors.iter().find(|name| !seated.contains(name.as_str())) {
            Some(name) => Err(Problem::at(&[], format!("`{name}` has no seat"), "a seat for each")),
            None => Ok(()),
        }
    }

    fn check_property(&self, name: &str) -> Checked {
        if self.properties.contains(name) {
            return Ok(());
        }
        let known = self.properties.iter().copied();
        Err(unknown_name_error(&[], name, "a property that this run checks", known))
    }

    /// Checks the conditions of one link of a chain. One without a test names a fault or a
    /// property.
    fn check_link(&self, conditions: &str, lesson: &Lesson) -> Checked {
        for claim in Claim::all(conditions) {
            if !claim.has_test() && !lesson.faults.contains_key(&claim.target) {
                self.check_property(&claim.target)?;
            }
        }
        require_any_pass(&self.conditions, conditions)
    }

    /// Checks that the runs have the column or the property that a part names.
    fn check_part(&self, part: &Part) -> Checked {
        match part {
            Part::Column(heading) if !self.headings.contains(heading) => {
                let known = self.headings.iter().map(String::as_str);
                Err(unknown_name_error(&[], heading, "a column of this protocol's table", known))
            }
            Part::Count(_, property) => self.check_property(property),
            _ => Ok(()),
        }
    }

    /// Checks that the runs have everything that a member refers to.
    fn check(&self, member: &Member) -> Checked {
        for address in member.addresses() {
            require_any_pass(&self.members, &address)?;
        }
        for part in member.parts() {
            check_owner(member, part)?;
            self.check_part(part)?;
        }

        match member {
            Member::Chain { error, failure } => {
                self.check_property(error)?;
                self.check_property(failure)
            }
            Member::Heartbeats { of, .. } => {
                let message = format!("no failure detector of this run watches {of}");
                require(self.has_timeline, &[], message, "the protocol `PhiAccrual`")
            }
            Member::Mark(_, conditions) => require_any_pass(&self.conditions, conditions),
            Member::Curve => {
                require(self.has_curve, &[], "this run has no curve", "a phi accrual detector")
            }
            _ => Ok(()),
        }
    }

    /// Returns whether the protocol lacks a part that only some protocols have.
    fn lacks(&self, part: &Part) -> bool {
        let id = match part {
            Part::Columns => return self.headings.is_empty(),
            Part::Disk => "disk",
            Part::Lease => "lease",
            Part::Log => "log",
            Part::Vote => "vote",
            Part::Voted => "voted",
            _ => return false,
        };
        !self.parts.contains(id)
    }
}

impl Usage {
    pub fn new(lesson: Arc<Lesson>) -> Usage {
        Usage {
            steps: vec![Seen::default(); lesson.steps.len()],
            lesson,
            labels: BTreeSet::new(),
            doubtful: Vec::new(),
            pointing_choices: Vec::new(),
        }
    }

    /// Plays a whole lesson.
    pub(crate) fn of(lesson: Arc<Lesson>) -> Usage {
        let mut usage = Usage::new(lesson.clone());
        Player::visit_all(lesson, &mut |player, outcomes| usage.observe(player, outcomes));
        usage
    }

    /// Takes in a beat and the outcomes of its choices.
    pub fn observe(&mut self, player: &Player, outcomes: &[Player]) {
        self.check_texts(player, outcomes);

        let step = player.step();
        let seen = &mut self.steps[player.turn().place.step];
        for turn in [player].into_iter().chain(outcomes).map(Player::turn) {
            seen.add_pictures(step, turn);
            for run in turn.runs() {
                seen.add_run(step, run);
                self.labels.extend(run.recorder.messages.labels.iter().cloned());
            }
        }
    }

    /// Looks for doubtful claims in a beat's replies and text, and for pointers in its choices.
    fn check_texts(&mut self, player: &Player, outcomes: &[Player]) {
        let turn = player.turn();
        let mut problems = Vec::new();
        for outcome in outcomes {
            if let Some(Reply { phrase: reply, .. }) = outcome.reply() {
                problems.extend(doubtful(&reply, outcome.turn().picture()));
            }
        }
        problems.extend(doubtful(&player.text(), turn.picture()));
        let beat_path = path(turn.place, &[]);
        self.doubtful.extend(problems.into_iter().map(|problem| problem.under(&beat_path)));

        let beat = player.beat();
        for (index, ChoiceTexts { label: choice, .. }) in beat.choices().into_iter().enumerate() {
            let choice_path = path(turn.place, &beat.choice_path(index));
            self.pointing_choices.extend(misplaced_pointer(choice, turn.picture(), &choice_path));
        }
    }

    /// Groups the consecutive steps that `share` something. In a talk, a slide inherits the cast
    /// and the names of the one before it, so it is enough for one step of a group to show them.
    fn step_groups(&self, share: fn(&Step, &Step) -> bool) -> Vec<StepGroup<'_>> {
        let mut groups = Vec::new();
        let mut first_index = 0;
        for steps in self.lesson.steps.chunk_by(share) {
            let end_index = first_index + steps.len();
            let seen = self.steps[first_index..end_index].iter().fold(Seen::default(), Seen::join);
            groups.push(StepGroup { first_index, first_step: &steps[0], seen });
            first_index = end_index;
        }
        groups
    }

    /// Lists the members that show nothing, among those for which `is_included` holds.
    fn member_problems(&self, is_included: fn(&Member) -> bool) -> Vec<Problem> {
        let mut problems = Vec::new();
        for group in self.step_groups(|a, b| a.cast == b.cast) {
            let cast = &group.first_step.cast;
            for (index, member) in cast.iter().enumerate() {
                if !is_included(member) {
                    continue;
                }
                if let Err(problem) =
                    check_position(cast, index).and_then(|()| group.seen.check(member))
                {
                    problems.push(problem.under(&group.item_path("cast", index)));
                }
            }
        }
        problems
    }

    /// Lists the names that refer to nothing in the cast or in the run.
    pub fn errors(&self) -> Vec<Problem> {
        let mut problems = self.member_problems(|member| !member.existed_in_0_4());

        for group in self.step_groups(|a, b| a.chain == b.chain) {
            for (index, (_, conditions)) in group.first_step.chain.iter().enumerate() {
                if let Err(problem) = group.seen.check_link(conditions, &self.lesson) {
                    problems.push(problem.under(&group.item_path("chain", index)));
                }
            }
        }

        for (index, (step, seen)) in self.lesson.steps.iter().zip(&self.steps).enumerate() {
            if let Err(problem) = seen.check_seats(step) {
                problems.push(problem.under(&[Field("steps"), Item(index), Field("seats")]));
            }
        }
        problems
    }

    /// Lists the keys of a step's `names`, its display names by ID, that rename nothing.
    fn unused_names(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for group in self.step_groups(|a, b| a.names == b.names) {
            let names = &group.first_step.names;
            let later_steps = self.lesson.steps[group.first_index..].iter();
            let steps = later_steps.take_while(|step| step.names == *names);

            // Besides actors, a step can rename the properties of a chain and failure classes.
            let mut nameable = group.seen.actors;
            for member in steps.flat_map(|step| &step.cast) {
                match member {
                    Member::Chain { error, failure } => {
                        nameable.extend([error.clone(), failure.clone()]);
                    }
                    Member::Tolerance { against, .. } => nameable.extend(against.iter().cloned()),
                    _ => {}
                }
            }

            let path = [Field("steps"), Item(group.first_index), Field("names")];
            for key in names.keys().filter(|key| !nameable.contains(*key) && *key != WALL) {
                let known = nameable.iter().map(String::as_str);
                problems.push(unknown_name_error(&path, key, "in the step's cast", known));
            }
        }
        problems
    }

    /// Lists what is left out, unused or shown as plain text. None of it claims anything false.
    pub fn warnings(&self) -> Vec<Problem> {
        [
            self.doubtful.clone(),
            self.member_problems(Member::existed_in_0_4),
            self.unused_names(),
            self.cast_warnings(),
            self.move_warnings(),
        ]
        .concat()
    }

    /// Lists the parts of each cast that the protocol lacks, and its words that choose no message.
    fn cast_warnings(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for group in self.step_groups(|a, b| a.cast == b.cast) {
            for (index, member) in group.first_step.cast.iter().enumerate() {
                let path = group.item_path("cast", index);
                for part in member.parts().iter().filter(|part| group.seen.lacks(part)) {
                    let message = format!("this protocol has no `{part:?}`, so it is left out");
                    problems.push(Problem::at(&path, message, "a part that the protocol has"));
                }
                if let Member::Messages(words) = member {
                    problems.extend(self.unknown_words(words, &path));
                }
            }
        }
        problems
    }

    /// Lists the words of `show` moves that choose no message, and the faults that no move injects.
    fn move_warnings(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        let mut injected = BTreeSet::new();
        for lesson_move in self.moves() {
            match lesson_move {
                Move::Inject(name, _) => {
                    injected.insert(name);
                }
                Move::Show(words) => problems.extend(self.unknown_words(&words, &[Field("steps")])),
                _ => {}
            }
        }

        for name in self.lesson.faults.keys().filter(|name| !injected.contains(*name)) {
            let message = format!("no move injects the fault `{name}`");
            problems.push(Problem::at(&[Field("faults")], message, format!("`inject {name}`")));
        }
        problems
    }

    /// Lists the pointers in texts that a lesson shows as they are written. This is separate from
    /// `warnings`, because in a talk the answers of a poll can point.
    pub fn misplaced_pointers(&self) -> Vec<Problem> {
        let lesson = &self.lesson;
        let plain_texts = [
            ("goal", Some(&lesson.goal)),
            ("question", lesson.question.as_ref()),
            ("puzzle", lesson.puzzle.as_ref()),
            ("takeaway", lesson.takeaway.as_ref()),
        ];

        let mut problems = Vec::new();
        for (field, text) in plain_texts {
            if let Some(text) = text {
                problems.extend(misplaced_pointer(text, &Picture::default(), &[Field(field)]));
            }
        }
        problems.extend_from_slice(&self.pointing_choices);
        problems
    }

    /// Lists the words for choosing messages that choose none.
    fn unknown_words(&self, filters: &[String], path: &[PathStep]) -> Vec<Problem> {
        let mut problems = Vec::new();
        for filter in filters {
            let words = Filter::parse(filter).words;
            if !self.labels.iter().any(|label| label.contains(words)) {
                let what = "in the label of any message or event of these runs";
                let known = self.labels.iter().map(String::as_str);
                problems.push(unknown_name_error(path, filter, what, known));
            }
        }
        problems
    }

    /// Lists the valid moves of every setup, and then those of every beat.
    fn moves(&self) -> impl Iterator<Item = Move> {
        let setups = self.lesson.steps.iter().filter_map(|step| step.setup.as_ref());
        let plays = self.lesson.beats().flat_map(|(_, beat)| match beat {
            Beat::Say { play, .. } | Beat::Ask { play, .. } => vec![play],
            Beat::Try { actions, .. } => actions.iter().map(|action| &action.play).collect(),
        });
        let lines = setups.chain(plays).flatten();
        lines.filter_map(|line| Move::read(line, &self.lesson).ok()).map(|(_run, parsed)| parsed)
    }
}

/// Finds a pointer in a text that is shown as it is written.
fn misplaced_pointer(text: &str, picture: &Picture, path: &[PathStep]) -> Option<Problem> {
    let mut claims = Phrase::of(text, picture).pointers.into_iter().flatten();
    let claim = claims.find(|claim| is_target(&claim.target, picture))?;
    let message = format!("this text cannot point at `{claim}`");
    Some(Problem::at(path, message, "plain words; only a beat's `text` and its replies can point"))
}
