//! The text of a debrief, as plain strings that the screen and the command line lay out.

use super::{action, clues, diagnosis, list, truth};
use crate::lab::Names;
use crate::lab::assessment::Assessment;
use crate::oncall::case::fault::{Home, Kind, MONITOR};
use crate::oncall::case::number::CaseNumber;
use crate::oncall::debrief::{Debrief, Mark};
use crate::oncall::mitigation::{Action, INCIDENT_LENGTH};
use crate::oncall::scoring::{LOOK_AHEAD, NOISE, Outcome};
use crate::oncall::{Class, System};
use crate::oracles::display_names::FailureClass;
use crate::oracles::finding::format_exact;
use crate::tui::widgets::assessment_text;
use crate::tui::widgets::styled_row::{capitalised, count};

/// The bad requests that background packet loss can cause in one case.
const BACKGROUND_MAX: u32 = 7;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Right,
    Close,
    Wrong,
}

#[derive(Clone, Debug)]
pub(crate) struct Report {
    pub number: CaseNumber,
    pub verdict: Verdict,
    /// What it was, followed by how the learner did.
    pub summary: Vec<String>,
    pub faults: Vec<String>,
    pub errors: Vec<String>,
    pub failures: Vec<String>,
    /// The evidence for each fault.
    pub evidence: Vec<Vec<Evidence>>,
    pub decoys: Option<String>,
    pub lookalikes: Vec<String>,
    /// One line for each of the debrief's outcomes.
    pub actions: Vec<ActionLine>,
    /// How to read the actions' results.
    pub notes: Vec<String>,
    pub lesson: &'static str,
}

