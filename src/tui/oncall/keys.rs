//! What each command does on the on-call screen, and how the help describes it.
//!
//! A handler returns its requests to the app, or `None` if it leaves the command to the app.
//!
//! The screen goes through four phases: *dealing* generates a case, the learner *investigates* it
//! on the dashboard, the incident is *rerun* with other responses, and the *debrief* shows the
//! marks. A [`Page`] is a full-screen view that covers the dashboard or the debrief. An [`Offer`]
//! is a command's entry in the help.

use faultlab_course::lessons::progress::Answer;
use faultlab_course::oncall::case::number::Level;
use faultlab_course::oncall::debrief::Debrief;
use faultlab_course::oncall::guide::Advice;
use faultlab_course::oncall::history::PROGRESS_NAME;
use faultlab_course::oncall::investigation::{Dashboard, Diagnosis, Investigation, Refusal};
use faultlab_course::oncall::marks::Mark;
use faultlab_course::oncall::mitigation::Action as Mitigation;
use faultlab_course::oncall::observe::probe::Probe;
use faultlab_course::oncall::{Class, Node};

use super::pages::Page;
use super::{OnCall, Phase, Purpose, controls, guide, saved_history, text};
use crate::tui::input::command::{CLASSES, Command, LEFT_RIGHT, LEVELS, UP_DOWN};
use crate::tui::screen::startup_options::StartScreen;
use crate::tui::screen::{Context, Offer, Request, say};
use crate::tui::widgets::scroll::PAGE_ROWS;

impl OnCall {
    /// Handles a command. Navigation comes first, then the restrictions of the guided case and the
    /// exam, and then the commands of the current phase.
    pub(super) fn perform(
        &mut self,
        command: Command,
        context: &Context<'_>,
    ) -> Option<Vec<Request>> {
        if let Some(requests) = self.navigate(command, context) {
            return Some(requests);
        }
        if command.is_global() {
            return None;
        }
        if let Some(hint) = self.guide_hint(command, context) {
            return Some(say(hint));
        }
        if let Some(refusal) = self.repair_refusal(command, context) {
            return Some(say(refusal));
        }
        match self.phase {
            Phase::Investigating(_) => self.investigate(command, context),
            Phase::Debriefing(..) => self.handle_debrief(command, context),
            // While the screen is busy, let the app open the lab, and ignore every other command.
            Phase::Dealing(_) | Phase::Rerunning(_) if command == Command::OpenLab => None,
            Phase::Dealing(_) | Phase::Rerunning(_) => Some(Vec::new()),
        }
    }

    /// Handles the commands that scroll, move the cursor or leave a page. They work in any phase.
    fn navigate(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        match command {
            Command::UP => self.scroll_by(-1, context),
            Command::DOWN => self.scroll_by(1, context),
            Command::PAGE_UP => self.scroll_by(-PAGE_ROWS, context),
            Command::PAGE_DOWN => self.scroll_by(PAGE_ROWS, context),
            Command::Glossary => return Some(vec![Request::Glossary(String::new())]),
            Command::LEFT if self.page == Some(Page::Node) => self.move_cursor(-1),
            Command::RIGHT if self.page == Some(Page::Node) => self.move_cursor(1),
            // A page is closed by the keys that go back, and by those that open a page.
            Command::Back
            | Command::StepBack
            | Command::Open
            | controls::CHARTS
            | Command::Logs
                if self.page.is_some() =>
            {
                self.show_page(None);
            }
            Command::Back if self.purpose == Purpose::Guided => return Some(vec![Request::Close]),
            Command::Back => return Some(vec![Request::Home]),
            _ => return None,
        }
        Some(Vec::new())
    }

    pub(super) fn move_cursor(&mut self, by: isize) {
        let last = self.number.system().nodes().count() - 1;
        self.selected = Node(self.selected.0.saturating_add_signed(by).min(last));
    }

    const fn show_page(&mut self, page: Option<Page>) {
        self.page = page;
        self.scroll = 0;
    }

    /// In the guided case, returns a hint if the learner asks for one or hands in too early.
    fn guide_hint(&self, command: Command, context: &Context<'_>) -> Option<String> {
        let advice = self.advice()?;
        let is_too_early = command == Command::Open && advice != Advice::HandIn;
        (command == Command::Hint || is_too_early).then(|| guide::hint(advice, context.hints()))
    }

