//! Checks that the lab's picture shows each node, each column and each class of fault.

use faultlab_lab::text::fault_descriptions::short_name;
use faultlab_protocols::faults::{self, Variant};
use faultlab_protocols::protocols::common::diagram::Body;
use faultlab_protocols::protocols::facts::Leadership;
use faultlab_sim::{Address, ProcessState};
use faultlab_support::share;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Color;

use super::{Run, SCENARIOS, Tally, all_variants, default_variants, in_every_protocol};
use crate::tui::app::draw::draw;
use crate::tui::app::{input, tick};
use crate::tui::input::{Event, Mouse};
use crate::tui::lab::Lab;
use crate::tui::lab::drawing::with_run_view;
use crate::tui::overview::details::VIEWS;
use crate::tui::overview::side_by_side;
use crate::tui::views::view_inputs::{Drawn, Selection};
use crate::tui::widgets::theme::{StyleRole, Theme};

const USUAL: (u16, u16) = (120, 36);

pub(super) struct Screen {
    buf: Buffer,
    pub(super) drawn: Drawn,
}

impl Screen {
    pub(super) fn of(run: &Run<'_>, (width, height): (u16, u16)) -> Screen {
        let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
        let drawn = draw(&run.state, buf.area, &mut buf);
        Screen { buf, drawn }
    }

    pub(super) fn text_in(&self, area: Rect) -> String {
        let row = |row: Rect| row.positions().map(|at| self.buf[at].symbol()).collect::<String>();
        area.rows().map(|it| row(it) + "\n").collect()
    }

    pub(super) fn text(&self) -> String {
        self.text_in(self.buf.area)
    }

    pub(super) fn card(&self, who: Address) -> Rect {
        let hit = self.drawn.hits.iter().find(|hit| hit.target == Selection::Member(who));
        hit.unwrap_or_else(|| panic!("{who} has no card\n{}", self.text())).area
    }

    /// Lists the places at which a text begins.
    fn find(&self, text: &str) -> Vec<Position> {
        let is_here = |at: &Position| {
            let mut cells = (at.x..).map(|x| self.buf.cell((x, at.y)).map_or("", |it| it.symbol()));
            text.chars().all(|glyph| cells.next().is_some_and(|it| it.starts_with(glyph)))
        };
        self.buf.area.positions().filter(is_here).collect()
    }

    /// Returns how far each cross is from a node's card, in cells.
    fn crosses(&self, node: u16) -> Vec<u16> {
        let card = self.card(Address::Node(node));
        let distance = |at: Position| {
            let across = at.x.abs_diff(at.x.clamp(card.x, card.right() - 1));
            across.max(at.y.abs_diff(at.y.clamp(card.y, card.bottom() - 1)))
        };
        self.find("╳").into_iter().map(distance).collect()
    }
}

fn fault_colour() -> Option<Color> {
    Theme::default().style(StyleRole::Active).fg
}

/// Presses keys in a scenario, and returns the screen some milliseconds later.
fn after(name: &str, keys: &str, millis: u64) -> Screen {
    let mut tally = Tally::default();
    let mut run = Run::open(name, 1, &mut tally);
    run.press(keys);
    run.advance(millis);
    Screen::of(&run, USUAL)
}

fn check_cards(run: &Run<'_>, size: (u16, u16)) {
    let (lab, screen) = (run.state.lab().expect("an open run"), Screen::of(run, size));
    let (session, text) = (lab.session(), screen.text());
    let context = format!("{} at {size:?}\n{text}", run.name);
    for node in &lab.run.snapshot.nodes {
        let card = screen.text_in(screen.card(node.address));
        let role = match node.process_state {
            ProcessState::Up => {
                session.scenario().protocol.entry().terminology.role(node.status.role)
            }
            ProcessState::Paused => "PAUSED",
            ProcessState::Down => "CRASHED",
        };
        // A lagging validator's own idea of whose turn it is does not count.
        let is_lagging = session.facts().leadership == Leadership::Rotating
            && node.process_state == ProcessState::Up
            && lab.run.snapshot.nodes.iter().any(|it| it.status.leader != node.status.leader);
        let has_role = card.contains(&role[..role.len().min(4)])
            || is_lagging && ["vali", "prop", "lead"].iter().any(|it| card.contains(it));
        assert!(card.contains(&format!("{} ", node.address)) && has_role, "{context}");
        let (fault, stage) = &lab.run.faults[0];
        let is_hit = session.targets_of(fault.id).is_some_and(|all| all.contains(&node.address));
        let names =
            [faults::class(&fault.spec).title(), fault.spec.title(), short_name(&fault.spec)];
        let is_named = names.iter().any(|name| card.contains(name));
        assert!(is_named || !is_hit || *stage == faultlab_lab::FaultStatus::Healed, "{context}");
    }
    let is_counted =
        (1..lab.run.snapshot.clients).any(|more| text.contains(&format!("+{more} client")));
    assert!(lab.run.snapshot.clients == 0 || text.contains("c1 ") || is_counted, "{context}");
    if let Some(Body::Table(table)) = run.summary(|it| it.diagram.clone()).map(|it| it.body) {
        let is_whole = table.columns.iter().all(|column| text.contains(&column.heading));
        assert!(is_whole || text.contains(" more column"), "{context}");
    }
}

