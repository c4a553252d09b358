//! The text of a debrief, as plain strings that the screen and the command line lay out.

use super::advice::{self, Advice, Open};
use super::marks::{self, Verdict};
use super::{action, bystanders, clues, response, truth};
use crate::english;
use crate::lab::Names;
use crate::lab::assessment::{Assessment, Error, properties};
use crate::oncall::case::Answer;
use crate::oncall::case::fault::{Fault, Home, MONITOR};
use crate::oncall::case::number::CaseNumber;
use crate::oncall::damage::Damage;
use crate::oncall::debrief::Debrief;
use crate::oncall::evidence::Clue;
use crate::oncall::marks::Mark;
use crate::oncall::mitigation::{Action, Leftover, includes};
use crate::oncall::response::Flaw;
use crate::oncall::scoring::{INCIDENT_LENGTH, LOOK_AHEAD, NOISE};
use crate::oncall::{Class, System};
use crate::oracles::errors::{diverged_log, gray_failure};
use crate::oracles::finding::{Subject, format_exact};
use crate::sim::Instant;
use crate::sim::collections::Sort;
use crate::tui::widgets::assessment_text;

/// The bad requests that background packet loss can cause in one case.
const BACKGROUND_MAX: u32 = 7;
/// The longest list of actions that names a row of the table.
const LABEL_MAX: usize = 30;

#[derive(Clone, Debug)]
pub(crate) struct Report {
    pub number: CaseNumber,
    /// The two marks, if anybody played.
    pub diagnosis: Option<Verdict>,
    pub response: Option<Verdict>,
    /// For each fault, its name and the evidence that decided it.
    pub findings: Vec<String>,
    /// The names alone.
    pub names: String,
    /// Why a healthy instance looked faulty, in a long and a short form.
    pub bystander: Option<[String; 2]>,
    pub recommendation: Vec<Advice>,
    pub open: Open,
    pub faults: Vec<String>,
    pub errors: Vec<String>,
    pub failures: Vec<String>,
    /// The evidence for each fault.
    pub evidence: Vec<Vec<Evidence>>,
    pub decoys: Option<String>,
    pub lookalikes: Vec<String>,
    /// One line for each of the debrief's outcomes, with the best first.
    pub actions: Vec<ActionLine>,
    /// What the numbers of those lines count, in a long and a short form.
    pub measure: [String; 2],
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
    /// The index of the outcome. Waiting is 0.
    pub index: usize,
    pub label: String,
    pub during: u32,
    pub later: u32,
    /// Whether the plan leaves anything broken.
    pub ending: String,
    pub is_complete: bool,
    /// Whether the service works afterwards, with every possible fault.
    #[cfg_attr(not(feature = "terminal"), expect(dead_code, reason = "only JSON has it"))]
    pub restores: bool,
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
        let (case, system) = (&debrief.case, debrief.case.situation.system);
        let pairs = || case.situation.faults.iter().zip(&case.answers);
        let missed = debrief.marks.iter().position(|it| it.mark != Mark::Right);
        let fault = |fault: &Fault| {
            format!(
                "{}: {}.",
                english::capitalised(fault.kind.class().title()),
                truth::situation(system, fault)
            )
        };
        let (all, begun) = (&debrief.comparison, since_page(debrief, case.solved_at()));
        let mut order: Vec<usize> = (0..all.outcomes.len()).collect();
        order.order_by_key(|it| {
            (*it != all.best, all.outcomes[*it].leftovers(), all.outcomes[*it].during)
        });
        let mean = match all.outcomes[0].left.len() {
            1 => String::new(),
            count => format!(", mean of {count} faults"),
        };
        let bystanders = debrief.bystanders();
        Report {
            number: case.number,
            diagnosis: marks::of_diagnosis(debrief),
            response: response::verdict(debrief),
            names: english::capitalised(&english::list(
                case.situation.faults.iter().map(|it| truth::name(system, it)),
                "and",
            )) + ".",
            bystander: bystanders::of_faults(system, &bystanders.of_faults),
            recommendation: advice::recommendation(debrief),
            open: advice::open(debrief),
            findings: pairs().map(|(fault, answer)| finding(system, fault, answer)).collect(),
            faults: case.situation.faults.iter().map(fault).collect(),
            errors: errors(debrief),
            failures: vec![failure(debrief)],
            evidence: evidence(debrief),
            decoys: decoys(debrief)
                .into_iter()
                .chain(bystanders::of_packet_loss(system, &bystanders))
                .reduce(|all, it| all + " " + &it),
            lookalikes: pairs()
                .filter_map(|(fault, it)| truth::lookalikes(system, fault, it))
                .collect(),
            actions: order.into_iter().map(|it| action_line(debrief, it)).collect(),
            measure: [
                format!(
                    "if begun {begun} s after the page: bad requests in the incident + in a later zone outage{mean}"
                ),
                format!("from +{begun} s: bad requests now + in a later zone outage{mean}"),
            ],
            notes: notes(debrief),
            lesson: case.answers[missed.unwrap_or(0)].class.lesson(),
        }
    }

    /// Returns the recommended steps as one sentence.
    pub fn steps(&self) -> String {
        let steps: Vec<&str> = self.recommendation.iter().map(|it| it.action.as_str()).collect();
        english::sentence(&steps.join("; "))
    }

    pub fn follow_up(&self) -> Vec<String> {
        [&self.open.broken[..], &self.open.unknown].concat()
    }

    /// Returns the marks and the findings as one paragraph.
    pub fn summary(&self) -> String {
        let marks = [("Diagnosis", &self.diagnosis), ("Response", &self.response)].into_iter();
        let marks = marks.filter_map(|(name, it)| {
            it.as_ref()
                .map(|it| format!("{name}: {}. {}", it.word.to_lowercase(), it.reasons.join(" ")))
        });
        marks
            .chain(self.findings.clone())
            .chain(self.bystander.clone().map(|[long, _]| long))
            .collect::<Vec<_>>()
            .join(" ")
    }
}

