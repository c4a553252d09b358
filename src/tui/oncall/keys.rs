//! What each command does on the on-call screen.

use super::pages::Page;
use super::{OnCall, Phase, Purpose, controls, guide, saved_history, text};
use crate::lessons::progress::Answer;
use crate::oncall::case::number::Level;
use crate::oncall::debrief::Debrief;
use crate::oncall::guide::Advice;
use crate::oncall::history::PROGRESS_NAME;
use crate::oncall::investigation::{Dashboard, Diagnosis};
use crate::oncall::marks::{Mark, Marked};
use crate::oncall::mitigation::Action as Mitigation;
use crate::oncall::observe::probe::Probe;
use crate::oncall::{Class, Node};
use crate::tui::input::action::Action;
use crate::tui::input::command::{CLASSES, Command, LEFT_RIGHT, LEVELS, Scope, UP_DOWN};
use crate::tui::screen_context::Context;
use crate::tui::screen_context::screen::{Commands, Offer, Request, Screen, say};
use crate::tui::screen_context::startup_options::Start;
use crate::tui::widgets::scroll::PAGE_ROWS;

impl OnCall {
    pub(super) fn perform(
        &mut self,
        command: Command,
        context: &Context<'_>,
    ) -> Option<Vec<Request>> {
        match (command, &self.phase) {
            (Command::UP, _) => self.scroll_by(-1, context),
            (Command::DOWN, _) => self.scroll_by(1, context),
            (Command::PAGE_UP, _) => self.scroll_by(-PAGE_ROWS, context),
            (Command::PAGE_DOWN, _) => self.scroll_by(PAGE_ROWS, context),
            (Command::Glossary, _) => return Some(vec![Request::Glossary(String::new())]),
            (Command::LEFT, _) if self.page == Some(Page::Node) => self.move_cursor(-1),
            (Command::RIGHT, _) if self.page == Some(Page::Node) => self.move_cursor(1),
            (
                Command::BACK
                | Command::StepBack
                | Command::OPEN
                | controls::CHARTS
                | Command::Logs,
                _,
            ) if self.page.is_some() => {
                (self.page, self.scroll) = (None, 0);
            }
            (Command::BACK, _) if self.purpose == Purpose::Guided => {
                return Some(vec![Request::Close]);
            }
            (Command::BACK, _) => return Some(vec![Request::Home]),
            _ if command.is_global() => return None,
            (Command::Hint | Command::OPEN, _)
                if let Some(advice) = self.advice()
                    && (command, advice) != (Command::OPEN, Advice::HandIn) =>
            {
                return Some(say(guide::hint(advice, |it| context.hints().name(it))));
            }
            // A repair would make the guide's sentences false, and would spoil the exam's evidence.
            (_, Phase::Investigating(it))
                if self.purpose != Purpose::Practice
                    && controls::actions(&it.dashboard, self.selected)
                        .iter()
                        .any(|key| key.0 == command) =>
            {
                if self.purpose == Purpose::Exam {
                    return Some(say("The exam asks only for your diagnosis, and has no repairs."));
                }
                return Some(say(format!(
                    "This case needs no repair. {} leaves it.",
                    context.hints().name(Command::BACK)
                )));
            }
            (_, Phase::Investigating(_)) => return self.investigate(command, context),
            (_, Phase::Debriefing(..)) => return self.follow_up(command, context),
            (Command::OpenLab, _) => return None,
            (_, Phase::Dealing(_) | Phase::Rerunning(_)) => {}
        }
        Some(Vec::new())
    }

    pub(super) fn move_cursor(&mut self, by: isize) {
        let last = self.number.system().nodes().count() - 1;
        self.selected = Node(self.selected.0.saturating_add_signed(by).min(last));
    }

