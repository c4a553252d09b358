//! Finds the members, parts and names of a lesson that no run of it ever shows.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::CourseLesson;
use super::claim::Claim;
use super::conditions::message_words;
use super::evidence::{doubtful, is_target, meaningless};
use super::format::{Beat, Member, Part, Step, path};
use super::messages::split_ends;
use super::moves::Move;
use super::picture::Picture;
use super::player::Player;
use super::recorder::WALL;
use crate::incidents::scenario_reference::unknown_name_error;
use crate::lab::Problem;
use crate::lab::parse::source_map::Step::{self as PathStep, Field, Item};
use crate::lab::scenario::build_simulation::judged;
use crate::lab::scenario::script::validate::check_member;
use crate::lab::scenario::validate::{Checked, require};
use crate::lessons::course::markup::Phrase;
use crate::sim::Address;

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
    headings: BTreeSet<String>,
    properties: BTreeSet<&'static str>,
    has_curve: bool,
    has_timeline: bool,
    /// For each claim of the chain and the marks, whether it made sense in some picture.
    conditions: Vec<(String, Checked)>,
    /// For each node or client of the cast, whether some run has it.
    members: Vec<(Address, Checked)>,
}

/// What a lesson has shown so far.
#[derive(Debug)]
pub(crate) struct Usage {
    lesson: Arc<CourseLesson>,
    steps: Vec<Seen>,
    labels: BTreeSet<String>,
    /// What the texts may not mean as it is shown.
    doubtful: Vec<Problem>,
    pointing_choices: Vec<Problem>,
}