fn check_all(variants: &[&'static Variant]) {
    let mut tally = Tally::default();
    for (name, variant) in share(in_every_protocol(variants)) {
        let mut run = Run::open(name, 1, &mut tally);
        if run.lab().run.snapshot.nodes.len() <= 7 && run.inject(variant, 0) {
            run.advance(613);
            for size in [(80, 24), USUAL] {
                check_cards(&run, size);
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_card_names_its_node_role_and_fault() {
    check_all(&all_variants());
}

#[test]
#[ignore = "slow"]
fn every_size_and_theme_can_be_drawn_in_motion() {
    let (mut tally, variants) = (Tally::default(), default_variants());
    for (index, name) in SCENARIOS.into_iter().enumerate() {
        let mut run = Run::open(name, 1, &mut tally);
        run.inject(variants[index % variants.len()], 0);
        run.state.theme = Theme::default().without_colour().with_ascii(true);
        run.lab().run.running = true;
        for frame in 0..60 {
            tick(&mut run.state, 100_000, &mut || false);
            run.state.options.reduced_motion = frame % 3 == 0;
            let screen = Screen::of(&run, (40 + frame * 37 % 161, 12 + frame * 11 % 49));
            let text = screen.text();
            assert!(text.is_ascii(), "{text}");
            let is_on_screen = |at: Rect| at.intersection(screen.buf.area) == at || at.is_empty();
            assert!(screen.drawn.hits.iter().all(|hit| is_on_screen(hit.area)), "{text}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_protocol_stays_inside_a_small_pane() {
    let (mut tally, variants) = (Tally::default(), default_variants());
    for (index, name) in SCENARIOS.into_iter().enumerate() {
        let mut run = Run::open(name, 1, &mut tally);
        run.inject(variants[(index + 4) % variants.len()], 0);
        run.advance(613);
        let lab = run.state.lab().expect("an open run");
        with_run_view(&run.state.context(), lab, |moment, options| {
            let widths = (0..8).chain((8 + index as u16 % 3..=70).step_by(3));
            for (width, height) in widths.flat_map(|it| (0..=18).map(move |rows| (it, rows))) {
                let (area, mut hits) = (Rect::new(0, 0, width, height), Vec::new());
                let buf = &mut Buffer::empty(area);
                side_by_side::alone(&moment, options, lab.picture, area, buf, &mut hits);
                VIEWS[0].render(&moment, options, area, buf, &mut hits);
                let is_inside = |at: Rect| at.intersection(area) == at || at.is_empty();
                assert!(hits.iter().all(|hit| is_inside(hit.area)), "{name} in {area}");
            }
        });
    }
}

#[test]
fn a_message_dies_at_the_sender_the_wall_or_the_receiver() {
    let (sender, wall) = (after("steady", "3s", 130), after("steady", "88", 130));
    assert!(
        sender.crosses(1).iter().all(|it| *it <= 3) && !sender.crosses(1).is_empty(),
        "{}",
        sender.text()
    );
    assert!(
        wall.crosses(1).iter().all(|it| (3..=7).contains(it)) && wall.crosses(1).len() > 1,
        "{}",
        wall.text()
    );
    let receiver = after("steady", "l1", 130);
    assert!(
        receiver.crosses(2).contains(&1) && receiver.crosses(2).iter().all(|it| *it == 1),
        "{}",
        receiver.text()
    );
}

#[test]
fn a_label_that_a_message_crosses_leaves_no_letters_behind() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("1");
    run.advance(2_000);
    run.press("88");
    run.advance(1_900);
    // In the details, the leader's heartbeats cross the clients' way through the wall.
    run.press("d");
    for _ in 0..10 {
        run.advance(10);
        let text = Screen::of(&run, USUAL).text();
        assert!(text.contains("Clients reach both sides"), "{text}");
        assert_eq!(text.contains("blocked"), text.contains("not blocked"), "{text}");
    }
}

#[test]
fn a_lie_has_the_faults_colour_and_shows_its_value() {
    let mut tally = Tally::default();
    let mut run = Run::open("pbft-steady", 1, &mut tally);
    run.press("6c");
    let is_proposed = |lab: &Lab| {
        lab.run.snapshot.flights.iter().any(|it| {
            it.sent_at > lab.run.faults[0].0.at
                && (lab.session().facts().proposal)(&it.summary).is_some()
        })
    };
    while !is_proposed(run.lab()) {
        run.advance(1);
    }
    run.advance(9);
    let screen = Screen::of(&run, (200, 60));
    let lies = screen.find("! PrePrepare ");
    let value = |at: &Position| {
        screen
            .text_in(Rect::new(at.x + 11, at.y, 8, 1))
            .split_whitespace()
            .next()
            .map(str::to_owned)
    };
    assert!(lies.iter().all(|at| Some(screen.buf[*at].fg) == fault_colour()), "{}", screen.text());
    let all =
        screen.find(" PrePrepare ").into_iter().map(|at| value(&Position { x: at.x + 1, ..at }));
    assert!(
        !lies.is_empty() && all.collect::<std::collections::BTreeSet<_>>().len() == 2,
        "{}",
        screen.text()
    );
}

#[test]
fn a_gray_node_answers_the_monitor_and_not_the_client() {
    let screen = after("steady", "55", 2_000);
    let (monitor, text) = (screen.text_in(screen.card(Address::Monitor(1))), screen.text());
    assert!(
        monitor.contains("n1 healthy") && text.contains("ping") && text.contains("pong"),
        "{text}"
    );
    assert_eq!(screen.crosses(1), [1], "{text}");
}

#[test]
fn a_failed_zone_stands_together_in_one_frame() {
    let screen = after("steady", "7z", 100);
    let [one, four, two] = [1, 4, 2].map(|node| screen.card(Address::Node(node)));
    assert!(one.y == four.y && two.y > four.y, "{}", screen.text());
    let is_amber = |at: &Position| Some(screen.buf[*at].fg) == fault_colour();
    assert!(screen.find("zone a").iter().any(is_amber), "{}", screen.text());
}

#[test]
fn a_queue_grows_and_a_late_message_says_so() {
    let bar = |millis| {
        let screen = after("steady", "4s", millis);
        let card = screen.text_in(screen.card(Address::Node(1)));
        card.lines().find(|line| line.contains("queue")).map_or(0, |line| line.matches('■').count())
    };
    assert!(0 < bar(120) && bar(120) < bar(600), "{} {}", bar(120), bar(600));
    let screen = after("steady", "4l", 120);
    assert!(
        screen
            .find("late")
            .iter()
            .any(|at| Some(screen.buf[*at].fg) == fault_colour() && at.y < 24),
        "{}",
        screen.text()
    );
}

/// Clicks on the last place where the screen has a text.
fn click(run: &mut Run<'_>, size: (u16, u16), text: &str) {
    let screen = Screen::of(run, size);
    let at = *screen.find(text).last().unwrap_or_else(|| panic!("{}", screen.text()));
    (run.state.size, run.state.drawn) = (size, screen.drawn);
    input(&mut run.state, Event::Mouse(Mouse::Press, Position::new(at.x + 1, at.y)));
    run.advance(1);
}

#[test]
fn the_cards_the_fault_keys_and_the_hint_can_be_clicked() {
    for size in [USUAL, (80, 24)] {
        let mut tally = Tally::default();
        let mut run = Run::open("steady", 1, &mut tally);
        let class = |run: &mut Run<'_>| {
            faults::class(&run.lab().run.faults.last().expect("a fault").0.spec).digit
        };
        click(&mut run, size, "n4 follower");
        click(&mut run, size, "1 crash-stop");
        assert_eq!(
            (class(&mut run), run.lab().run.snapshot.nodes[3].process_state),
            ('1', ProcessState::Down)
        );
        click(&mut run, size, "0 heal");
        run.advance(500);
        (run.state.toast, run.lab().run.event) = (None, None);
        for (hint, digit) in [("Crash the leader", '1'), ("Make the leader lie", '6')] {
            click(&mut run, size, hint);
            assert_eq!(class(&mut run), digit);
            run.press("0");
            run.advance(1_000);
        }
        click(&mut run, size, "Partition the leader");
        assert_eq!(class(&mut run), '8', "the hint has two keys");
        // A class with variants opens its menu, whose items are not taken for keys.
        click(&mut run, size, "3 omission");
        click(&mut run, size, "receive omission");
        assert_eq!(run.lab().run.faults[4].0.spec.title(), "receive omission");
    }
}