    fn investigate(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        let Phase::Investigating(investigation) = &mut self.phase else { return None };
        let (node, system) = (self.selected, self.number.system());
        (self.page, self.scroll) = (None, 0);
        let mut open = |page| {
            self.page = Some(page);
            Ok(())
        };
        let done = match command {
            Command::Ping => investigation.probe(Probe::Ping(node)),
            Command::PingFromPeers => investigation.probe(Probe::Peers(node)),
            Command::SendRequests => investigation.probe(Probe::Requests(node)),
            Command::CompareReplicas => investigation.probe(Probe::Compare),
            Command::RestartNode => investigation.act(Mitigation::Restart(node)),
            Command::RemoveNode if investigation.dashboard.is_out_of_service(node) => {
                investigation.act(Mitigation::Return(node))
            }
            Command::RemoveNode => investigation.act(Mitigation::Remove(node)),
            Command::ReplaceNode => investigation.act(Mitigation::Replace(node)),
            Command::Escalate => investigation.act(Mitigation::Escalate),
            Command::ShedLoad => investigation.act(Mitigation::Shed),
            Command::RollBack => investigation.act(Mitigation::RollBack),
            Command::Wait => investigation.wait(),
            Command::OPEN if investigation.dashboard.is_diagnosed() => return self.finish(context),
            Command::OPEN | controls::CHARTS => open(Page::Node),
            Command::Logs => open(Page::Log),
            Command::StepBack if investigation.dashboard.diagnoses.pop().is_none() => {
                return Some(say(
                    "There is no diagnosis to take back. A probe or a repair cannot be undone.",
                ));
            }
            Command::StepBack => Ok(()),
            Command::Hint if self.purpose == Purpose::Exam => {
                return Some(say("The exam has no hints."));
            }
            Command::Hint => {
                let leads = investigation.hints();
                let index = self.hints_shown % leads.len();
                self.hints_shown += 1;
                let hint = text::hint(system, leads[index]);
                return Some(say(format!("Hint {}: {hint}", index + 1)));
            }
            _ => {
                let class = Class::ALL.into_iter().find(|it| controls::naming(*it) == command)?;
                investigation.diagnose(Diagnosis { class, node });
                Ok(())
            }
        };
        Some(done.map_or_else(|why| say(text::refusal(system, why)), |()| Vec::new()))
    }

    /// Hands the diagnosis to the exam, or else marks it and saves the result before the reruns.
    fn finish(&mut self, context: &Context<'_>) -> Option<Vec<Request>> {
        let Phase::Investigating(investigation) = &self.phase else { return None };
        if self.purpose != Purpose::Practice {
            let Marked { given, mark, .. } = *investigation.marks().first()?;
            let (choice, right) = (Some(given.class as usize), mark == Mark::Right);
            let answer = Answer { choice, right, ..Answer::default() };
            let mut requests = vec![Request::Close, Request::Answer(answer)];
            if self.purpose == Purpose::Exam {
                requests.extend(say("Your diagnosis is recorded. The feedback comes at the end."));
            }
            return Some(requests);
        }
        let debrief = Debrief::begin(investigation);
        let (saved, damage) = saved_history(context.options);
        self.history.merge(saved);
        let notice = match self.history.record(&debrief) {
            Some(result) => (context.options.keep)(PROGRESS_NAME, &result).err(),
            None => Some(text::PLAYED_BEFORE.to_owned()),
        };
        self.phase = Phase::Rerunning(Box::new(debrief));
        Some(damage.into_iter().chain(notice).map(Request::Say).chain([Request::Saved]).collect())
    }

    fn follow_up(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        let Phase::Debriefing(debrief, report) = &self.phase else { return None };
        Some(match command {
            Command::OPEN => self.deal_next(None, context),
            controls::CHARTS => {
                (self.page, self.scroll) = (Some(Page::Details), 0);
                Vec::new()
            }
            Command::Level(level) => self.deal_next(Level::from_number(level.into()), context),
            Command::OpenLab => {
                let (session, what) = match debrief.played() {
                    Some(session) => {
                        (session, "Your run. The lab lists the nodes that you stopped as faults.")
                    }
                    None => (&debrief.session, "The run at your decision."),
                };
                let (session, name) = (Box::new(session.clone()), self.name.clone());
                let notice = format!("{what} {} returns.", context.hints().name(Action::Back));
                vec![Request::Open(Start::Replay { session, name }), Request::Say(notice)]
            }
            Command::CaseLesson => vec![Request::Open(Start::Lesson(report.lesson.to_owned()))],
            Command::Action(Action::Share) => say(text::sharing(debrief.case.number)),
            _ => return None,
        })
    }