/// Names a fault, with the evidence that decided it.
pub(crate) fn finding(system: System, fault: &Fault, answer: &Answer) -> String {
    let name = english::capitalised(&truth::name(system, fault));
    let clue = clues::clue(system, &answer.finding.clue);
    if answer.twins.is_empty() || fault.nodes.len() > 1 {
        return format!("{name}: {clue}.");
    }
    format!("{name}, {}. All that showed at first: {clue}.", truth::short_name(fault.kind))
}

fn since_page(debrief: &Debrief, at: Instant) -> u64 {
    at.since(debrief.telemetry.paged_at).0 / 1_000_000
}

/// Describes the errors as the lab does for the same run. The lab also reports brief states, and
/// those are left out if the evidence shows the opposite.
fn errors(debrief: &Debrief) -> Vec<String> {
    let (run, names) = (Assessment::of(&debrief.session), Names::of(debrief.session.scenario()));
    let answers = &debrief.case.answers;
    let agree =
        answers.iter().flat_map(|it| &it.exclusions).any(|it| it.clue == Clue::ReplicasAgree);
    // The callers of a gray node fail their own callers, and the lab calls them gray too.
    let gray =
        answers.iter().filter(|it| it.accepted().contains(&Class::Gray)).flat_map(|it| &it.nodes);
    let gray: Vec<Subject> = gray.map(|node| Subject::Node(node.address())).collect();
    let is_shown = |error: &&Error<'_>| {
        error.finding().is_none_or(|it| {
            !(agree && properties::is(it, &[&diverged_log::KIND]))
                && (gray.contains(&it.subject) || !properties::is(it, &[&gray_failure::KIND]))
        })
    };
    // A node in a crash loop is up now and then, and each time the lab calls its errors over.
    let situation = &debrief.case.situation;
    let is_lasting = |error: &Error<'_>| {
        let mut down = situation
            .faults
            .iter()
            .filter(|it| it.disables(situation.system))
            .flat_map(|it| &it.nodes);
        match error.finding() {
            Some(finding) => down.any(|node| finding.subject == Subject::Node(node.address())),
            None => down.next().is_some(),
        }
    };
    let describe = |error: &Error<'_>| {
        let text = assessment_text::error(&run, error);
        let detail = text.details.first().filter(|_| !(error.is_over && is_lasting(error)));
        let detail = detail.map(|detail| format!(" ({detail})"));
        names
            .tell(&format!("{}{}.", english::capitalised(&text.title), detail.unwrap_or_default()))
            .replace(&MONITOR.to_string(), "the monitor")
    };
    let errors: Vec<String> =
        run.current.errors.iter().filter(is_shown).take(answers.len()).map(describe).collect();
    if errors.is_empty() { vec!["None that the lab can name.".to_owned()] } else { errors }
}

/// Says what clients saw. It names no class, because the classes describe nodes.
fn failure(debrief: &Debrief) -> String {
    let traffic = debrief.telemetry.traffic_since(debrief.case.situation.onset);
    let all = english::count(traffic.ended(), "request");
    if traffic.bad() <= BACKGROUND_MAX {
        let none = if traffic.bad() == 0 { "None" } else { "Next to none" };
        return format!("{none}: {} of {all} met the SLO.", traffic.ok);
    }
    let kinds = [(traffic.slow, "slow"), (traffic.failed, "failed"), (traffic.wrong, "wrong")];
    let counts = kinds.iter().filter(|(count, _)| *count > 0);
    let counts = english::list(counts.map(|(count, what)| format!("{count} {what}")), "and");
    format!("Clients saw {counts}, of {all} up to the decision.")
}

