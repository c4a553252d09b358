//! The menu that starts a run of another protocol.
//!
//! It first asks for the protocol. If the current run has faults, it then asks whether to inject
//! the same kinds of fault into the new run.

use faultlab_analysis::narration::lab_experiments::ProtocolExperiments;
use faultlab_lab::scenario::builtin;
use faultlab_lab::{FaultStatus, Session, read_scenario};
use faultlab_protocols::faults::{self, Variant};
use faultlab_sim::Instant;
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use crate::tui::input::command::{Command, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::lab::guidance::NoGuide;
use crate::tui::screen::{Context, Host, Layer, Offer, Request, Screen, Screens, Wheel};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::menu;

/// When the faults are injected into the new run. By then, every protocol serves requests.
const INJECT_AT: Instant = Instant(2_000_000);
/// The index of the answer that keeps the faults.
const KEEP_FAULTS: usize = 0;

/// What the menu is asking.
#[derive(Clone, Copy, Debug)]
enum Question {
    /// Which protocol to run.
    WhichProtocol,
    /// Whether to keep the faults, after the user has chosen the protocol with this index.
    KeepFaults { protocol: usize },
}

#[derive(Debug)]
pub(crate) struct ProtocolMenu {
    question: Question,
    /// The possible answers.
    items: Vec<String>,
    selected: usize,
}

impl ProtocolMenu {
    pub(crate) fn new(lab: &Lab) -> ProtocolMenu {
        let current = lab.session().scenario().protocol.entry().name;
        let selected = builtin::clusters().position(|entry| entry.name == current);
        let items = builtin::clusters().map(|entry| protocol_row(entry.name, entry.display_name));
        ProtocolMenu {
            question: Question::WhichProtocol,
            items: items.collect(),
            selected: selected.unwrap_or(0),
        }
    }

    /// Answers the current question with the item at this index.
    fn choose(&mut self, item: usize, lab: Option<&Lab>) -> Vec<Request> {
        match self.question {
            Question::WhichProtocol => self.choose_protocol(item, lab),
            Question::KeepFaults { protocol } => {
                answer_about_faults(protocol, item == KEEP_FAULTS, lab)
            }
        }
    }

    /// Starts the new run, or goes on to the question about the faults.
    fn choose_protocol(&mut self, protocol: usize, lab: Option<&Lab>) -> Vec<Request> {
        let faults = lab.map_or_default(transferable_faults);
        if faults.is_empty() {
            return replace_run(lab, protocol, &[], Request::Run);
        }
        self.ask_about_faults(protocol, &faults);
        Vec::new()
    }

    fn ask_about_faults(&mut self, protocol: usize, faults: &[&Variant]) {
        let names: Vec<&str> = faults.iter().map(|variant| variant.title()).collect();
        let keep = format!("Inject the same kinds of fault: {}", names.join(", "));
        let items = vec![keep, "Start without faults".to_owned()];
        let question = Question::KeepFaults { protocol };
        *self = ProtocolMenu { question, items, selected: KEEP_FAULTS };
    }
}

/// Starts the new run, with or without the faults of the current one.
fn answer_about_faults(protocol: usize, keeps_faults: bool, lab: Option<&Lab>) -> Vec<Request> {
    let faults = lab.map_or_default(transferable_faults);
    // `Run` asks before it discards an unsaved run, and `RunAsAgreed` does not. By answering the
    // question about the faults, the user has agreed to replace the run, but not to lose a script.
    let open = if has_script(lab) { Request::Run } else { Request::RunAsAgreed };
    replace_run(lab, protocol, if keeps_faults { &faults } else { &[] }, open)
}

/// Returns whether the current run has a *script*: lines that dictate what happens to individual
/// messages. They name the messages of one protocol, so they cannot carry over to another.
fn has_script(lab: Option<&Lab>) -> bool {
    lab.is_some_and(|lab| lab.session().has_sentences())
}

/// Starts the new run with the seed of the current one, and tells the user if a script is lost.
fn replace_run(
    current: Option<&Lab>,
    protocol: usize,
    faults: &[&'static Variant],
    open: fn(Screens) -> Request,
) -> Vec<Request> {
    let seed = current.map_or(1, |lab| lab.session().seed());
    let mut requests = start(protocol, seed, faults, open);
    let has_started = !requests.is_empty();
    if has_started && has_script(current) {
        requests.push(Request::Notify(
            "The script stays behind: it names the old protocol's messages.".to_owned(),
        ));
    }
    requests
}

/// Formats a protocol's row: its title, a fault that it survives, and one that defeats it.
fn protocol_row(name: &str, title: &str) -> String {
    // The experiments have one fault within the protocol's failure model, and one beyond it.
    let experiments = ProtocolExperiments::find(name);
    let survives = experiments.map_or("", |experiments| &experiments.within.summary);
    let defeated_by = experiments.map_or("", |experiments| &experiments.beyond.summary);
    format!("{:<30}{survives:<26}{defeated_by}", english::capitalised(title))
}

/// Lists the variants of the run's unhealed faults. Scripted faults are left out, because they name
/// messages that another protocol does not have.
fn transferable_faults(lab: &Lab) -> Vec<&'static Variant> {
    lab.run
        .faults
        .iter()
        .filter(|(fault, status)| {
            *status != FaultStatus::Healed && fault.spec.script_step().is_none()
        })
        .map(|(fault, _)| faults::variant(&fault.spec))
        .collect()
}

/// Starts a run of the protocol with this index, and injects `faults`. Returns the request to show
/// the run, built by `open`, and then any messages about the faults. Returns no requests if the
/// protocol's scenario cannot be read.
fn start(
    protocol: usize,
    seed: u64,
    faults: &[&'static Variant],
    open: fn(Screens) -> Request,
) -> Vec<Request> {
    // `steady` names the protocol's fault-free scenario.
    let Some(name) = builtin::clusters().nth(protocol).map(builtin::steady) else {
        return Vec::new();
    };
    let Some(Ok(scenario)) = builtin::find(&name).map(|text| read_scenario(&name, text)) else {
        return Vec::new();
    };

    let mut session = Session::new(scenario, seed);
    session.advance_to(INJECT_AT, u64::MAX);
    let mut lab = Lab::new(session, name);
    let mut requests = Vec::new();
    for variant in faults {
        if let Some(message) = lab.inject(variant, &mut NoGuide) {
            requests.push(Request::Notify(message));
        }
        lab.refresh();
    }
    requests.insert(0, open(lab.into_screens()));
    requests
}

impl Screen for ProtocolMenu {
    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        vec![
            Offer::new(&UP_DOWN, "move", "Moves the selection."),
            Offer::new(&[Command::Open], "choose", "Chooses the selected item."),
            Offer::new(&[Command::Back], "back", "Closes the menu."),
        ]
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        match command {
            Command::UP => self.selected = self.selected.saturating_sub(1),
            Command::DOWN => self.selected = (self.selected + 1).min(self.items.len() - 1),
            Command::Open => return Some(self.choose(self.selected, host.stack().get())),
            Command::OpenLab => return Some(vec![Request::Close]),
            _ => return None,
        }
        Some(Vec::new())
    }

    fn layer(&self) -> Layer {
        Layer::Menu
    }

    fn click(&mut self, row: Option<usize>, _: Position, host: &mut Host<'_>) -> Vec<Request> {
        let Some(row) = row else { return vec![Request::Close] };
        self.choose(row, host.stack().get())
    }

    fn wheel(&mut self, wheel: Wheel, _: &mut Host<'_>) -> Vec<Request> {
        vec![Request::Perform(wheel.arrow())]
    }

    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let title = match self.question {
            Question::KeepFaults { .. } => " Keep the faults? ",
            // The title doubles as the column headings for `protocol_row`.
            Question::WhichProtocol => {
                " Replace this run with … ──── it survives ───────────── it is defeated by "
            }
        };
        let rows = menu::draw(context.theme, title, &self.items, self.selected, "", area, buf);
        *drawn = Drawn { rows, ..Drawn::default() };
        // No rows are left over to scroll to.
        0
    }

    fn screen_reader_text(&self, _: &Context<'_>) -> String {
        self.items[self.selected].clone()
    }
}