    /// Returns a message if `command` is a repair, and the case allows none. A repair would make
    /// the guide's sentences false, and would spoil the exam's evidence.
    fn repair_refusal(&self, command: Command, context: &Context<'_>) -> Option<String> {
        let Phase::Investigating(investigation) = &self.phase else { return None };
        let repairs = controls::actions(&investigation.dashboard, self.selected);
        if repairs.iter().all(|key| key.command != command) {
            return None;
        }
        match self.purpose {
            Purpose::Practice => None,
            Purpose::Guided => {
                let back = context.hints().name(Command::Back);
                Some(format!("This case needs no repair. {back} leaves it."))
            }
            Purpose::Exam => {
                Some("The exam asks only for your diagnosis, and has no repairs.".to_owned())
            }
        }
    }

    /// Handles a command on the dashboard.
    fn investigate(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        // Close any open page, so that the learner sees the command's result on the dashboard.
        self.show_page(None);
        let Phase::Investigating(investigation) = &mut self.phase else { return None };
        let system = self.number.system();
        match take_step(investigation, command, self.selected) {
            Some(Ok(())) => return Some(Vec::new()),
            Some(Err(refusal)) => return Some(say(text::refusal(system, refusal))),
            None => {}
        }

        match command {
            Command::Open if investigation.dashboard.is_diagnosed() => return self.finish(context),
            Command::Open | controls::CHARTS => self.show_page(Some(Page::Node)),
            Command::Logs => self.show_page(Some(Page::Log)),
            Command::StepBack if investigation.dashboard.diagnoses.is_empty() => {
                return Some(say(
                    "There is no diagnosis to take back. A probe or a repair cannot be undone.",
                ));
            }
            Command::StepBack => _ = investigation.dashboard.diagnoses.pop(),
            Command::Hint if self.purpose == Purpose::Exam => {
                return Some(say("The exam has no hints."));
            }
            Command::Hint => {
                // Show the next hint, and start again after the last.
                let leads = investigation.hints();
                let index = self.hints_shown % leads.len();
                self.hints_shown += 1;
                let hint = text::hint(system, leads[index]);
                return Some(say(format!("Hint {}: {hint}", index + 1)));
            }
            _ => {
                // Any other command either names a class for the selected node, or is left to the
                // app.
                let mut classes = Class::ALL.into_iter();
                let class = classes.find(|class| controls::diagnosis_command(*class) == command)?;
                investigation.diagnose(Diagnosis { class, node: self.selected });
            }
        }
        Some(Vec::new())
    }

    /// Hands the diagnosis to the exam, or else marks it and saves the result before the reruns.
    fn finish(&mut self, context: &Context<'_>) -> Option<Vec<Request>> {
        let Phase::Investigating(investigation) = &self.phase else { return None };
        if self.purpose != Purpose::Practice {
            return self.hand_in(investigation);
        }

        let debrief = Debrief::begin(investigation);
        let mut requests = Vec::new();
        // Read the saved results again, as another instance of the program may have added some.
        let (saved, read_error) = saved_history(context.options);
        if let Some(error) = read_error {
            requests.push(Request::Notify(error));
        }
        self.history.merge(saved);

        if let Some(progress) = self.history.record(&debrief) {
            let save = &context.options.save_progress;
            if let Err(error) = save(PROGRESS_NAME, &progress) {
                requests.push(Request::Notify(error));
            }
        } else {
            requests.push(Request::Notify(text::PLAYED_BEFORE.to_owned()));
        }
        requests.push(Request::Saved);

        self.phase = Phase::Rerunning(Box::new(debrief));
        Some(requests)
    }

    /// Closes the screen, and passes the diagnosis to the exam or the guided exercise.
    fn hand_in(&self, investigation: &Investigation) -> Option<Vec<Request>> {
        let marks = investigation.marks();
        let marked = marks.first()?;
        let answer = Answer {
            choice: Some(marked.given.class as usize),
            right: marked.mark == Mark::Right,
            ..Answer::default()
        };
        let mut requests = vec![Request::Close, Request::Answer(answer)];
        if self.purpose == Purpose::Exam {
            requests.extend(say("Your diagnosis is recorded. The feedback comes at the end."));
        }
        Some(requests)
    }

    fn handle_debrief(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        let Phase::Debriefing(debrief, report) = &self.phase else { return None };
        Some(match command {
            Command::Open => self.deal_next(None, context),
            controls::CHARTS => {
                self.show_page(Some(Page::Details));
                Vec::new()
            }
            Command::Level(level) => self.deal_next(Level::from_number(level.into()), context),
            Command::OpenLab => self.open_in_lab(debrief, context),
            Command::CaseLesson => {
                vec![Request::Open(StartScreen::Lesson(report.lesson.to_owned()))]
            }
            Command::Share => say(text::sharing(debrief.case.number)),
            _ => return None,
        })
    }