impl Member {
    /// Returns whether 0.4.0 had this member. Its `check` let one pass that showed nothing.
    const fn is_old(&self) -> bool {
        use Member as M;
        !(matches!(self, M::Services(..) | M::OneRequest(_) | M::Mark(..) | M::Heartbeats { .. })
            || matches!(
                self,
                M::MapOf(_) | M::History | M::Cascade | M::Models(_) | M::Tolerance { .. }
            ))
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

fn check_owner(member: &Member, part: &Part) -> Checked {
    use Part as P;
    let is_of_group = matches!(
        part,
        P::Applied
            | P::Ids
            | P::Leader
            | P::Elections
            | P::Served
            | P::Failed
            | P::Slow
            | P::Slowest
            | P::Alarms
            | P::Count(..)
    );
    let (fits, owner, expected) = match member {
        Member::Client(id, _)
            if matches!(id.parse(), Ok(Address::Monitor(_))) && *part != P::Result =>
        {
            (*part == P::Health, "a monitor", "`Health`")
        }
        Member::Services(..) => {
            let fits = matches!(part, P::Served | P::Failed | P::Queue | P::Health);
            (fits, "a service", "`Served` or `Failed` for clients, or `Queue` or `Health`")
        }
        Member::Client(..) => (*part == P::Result, "a client", "`Result`"),
        Member::Store(_) | Member::Clients(_) => {
            (is_of_group || matches!(part, P::Memory | P::Queue), "a group", GROUP_PARTS)
        }
        _ => (!is_of_group && *part != P::Result, "a node", NODE_PARTS),
    };
    require(fits, &[], format!("{owner} has no part `{part:?}`"), expected)
}

/// Checks what the place of a member in its cast decides.
fn check_place(cast: &[Member], index: usize) -> Checked {
    let (before, member, after) = (&cast[..index], &cast[index], &cast[index + 1..]);
    let is_empty = match member {
        Member::Nodes(names, _)
        | Member::Services(names, _)
        | Member::Messages(names)
        | Member::MapOf(names) => names.is_empty(),
        Member::Models(models) => models.is_empty(),
        Member::Tolerance { of, .. } => of.is_empty(),
        Member::Chart { of, .. } => of.is_empty(),
        Member::Dashboard { shows, .. } => shows.is_empty(),
        _ => false,
    };
    require(!is_empty, &[], "this list is empty, so nothing is drawn", "at least one item")?;
    let is_single = matches!(
        member,
        Member::Chart { .. }
            | Member::Chain { .. }
            | Member::Dashboard { .. }
            | Member::MapOf(_)
            | Member::OneRequest(_)
    );
    let is_alike = |it: &Member| std::mem::discriminant(it) == std::mem::discriminant(member);
    require(
        !is_single || !before.iter().any(is_alike),
        &[],
        "the cast already has one of these, and only one is drawn",
        "a step for each",
    )?;
    let is_alone =
        cast.len() == 1 || !matches!(member, Member::Heartbeats { .. } | Member::Cascade);
    require(is_alone, &[], "this takes the whole picture", "no other member in this cast")?;
    let has = |is_meant: fn(&Member) -> bool| cast.iter().any(is_meant);
    let (is_based, expected) = match member {
        Member::History => (has(|it| it.map_labels().is_some()), "`Map` or `MapOf` in the cast"),
        Member::OneRequest(_) => {
            (has(|it| matches!(it, Member::Services(..))), "`Services` in the cast")
        }
        _ => (true, ""),
    };
    require(is_based, &[], "this is not drawn by itself", expected)?;
    let has_place = |side: &[Member]| side.iter().any(|it| matches!(it, Member::Place(..)));
    let is_loose = matches!(member, Member::Link(..)) && !(has_place(before) && has_place(after));
    require(!is_loose, &[], "this link connects nothing", "a `Place` before it and one after it")
}

/// Checks that the claims of a step's chain and marks are about something in a picture.
fn check_conditions(step: &Step, picture: &Picture) -> Vec<(String, Checked)> {
    let check = |claims: Vec<Claim>| {
        claims.iter().find_map(|it| meaningless(it, picture)).map_or(Ok(()), Err)
    };
    let mut all = Vec::new();
    for (_, text) in &step.chain {
        let claims = Claim::all(text).into_iter().filter(Claim::has_test);
        all.push((text.clone(), check(claims.collect())));
    }
    for member in &step.cast {
        let Member::Mark(_, text) = member else { continue };
        for node in picture.scenes[0].actors.iter().filter(|it| it.node().is_some()) {
            let claims = Claim::all(text).into_iter().filter(|it| message_words(it).is_none());
            let claims = claims.flat_map(|it| Claim::all(&format!("{}.{it}", node.id)));
            all.push((text.clone(), check(claims.collect())));
        }
    }
    all
}

impl Seen {
    fn join(mut self, other: &Seen) -> Seen {
        self.actors.extend(other.actors.iter().cloned());
        self.parts.extend(other.parts.iter().cloned());
        self.headings.extend(other.headings.iter().cloned());
        self.properties.extend(&other.properties);
        self.members.extend(other.members.iter().cloned());
        self.conditions.extend(other.conditions.iter().cloned());
        self.has_timeline |= other.has_timeline;
        Seen { has_curve: self.has_curve || other.has_curve, ..self }
    }

    fn check_seats(&self, step: &Step) -> Checked {
        let mut seated = BTreeSet::new();
        for name in step.seats.iter().flat_map(|it| it.split_whitespace()).filter(|it| *it != ".") {
            if !self.actors.contains(name) {
                let known = self.actors.iter().map(String::as_str);
                return Err(unknown_name_error(&[], name, "in the step's cast, or `.`", known));
            }
            require(seated.insert(name), &[], format!("`{name}` has two seats"), "one")?;
        }
        match self.actors.iter().find(|it| !step.seats.is_empty() && !seated.contains(&***it)) {
            Some(name) => Err(Problem::at(&[], format!("`{name}` has no seat"), "a seat for each")),
            None => Ok(()),
        }
    }

    fn check_property(&self, name: &str) -> Checked {
        let known = self.properties.iter().copied();
        let wrong = || unknown_name_error(&[], name, "a property that this run checks", known);
        self.properties.contains(name).then_some(()).ok_or_else(wrong)
    }

    fn check_conditions(&self, conditions: &str) -> Checked {
        let results = self.conditions.iter().filter(|it| it.0 == conditions);
        results.map(|it| it.1.clone()).reduce(Result::or).unwrap_or(Ok(()))
    }

    fn check(&self, member: &Member) -> Checked {
        for who in member.addresses() {
            let results = self.members.iter().filter(|it| it.0 == who).map(|it| it.1.clone());
            results.reduce(Result::or).unwrap_or(Ok(()))?;
        }
        for part in member.parts() {
            check_owner(member, part)?;
            match part {
                Part::Column(heading) if !self.headings.contains(heading) => {
                    let known = self.headings.iter().map(String::as_str);
                    let what = "a column of this protocol's table";
                    return Err(unknown_name_error(&[], heading, what, known));
                }
                Part::Count(_, property) => self.check_property(property)?,
                _ => {}
            }
        }
        match member {
            Member::Chain { error, failure } => {
                self.check_property(error).and(self.check_property(failure))
            }
            Member::Heartbeats { of, .. } => {
                let message = format!("no failure detector of this run watches {of}");
                require(self.has_timeline, &[], message, "the protocol `PhiAccrual`")
            }
            Member::Mark(_, conditions) => self.check_conditions(conditions),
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
    pub fn new(lesson: Arc<CourseLesson>) -> Usage {
        Usage {
            steps: vec![Seen::default(); lesson.steps.len()],
            lesson,
            labels: BTreeSet::new(),
            doubtful: Vec::new(),
            pointing_choices: Vec::new(),
        }
    }

    /// Plays a whole lesson.
    pub fn of(lesson: Arc<CourseLesson>) -> Usage {
        let mut usage = Usage::new(lesson.clone());
        Player::visit_all(lesson, &mut |open, outcomes| usage.observe(open, outcomes));
        usage
    }

    /// Takes in a beat and the outcomes of its choices.
    pub fn observe(&mut self, open: &Player, outcomes: &[Player]) {
        let replies = outcomes.iter().filter_map(|it| Some((it.reply()?.0, it)));
        for (text, player) in replies.chain([(open.text(), open)]) {
            let place = path(open.turn().place, &[]);
            let found = doubtful(&text, player.turn().picture());
            self.doubtful.extend(found.into_iter().map(|it| it.under(&place)));
        }
        for (index, (choice, _)) in open.beat().choices().into_iter().enumerate() {
            let here = path(open.turn().place, &open.beat().choice_path(index));
            self.pointing_choices.extend(misplaced_pointer(choice, open.turn().picture(), &here));
        }
        let (seen, cast) = (&mut self.steps[open.turn().place.step], &open.step().cast);
        for turn in [open].into_iter().chain(outcomes).map(Player::turn) {
            for scene in turn.frames.iter().flat_map(|it| &it.scenes) {
                seen.actors.extend(scene.actors.iter().map(|it| it.id.clone()));
                seen.parts
                    .extend(scene.actors.iter().flat_map(|it| &it.lines).map(|it| it.id.clone()));
                seen.has_curve |= scene.curve.is_some();
                seen.has_timeline |= scene.timeline.is_some();
            }
            seen.conditions.extend(check_conditions(open.step(), turn.picture()));
            for run in turn.runs() {
                let scenario = run.session.scenario();
                let members = cast.iter().flat_map(Member::addresses);
                seen.members.extend(members.map(|it| (it, check_member(scenario, it))));
                seen.properties.extend(judged(scenario));
                seen.headings.extend(run.recorder.headings(&run.session));
                self.labels.extend(run.recorder.messages.labels.iter().cloned());
            }
        }
    }

    /// Lists the first of each series of steps that `share` something, with all that they showed. A
    /// slide inherits the cast and the names of the one before it.
    fn series(&self, share: fn(&Step, &Step) -> bool) -> Vec<(usize, &Step, Seen)> {
        let (mut first, mut all) = (0, Vec::new());
        for steps in self.lesson.steps.chunk_by(share) {
            let seen = self.steps[first..][..steps.len()].iter().fold(Seen::default(), Seen::join);
            all.push((first, &steps[0], seen));
            first += steps.len();
        }
        all
    }

    /// Lists the members that show nothing, among those that 0.4.0 had or among the others.
    fn idle_members(&self, are_old: bool) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (first, step, seen) in self.series(|a, b| a.cast == b.cast) {
            for (index, member) in step.cast.iter().enumerate() {
                let wrong = check_place(&step.cast, index).and_then(|()| seen.check(member)).err();
                let path = [Field("steps"), Item(first), Field("cast"), Item(index)];
                problems
                    .extend(wrong.filter(|_| member.is_old() == are_old).map(|it| it.under(&path)));
            }
        }
        problems
    }

    /// Lists the names that refer to nothing in the cast or in the run.
    pub fn errors(&self) -> Vec<Problem> {
        let mut problems = self.idle_members(false);
        for (first, step, seen) in self.series(|a, b| a.chain == b.chain) {
            for (index, (_, conditions)) in step.chain.iter().enumerate() {
                let path = [Field("steps"), Item(first), Field("chain"), Item(index)];
                let names = Claim::all(conditions).into_iter().filter(|it| !it.has_test());
                let mut names = names.filter(|it| !self.lesson.faults.contains_key(&it.target));
                let checked = names.try_for_each(|it| seen.check_property(&it.target));
                let wrong = checked.and(seen.check_conditions(conditions)).err();
                problems.extend(wrong.map(|it| it.under(&path)));
            }
        }
        for (index, (step, seen)) in self.lesson.steps.iter().zip(&self.steps).enumerate() {
            let path = [Field("steps"), Item(index), Field("seats")];
            problems.extend(seen.check_seats(step).err().map(|it| it.under(&path)));
        }
        problems
    }

    fn unused_names(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (first, step, mut seen) in self.series(|a, b| a.names == b.names) {
            let steps = self.lesson.steps[first..].iter().take_while(|it| it.names == step.names);
            for member in steps.flat_map(|it| &it.cast) {
                match member {
                    Member::Chain { error, failure } => {
                        seen.actors.extend([error.clone(), failure.clone()]);
                    }
                    Member::Tolerance { against, .. } => {
                        seen.actors.extend(against.iter().cloned());
                    }
                    _ => {}
                }
            }
            for key in step.names.keys().filter(|it| !seen.actors.contains(*it) && *it != WALL) {
                let path = [Field("steps"), Item(first), Field("names")];
                let known = seen.actors.iter().map(String::as_str);
                problems.push(unknown_name_error(&path, key, "in the step's cast", known));
            }
        }
        problems
    }

    /// Lists what is left out, unused or shown as plain text. None of it claims anything false.
    pub fn warnings(&self) -> Vec<Problem> {
        let mut problems =
            [self.doubtful.clone(), self.idle_members(true), self.unused_names()].concat();
        for (first, step, seen) in self.series(|a, b| a.cast == b.cast) {
            for (index, member) in step.cast.iter().enumerate() {
                let path = [Field("steps"), Item(first), Field("cast"), Item(index)];
                problems.extend(member.parts().iter().filter(|it| seen.lacks(it)).map(|part| {
                    let message = format!("this protocol has no `{part:?}`, so it is left out");
                    Problem::at(&path, message, "a part that the protocol has")
                }));
                if let Member::Messages(words) = member {
                    problems.extend(self.unknown_words(words, &path));
                }
            }
        }
        let mut injected = BTreeSet::new();
        for it in self.moves() {
            match it {
                Move::Inject(name, _) => _ = injected.insert(name),
                Move::Show(words) => problems.extend(self.unknown_words(&words, &[Field("steps")])),
                _ => {}
            }
        }
        problems.extend(self.lesson.faults.keys().filter(|it| !injected.contains(*it)).map(
            |name| {
                let message = format!("no move injects the fault `{name}`");
                Problem::at(&[Field("faults")], message, format!("`inject {name}`"))
            },
        ));
        problems
    }

    /// Lists the pointers in a lesson's plain texts. In a talk, the answers of a poll can point.
    pub fn misplaced_pointers(&self) -> Vec<Problem> {
        let CourseLesson { goal, question, puzzle, takeaway, .. } = &*self.lesson;
        let texts = [Some(goal), question.as_ref(), puzzle.as_ref(), takeaway.as_ref()];
        let plain = ["goal", "question", "puzzle", "takeaway"].into_iter().zip(texts);
        let found = plain.filter_map(|(field, text)| {
            misplaced_pointer(text?, &Picture::default(), &[Field(field)])
        });
        found.chain(self.pointing_choices.iter().cloned()).collect()
    }

    /// Lists the words for choosing messages that choose none.
    fn unknown_words(&self, words: &[String], path: &[PathStep]) -> Vec<Problem> {
        let unknown = words
            .iter()
            .filter(|word| !self.labels.iter().any(|it| it.contains(split_ends(word).0)));
        let what = "in the label of any message or event of these runs";
        let known = || self.labels.iter().map(String::as_str);
        unknown.map(|word| unknown_name_error(path, word, what, known())).collect()
    }

    fn moves(&self) -> impl Iterator<Item = Move> {
        let played = self.lesson.beats().flat_map(|(_, beat)| match beat {
            Beat::Say { play, .. } | Beat::Ask { play, .. } => vec![play],
            Beat::Try { actions, .. } => actions.iter().map(|it| &it.play).collect(),
        });
        let lines = self.lesson.steps.iter().flat_map(|it| &it.setup).chain(played).flatten();
        lines.filter_map(|line| Some(Move::read(line, &self.lesson).ok()?.1))
    }
}

/// Finds a pointer in a text that is shown as it is written.
fn misplaced_pointer(text: &str, picture: &Picture, path: &[PathStep]) -> Option<Problem> {
    let mut claims = Phrase::of(text, picture).pointers.into_iter().flatten();
    let message = format!(
        "this text cannot point at `{}`",
        claims.find(|it| is_target(&it.target, picture))?
    );
    Some(Problem::at(path, message, "plain words; only a beat's `text` and its replies can point"))
}
