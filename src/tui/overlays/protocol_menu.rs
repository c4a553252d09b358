//! The menu that starts a run of another protocol, with or without the current run's faults.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::english;
use crate::faults::{self, Variant};
use crate::lab::scenario::builtin;
use crate::lab::{FaultStatus, Session, read_scenario};
use crate::narration::lab_experiments::Tour;
use crate::sim::Instant;
use crate::tui::input::command::{Command, Scope, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::screen::{Commands, Offer, Request, Screen};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::menu;

/// When the faults are injected into the new run. By then, every protocol serves requests.
const INJECT_AT: Instant = Instant(2_000_000);

#[derive(Debug)]
pub(crate) struct ProtocolMenu {
    /// The index of the chosen protocol, while the menu asks whether to keep the faults.
    protocol: Option<usize>,
    items: Vec<String>,
    selected: usize,
}

impl ProtocolMenu {
    pub fn new(lab: Option<&Lab>) -> ProtocolMenu {
        let current = lab.map(|lab| lab.session().scenario().protocol.entry().name);
        let selected = builtin::clusters().position(|entry| Some(entry.name) == current);
        let items = builtin::clusters().map(|entry| {
            let tour = Tour::find(entry.name);
            let [within, beyond] =
                tour.map_or(["", ""], |it| [&*it.within.summary, &*it.beyond.summary]);
            format!("{:<30}{within:<26}{beyond}", english::capitalised(entry.display_name()))
        });
        ProtocolMenu { protocol: None, items: items.collect(), selected: selected.unwrap_or(0) }
    }

    fn choose(&mut self, item: usize, lab: Option<&Lab>) -> Vec<Request> {
        let active = lab.iter().flat_map(|lab| &lab.faults);
        let active = active.filter(|(_, stage)| *stage != FaultStatus::Healed);
        // Another protocol has other messages.
        let active = active.filter(|(fault, _)| fault.spec.sentence().is_none());
        let faults: Vec<&Variant> = active.map(|(fault, _)| faults::variant(&fault.spec)).collect();
        let seed = lab.map_or(1, |lab| lab.session().seed());
        let has_script = lab.is_some_and(|lab| lab.session().has_sentences());
        let mut requests = match self.protocol {
            Some(protocol) => {
                // The question about the faults does not cover a script.
                let open = if has_script { Request::Run } else { Request::RunAsAgreed };
                start(protocol, seed, if item == 0 { &faults } else { &[] }, open)
            }
            None if faults.is_empty() => start(item, seed, &[], Request::Run),
            None => {
                let names: Vec<&str> = faults.iter().map(|variant| variant.title()).collect();
                let keep = format!("Inject the same kinds of fault: {}", names.join(", "));
                let items = vec![keep, "Start without faults".to_owned()];
                *self = ProtocolMenu { protocol: Some(item), items, selected: 0 };
                Vec::new()
            }
        };
        if !requests.is_empty() && has_script {
            requests.push(Request::Say(
                "The script stays behind: it names the old protocol's messages.".to_owned(),
            ));
        }
        requests
    }
}

fn start(
    protocol: usize,
    seed: u64,
    faults: &[&'static Variant],
    open: fn(Box<Lab>) -> Request,
) -> Vec<Request> {
    let Some(name) = builtin::clusters().nth(protocol).map(builtin::steady) else {
        return Vec::new();
    };
    let Some(Ok(scenario)) = builtin::find(&name).map(|text| read_scenario(&name, text)) else {
        return Vec::new();
    };
    let mut session = Session::new(scenario, seed);
    session.advance_to(INJECT_AT, u64::MAX);
    let mut lab = Box::new(Lab::new(session, name));
    let mut requests = Vec::new();
    for variant in faults {
        requests.extend(lab.inject(variant).map(Request::Say));
        lab.refresh();
    }
    requests.insert(0, open(lab));
    requests
}

impl Commands for ProtocolMenu {
    fn scope(&self) -> Scope {
        Scope::Menu
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        vec![
            Offer::new(&UP_DOWN, "move", "Moves the selection."),
            Offer::new(&[Command::OPEN], "choose", "Chooses the selected item."),
            Offer::new(&[Command::BACK], "back", "Closes the menu."),
        ]
    }
}

impl Screen for ProtocolMenu {
    fn name(&self) -> &'static str {
        "change protocol"
    }

    fn is_dialog(&self) -> bool {
        true
    }

    fn handle(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        match command {
            Command::UP => self.scroll_by(-1, context),
            Command::DOWN => self.scroll_by(1, context),
            Command::OPEN => return Some(self.choose(self.selected, context.lab)),
            Command::BACK => return Some(vec![Request::Close]),
            _ => return None,
        }
        Some(Vec::new())
    }

    fn click(&mut self, row: Option<usize>, context: &Context<'_>) -> Vec<Request> {
        row.map_or_else(|| vec![Request::Close], |row| self.choose(row, context.lab))
    }

    fn scroll_by(&mut self, rows: isize, _: &Context<'_>) {
        let moved = self.selected.saturating_add_signed(rows.signum());
        self.selected = moved.min(self.items.len() - 1);
    }

    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let title = if self.protocol.is_some() {
            " Keep the faults? "
        } else {
            " Replace this run with … ──── it survives ───────────── it is defeated by "
        };
        let rows = menu::draw(context.theme, (title, &self.items, self.selected), "", area, buf);
        *drawn = Drawn { rows, ..Drawn::default() };
        0
    }

    fn aloud(&self) -> String {
        self.items[self.selected].clone()
    }
}