    fn open_in_lab(&self, debrief: &Debrief, context: &Context<'_>) -> Vec<Request> {
        let (session, description) = match debrief.played() {
            Some(session) => {
                (session, "Your run. The lab lists the nodes that you stopped as faults.")
            }
            None => (&debrief.session, "The run at your decision."),
        };
        let replay =
            StartScreen::Replay { session: Box::new(session.clone()), name: self.name.clone() };
        let notice = format!("{description} {} returns.", context.hints().name(Command::Back));
        vec![Request::Open(replay), Request::Notify(notice)]
    }

    fn deal_next(&mut self, level: Option<Level>, context: &Context<'_>) -> Vec<Request> {
        let (next, read_error) = OnCall::deal(None, level, Some(self), context.options);
        *self = next;
        match read_error {
            Some(error) => vec![Request::Notify(error)],
            None => Vec::new(),
        }
    }

    /// Describes the commands of the dashboard.
    fn dashboard_offers(&self, dashboard: &Dashboard) -> Vec<Offer> {
        let mut offers = Vec::new();
        if self.page.is_none() {
            let help = "Chooses the node that probes, actions and your diagnosis apply to.";
            offers.push(Offer::new(&UP_DOWN, "choose", help));
        } else {
            offers.push(Offer::new(&UP_DOWN, "scroll", "Scrolls the page."));
        }
        if self.page == Some(Page::Node) {
            offers.push(Offer::new(&LEFT_RIGHT, "other node", "Shows another node."));
        }

        offers.push(Offer::new(&CLASSES, "name the class", text::NAMING));
        offers.push(Offer::of(Command::FalseAlarm, "false alarm"));
        if self.page.is_none() {
            offers.push(Offer::new(&[Command::StepBack], "back", "Takes back your diagnosis."));
        }
        offers.push(Offer::new(&[Command::OpenLab], "lab", "Opens a new cluster. The case waits."));
        if dashboard.is_diagnosed() {
            offers.push(Offer::new(&[Command::Open], "done", text::ENDING));
        } else {
            let help = "Shows the node's charts. After your diagnosis, it ends the case.";
            offers.push(Offer::new(&[Command::Open], "charts", help));
        }

        offers.extend(self.step_offers(dashboard));
        offers.extend([
            Offer::new(&[controls::CHARTS], "node's charts", "Shows the node's charts and log."),
            Offer::of(Command::Logs, "all logs"),
        ]);
        if self.purpose != Purpose::Exam {
            offers.push(Offer::new(&[Command::Hint], "hint", "Shows a hint. It takes no time."));
        }
        offers
    }

    /// Describes the probes, and the repairs if the case allows them.
    fn step_offers(&self, dashboard: &Dashboard) -> Vec<Offer> {
        let system = self.number.system();
        let mut keys = controls::probes(system);
        if self.purpose == Purpose::Practice {
            keys.extend(controls::actions(dashboard, self.selected));
        }
        keys.iter()
            .map(|key| match key.command {
                Command::ShedLoad => Offer::new(&[key.command], key.short, text::shedding(system)),
                command => Offer::of(command, key.short),
            })
            .collect()
    }
}

/// Probes, acts or waits, as `command` says. Returns `None` for any other command.
fn take_step(
    investigation: &mut Investigation,
    command: Command,
    node: Node,
) -> Option<Result<(), Refusal>> {
    Some(match command {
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
        _ => return None,
    })
}

impl OnCall {
    pub(super) fn key_offers(&self) -> Vec<Offer> {
        let mut offers = match &self.phase {
            Phase::Investigating(investigation) => self.dashboard_offers(&investigation.dashboard),
            Phase::Debriefing(..) => debrief_offers(),
            Phase::Dealing(_) | Phase::Rerunning(_) => Vec::new(),
        };
        let help = match self.page {
            Some(Page::Details) => "Returns to the marks.",
            Some(_) => "Returns to the dashboard.",
            None if self.purpose == Purpose::Guided => "Returns to the page before the case.",
            None => "Goes to the home screen. The case stays open.",
        };
        offers.push(Offer::new(&[Command::Back], "leave", help));
        offers
    }
}

fn debrief_offers() -> Vec<Offer> {
    vec![
        Offer::new(&UP_DOWN, "scroll", "Scrolls the debrief."),
        Offer::new(&[Command::Open], "next case", "Deals a case of your own level."),
        Offer::new(
            &[controls::CHARTS],
            "details",
            "Shows the chain, all the evidence and the method.",
        ),
        Offer::new(&LEVELS, "other level", "Deals a case of that level."),
        Offer::new(&[Command::OpenLab], "lab", "Opens your run in the lab."),
        Offer::of(Command::CaseLesson, "lesson"),
        Offer::new(&[Command::Share], "share", "Says how others get this case."),
    ]
}