fn evidence(debrief: &Debrief) -> Vec<Vec<Evidence>> {
    let system = debrief.case.situation.system;
    let line = |clue, conclusion, is_decisive| Evidence {
        observation: clues::clue(system, clue),
        conclusion,
        is_decisive,
    };
    let titles = |classes: &[Class]| english::list(classes.iter().map(|class| class.title()), "or");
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
    let situation = &debrief.case.situation;
    let is_innocent = situation.faults.iter().all(|fault| fault.home != Home::Release);
    let decoys = [
        situation.deploy.as_ref().filter(|_| is_innocent).map(|_| "the deploy".to_owned()),
        situation
            .restart
            .map(|(_, node)| format!("the earlier restart of {}", situation.system.name(node))),
        situation.spike.map(|_| "the earlier traffic spike".to_owned()),
    ];
    let decoys = english::list(decoys.into_iter().flatten(), "and");
    let faults = english::noun(situation.faults.len(), "fault");
    (!decoys.is_empty())
        .then(|| format!("Unrelated: {decoys}. A rerun without the {faults} raises no alert."))
}

fn action_line(debrief: &Debrief, index: usize) -> ActionLine {
    let (all, outcome) = (&debrief.comparison, &debrief.comparison.outcomes[index]);
    let is_own = all.own == Some(index);
    let ending = shortfall(debrief, index);
    ActionLine {
        index,
        label: match outcome.plan.first() {
            None => "wait".to_owned(),
            Some((at, _)) if debrief.is_custom(index) => {
                format!("your steps, from +{} s", since_page(debrief, *at))
            }
            Some(_) => label(debrief, index),
        },
        during: outcome.during,
        later: outcome.later,
        is_complete: ending.is_none(),
        ending: ending.unwrap_or_else(|| "healthy".to_owned()),
        restores: outcome.restores() == outcome.left.len(),
        is_own,
        tag: match (is_own, all.best == index) {
            (true, true) => "yours, best",
            (true, false) => "yours",
            (false, true) => "best",
            (false, false) => "",
        },
    }
}

fn label(debrief: &Debrief, index: usize) -> String {
    let (system, all) = (debrief.case.situation.system, &debrief.comparison);
    let actions: Vec<String> =
        all.outcomes[index].actions().into_iter().map(|it| action(system, it)).collect();
    match actions.join(", ") {
        label if label.len() > LABEL_MAX && index == all.best => "the recommended steps".to_owned(),
        label => label,
    }
}

/// Says what is wrong after a plan, if anything is.
fn shortfall(debrief: &Debrief, index: usize) -> Option<String> {
    let (outcome, flaws) = (&debrief.comparison.outcomes[index], &debrief.comparison.flaws[index]);
    let (faults, restores) = (&debrief.case.situation.faults, outcome.restores());
    let text = match outcome.damage.first() {
        Some(Damage::LostWrites(_) | Damage::ErasedDatabase) => "data lost",
        Some(Damage::LostQuorum(..)) => "quorum lost",
        Some(Damage::RiskedData(_)) => "data risked",
        Some(Damage::LostService(_)) => "outage",
        None if matches!(outcome.left[0][..], [Leftover::Corrupt(_)]) => "data differs",
        None if restores == 0 => "still broken",
        None if restores < outcome.left.len() => {
            return Some(format!("repairs {restores} of {}", outcome.left.len()));
        }
        None if flaws.iter().any(|it| matches!(it, Flaw::Premature(_))) => "out of order",
        None if flaws.iter().any(|it| matches!(it, Flaw::Needless(_))) => "overdone",
        None if includes(&outcome.plan, Action::Escalate) => return None,
        None if faults.iter().any(Fault::blinds_monitor) => "monitor blind",
        None if faults.iter().any(Fault::needs_escalation) => "not escalated",
        None => return None,
    };
    Some(text.to_owned())
}

fn notes(debrief: &Debrief) -> Vec<String> {
    let situation = &debrief.case.situation;
    let cures: Vec<String> =
        situation.faults.iter().map(|fault| truth::cure(situation, fault)).collect();
    let tests = match situation.system {
        System::Store => {
            format!(
                "{} is made leader if it is running, a node reboots, and a zone loses power",
                situation.system.name(situation.leader)
            )
        }
        System::Services => "a zone loses power".to_owned(),
    };
    let method = format!(
        "The alternatives begin {} s after the page. The first number covers {} from the page. \
         \"Later\" is a test of {} for uncured faults and lost redundancy: {tests}. Figures within \
         {NOISE} requests or an eighth count as equal.",
        since_page(debrief, debrief.case.solved_at()),
        format_exact(INCIDENT_LENGTH),
        format_exact(LOOK_AHEAD),
    );
    vec![cures.join(" "), method]
}