#[derive(Clone, Debug)]
pub(crate) struct Evidence {
    pub observation: String,
    pub conclusion: String,
    pub is_decisive: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct ActionLine {
    pub label: String,
    pub during: u32,
    pub later: u32,
    /// Whether it matches the best score.
    pub is_good: bool,
    pub is_own: bool,
    pub tag: &'static str,
}

impl ActionLine {
    pub fn result(&self) -> String {
        format!("{} + {} later", self.during, self.later)
    }
}

impl Report {
    pub fn of(debrief: &Debrief) -> Report {
        let (case, system) = (&debrief.case, debrief.case.story.system);
        let faults = &case.story.faults;
        let names: Vec<String> = faults.iter().map(|fault| truth::name(system, fault)).collect();
        let was = names.join(", together with ");
        let mut summary = vec![format!("It was {was}.")];
        summary.extend(diagnoses(debrief).chain(action_verdict(debrief)));
        let mut lookalikes = Vec::new();
        for (index, pair) in faults.iter().zip(&case.answers).enumerate() {
            let own = debrief.sequels.iter().filter(|(of, ..)| *of == index);
            let sequels: Vec<_> = own.map(|(_, kind, sequel)| (*kind, *sequel)).collect();
            lookalikes.extend(truth::lookalikes(system, pair, &sequels));
        }
        let missed = debrief.marks.iter().position(|(_, mark)| *mark != Mark::Right);
        let fault = |fault: &_| {
            let story = truth::story(system, fault);
            format!("{}: {story}.", capitalised(fault.kind.class().title()))
        };
        Report {
            number: case.number,
            verdict: match debrief.marks.iter().map(|(_, mark)| *mark).max() {
                _ if debrief.is_right() => Verdict::Right,
                Some(Mark::Wrong) => Verdict::Wrong,
                _ => Verdict::Close,
            },
            summary,
            faults: faults.iter().map(fault).collect(),
            errors: errors(debrief),
            failures: vec![failure(debrief)],
            evidence: evidence(debrief),
            decoys: decoys(debrief),
            lookalikes,
            actions: debrief.outcomes.iter().map(|it| action_line(debrief, it)).collect(),
            notes: notes(debrief),
            lesson: case.answers[missed.unwrap_or(0)].class.lesson(),
        }
    }
}

/// Comments on each diagnosis, unless it is exactly right.
fn diagnoses(debrief: &Debrief) -> impl Iterator<Item = String> {
    let system = debrief.case.story.system;
    debrief.marks.iter().zip(&debrief.case.answers).filter_map(move |((given, mark), answer)| {
        let comment = match mark {
            Mark::Right if given.class == answer.class && debrief.is_right() => return None,
            Mark::Right if given.class == answer.class => ", which is right",
            Mark::Right => ", which fits the evidence just as well",
            Mark::MissedCause => ", which misses the common cause",
            Mark::TooBroad => ", which is too broad: old values need no lie, and no BFT",
            Mark::WrongNode => ": a right class, but the wrong node",
            Mark::Wrong => ", which is wrong",
        };
        Some(format!("You said {}{comment}.", diagnosis(system, *given)))
    })
}

fn label(system: System, outcome: &Outcome) -> String {
    let actions: Vec<String> = outcome.actions().into_iter().map(|it| action(system, it)).collect();
    if actions.is_empty() { "wait".to_owned() } else { actions.join(", ") }
}

fn action_verdict(debrief: &Debrief) -> Option<String> {
    let (system, best) = (debrief.case.story.system, debrief.best()?);
    let bad = |outcome: &Outcome| count(outcome.total() as usize, "bad request");
    let (name, cost) = (label(system, best), bad(best));
    let Some(own) = debrief.own() else {
        return Some(format!("The best action: {name} ({cost})."));
    };
    let wait = debrief.outcomes.iter().find(|outcome| outcome.plan.is_empty())?;
    Some(if own == best && own == wait {
        "Doing nothing was right: no other action did clearly better.".to_owned()
    } else if own == best {
        format!("Your action was the best: {cost}, against {} for waiting.", wait.total())
    } else if own.matches(best) && restarts_silent_node(debrief, own) {
        "The restart was worth a try: it would have revived a stuck process, at little cost."
            .to_owned()
    } else if own.matches(best) && own.cures < best.cures {
        format!("Your choice cost {}, but left a fault in place. Better: {name}.", bad(own))
    } else if own.matches(best) {
        format!("Your action cost {}. A simpler one did about as well: {name}.", bad(own))
    } else if own.actions().into_iter().rev().eq(best.actions()) && own.actions() != best.actions()
    {
        format!("Your actions cost {}. The other order is better ({}).", bad(own), best.total())
    } else {
        let when = if own.later > own.during { ", mostly in later failures" } else { "" };
        format!(
            "Your choice cost {}{when}. In hindsight, better: {name} ({}).",
            bad(own),
            best.total()
        )
    })
}

/// Returns whether a plan is the best one plus restarts of silent nodes, which might have hung.
fn restarts_silent_node(debrief: &Debrief, own: &Outcome) -> bool {
    let silent = debrief.case.answers.iter().filter(|it| it.accepted().contains(&Class::CrashStop));
    let tries: Vec<Action> = silent.map(|it| Action::Restart(it.nodes[0])).collect();
    let (done, best) = (own.actions(), debrief.best().map(Outcome::actions).unwrap_or_default());
    best.iter().all(|it| done.contains(it))
        && done.iter().all(|it| best.contains(it) || tries.contains(it))
}

/// Describes the errors as the lab does for the same run.
fn errors(debrief: &Debrief) -> Vec<String> {
    let (run, names) = (Assessment::of(&debrief.session), Names::of(debrief.session.scenario()));
    let errors = run.current.errors.iter().take(debrief.case.answers.len());
    let describe = |error| {
        let text = assessment_text::error(&run, error);
        let detail = text.details.first().map(|detail| format!(" ({detail})"));
        names
            .tell(&format!("{}{}.", capitalised(&text.title), detail.unwrap_or_default()))
            .replace(&MONITOR.to_string(), "the monitor")
    };
    let errors: Vec<String> = errors.map(describe).collect();
    if errors.is_empty() { vec!["None.".to_owned()] } else { errors }
}

fn failure(debrief: &Debrief) -> String {
    let traffic = debrief.telemetry.traffic_since(debrief.case.story.onset);
    let all = count(traffic.ended() as usize, "request");
    if traffic.bad() <= BACKGROUND_MAX {
        let none = if traffic.bad() == 0 { "None" } else { "Next to none" };
        return format!("{none}: {} of {all} met the SLO.", traffic.ok);
    }
    let kinds = [
        (traffic.slow, "slow", FailureClass::Timing),
        (traffic.failed, "failed", FailureClass::Omission),
        (traffic.wrong, "wrong", FailureClass::Value),
    ];
    let class = kinds.iter().max_by_key(|(count, ..)| *count).map_or("", |(.., it)| it.title());
    let counts = kinds.iter().filter(|(count, ..)| *count > 0);
    let counts = list(counts.map(|(count, what, _)| format!("{count} {what}")), "and");
    format!("{}: {counts}, of {all} up to the decision.", capitalised(class))
}

fn evidence(debrief: &Debrief) -> Vec<Vec<Evidence>> {
    let system = debrief.case.story.system;
    let line = |clue, conclusion, is_decisive| Evidence {
        observation: clues::clue(system, clue),
        conclusion,
        is_decisive,
    };
    let titles = |classes: &[Class]| list(classes.iter().map(|class| class.title()), "or");
    let mut all = Vec::new();
    for answer in &debrief.case.answers {
        let exclusions = answer.exclusions.iter();
        let lines =
            exclusions.map(|it| line(&it.clue, format!("not {}", titles(&it.classes)), false));
        let decisive =
            line(&answer.finding.clue, format!("► {}", titles(&answer.accepted())), true);
        all.push(lines.chain([decisive]).collect());
    }
    all
}

fn decoys(debrief: &Debrief) -> Option<String> {
    let story = &debrief.case.story;
    let is_innocent = story.faults.iter().all(|fault| fault.home != Home::Release);
    let decoys = [
        story.deploy.as_ref().filter(|_| is_innocent).map(|_| "the deploy".to_owned()),
        story
            .restart
            .map(|(_, node)| format!("the earlier restart of {}", story.system.name(node))),
        story.spike.map(|_| "the earlier traffic spike".to_owned()),
    ];
    let decoys = list(decoys.into_iter().flatten(), "and");
    let faults = if story.faults.len() == 1 { "fault" } else { "faults" };
    (!decoys.is_empty())
        .then(|| format!("Unrelated: {decoys}. A rerun without the {faults} raises no alert."))
}

fn action_line(debrief: &Debrief, outcome: &Outcome) -> ActionLine {
    let (best, is_own) = (debrief.best(), debrief.own() == Some(outcome));
    ActionLine {
        label: label(debrief.case.story.system, outcome),
        during: outcome.during,
        later: outcome.later,
        is_good: best.is_some_and(|best| outcome.matches(best)),
        is_own,
        tag: match (is_own, best == Some(outcome)) {
            (true, true) => "yours, best",
            (true, false) => "yours",
            (false, true) => "best",
            (false, false) => "",
        },
    }
}

fn notes(debrief: &Debrief) -> Vec<String> {
    let (story, seen) = (&debrief.case.story, &debrief.telemetry);
    let cures: Vec<String> = story.faults.iter().map(|fault| truth::cure(story, fault)).collect();
    let seconds = ((story.onset + INCIDENT_LENGTH).since(seen.now).0 + 500_000) / 1_000_000;
    let is_out = matches!(story.faults[0].kind, Kind::MachineDied | Kind::FullDisk);
    let tests = match story.system {
        System::Store if is_out => "a node reboots, and a zone loses power".to_owned(),
        System::Store => {
            let leader = story.system.name(story.leader);
            format!(
                "{leader} is made leader if it is running, a node reboots, and a zone loses power"
            )
        }
        System::Services => "a zone loses power".to_owned(),
    };
    let method = format!(
        "The first number covers the remaining {seconds} s of the incident. \"Later\" is a test of \
         {} for uncured faults and lost redundancy: {tests}. Totals within {NOISE} requests or an \
         eighth count as equal, and then a cure or the simpler action wins.",
        format_exact(LOOK_AHEAD),
    );
    vec![cures.join(" "), method]
}