    fn deal_next(&mut self, level: Option<Level>, context: &Context<'_>) -> Vec<Request> {
        let (case, damage) = OnCall::deal(None, level, Some(self), context.options);
        *self = case;
        damage.into_iter().map(Request::Say).collect()
    }

    fn dashboard_offers(&self, seen: &Dashboard) -> Vec<Offer> {
        let system = self.number.system();
        let chooses = "Chooses the node that probes, actions and your diagnosis apply to.";
        let mut offers = vec![match self.page {
            None => Offer::new(&UP_DOWN, "choose", chooses),
            Some(_) => Offer::new(&UP_DOWN, "scroll", "Scrolls the page."),
        }];
        if self.page == Some(Page::Node) {
            offers.push(Offer::new(&LEFT_RIGHT, "other node", "Shows another node."));
        }
        offers.push(Offer::new(&CLASSES, "name the class", text::NAMING));
        offers.push(Offer::of(Command::FalseAlarm, "false alarm"));
        if self.page.is_none() {
            offers.push(Offer::new(&[Command::StepBack], "back", "Takes back your diagnosis."));
        }
        offers.push(Offer::new(&[Command::OpenLab], "lab", "Opens a new cluster. The case waits."));
        offers.push(if seen.is_diagnosed() {
            Offer::new(&[Command::OPEN], "done", text::ENDING)
        } else {
            let says = "Shows the node's charts. After your diagnosis, it ends the case.";
            Offer::new(&[Command::OPEN], "charts", says)
        });
        let actions = match self.purpose {
            Purpose::Practice => controls::actions(seen, self.selected),
            Purpose::Guided | Purpose::Exam => Vec::new(),
        };
        for (command, _, label) in controls::probes(system).iter().chain(&actions) {
            offers.push(match command {
                Command::ShedLoad => Offer::new(&[*command], label, text::shedding(system)),
                _ => Offer::of(*command, label),
            });
        }
        offers.extend([
            Offer::new(&[controls::CHARTS], "node's charts", "Shows the node's charts and log."),
            Offer::of(Command::Logs, "all logs"),
        ]);
        if self.purpose != Purpose::Exam {
            offers.push(Offer::new(&[Command::Hint], "hint", "Shows a hint. It takes no time."));
        }
        offers
    }
}

impl Commands for OnCall {
    fn scope(&self) -> Scope {
        if matches!(self.phase, Phase::Debriefing(..)) { Scope::Debrief } else { Scope::OnCall }
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        let mut offers = match &self.phase {
            Phase::Investigating(it) => self.dashboard_offers(&it.dashboard),
            Phase::Debriefing(..) => vec![
                Offer::new(&UP_DOWN, "scroll", "Scrolls the debrief."),
                Offer::new(&[Command::OPEN], "next case", "Deals a case of your own level."),
                Offer::new(
                    &[controls::CHARTS],
                    "details",
                    "Shows the chain, all the evidence and the method.",
                ),
                Offer::new(&LEVELS, "other level", "Deals a case of that level."),
                Offer::new(&[Command::OpenLab], "lab", "Opens your run in the lab."),
                Offer::of(Command::CaseLesson, "lesson"),
                Offer::new(&[Action::Share.into()], "share", "Says how others get this case."),
            ],
            Phase::Dealing(_) | Phase::Rerunning(_) => Vec::new(),
        };
        let leaves = match self.page {
            Some(Page::Details) => "Returns to the marks.",
            Some(_) => "Returns to the dashboard.",
            None if self.purpose == Purpose::Guided => "Returns to the page before the case.",
            None => "Goes to the home screen. The case stays open.",
        };

        offers.push(Offer::new(&[Command::BACK], "leave", leaves));
        offers
    }
}
