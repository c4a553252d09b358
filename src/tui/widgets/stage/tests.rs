//! Checks the drawn cells against what a stage was asked to show.

use std::collections::BTreeSet;

use faultlab_sim::rng::mix;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect, Size};

use super::*;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The areas of a ring, each with the size of its cards.
const RINGS: [((u16, u16), Size); 4] = [
    ((78, 12), Size::new(16, 3)),
    ((66, 19), Size::new(18, 4)),
    ((118, 19), Size::new(26, 4)),
    ((132, 34), Size::new(26, 5)),
];

/// Returns a stage with these nodes, followed by a card for the clients.
fn cluster(nodes: usize, size: Size) -> Stage {
    let cards = (1..=nodes).map(|node| Card::new(format!("n{node}"), size));
    let cards = cards.chain([Card::new("clients", Size::new(11, 2))]).collect();
    Stage { cards, outsiders: vec![nodes], ..Stage::default() }
}

fn packet(from: usize, to: usize, label: &str) -> Packet {
    Packet {
        from,
        to,
        labels: vec![label.to_owned()],
        names: Vec::new(),
        mark: '●',
        colours: Colours { line: StyleRole::Text, label: StyleRole::Title },
        delivery: Delivery::Delivered,
        progress: 0.5,
        is_whole: false,
    }
}

fn wall(members: Vec<usize>) -> Fence {
    Fence { kind: FenceKind::Wall, members, labels: Vec::new(), gates: Vec::new() }
}

struct Picture {
    buf: Buffer,
    drawing: Drawing,
}

impl Picture {
    fn of(stage: &Stage, (width, height): (u16, u16)) -> Picture {
        let (area, theme) = (Rect::new(3, 2, width, height), Theme::default());
        let mut buf = Buffer::empty(area);
        let seating = stage.ring(area).expect("the cards fit");
        let drawing = stage.draw(&seating, &mut Canvas { buf: &mut buf, theme: &theme, area });
        Picture { buf, drawing }
    }

    fn find(&self, glyphs: &str) -> Vec<Position> {
        self.buf.area.positions().filter(|at| glyphs.contains(self.buf[*at].symbol())).collect()
    }

    fn text(&self) -> String {
        let row = |row: Rect| row.positions().map(|at| self.buf[at].symbol()).collect::<String>();
        self.buf.area.rows().map(|it| row(it) + "\n").collect()
    }

    /// Returns the distance from a cell to a card, in cells.
    fn distance(&self, at: Position, card: usize) -> u16 {
        distance(at, self.drawing.cards[card].frame)
    }
}

fn distance(at: Position, to: Rect) -> u16 {
    let across = at.x.abs_diff(at.x.clamp(to.x, to.right() - 1));
    across.max(at.y.abs_diff(at.y.clamp(to.y, to.bottom() - 1)))
}

fn pairs(cards: usize) -> impl Iterator<Item = (usize, usize)> {
    (0..cards * cards).map(move |it| (it / cards, it % cards)).filter(|(from, to)| from != to)
}

#[test]
fn cards_stay_inside_and_apart_or_the_ring_is_refused() {
    let mut seated = 0;
    for seed in 0..600 {
        let draw = |purpose: u64, below: u16| (mix(mix(seed) ^ purpose) % u64::from(below)) as u16;
        let size = Size::new(13 + draw(1, 14), 2 + draw(2, 4));
        let mut stage = cluster(1 + usize::from(draw(3, 9)), size);
        stage.outsiders.truncate(draw(4, 2).into());
        stage.cards[0].lines = vec![Vec::new(); draw(5, 9).into()];
        let area = Rect::new(draw(6, 5), draw(7, 5), 20 + draw(8, 120), 3 + draw(9, 30));
        let Some(seating) = stage.ring(area) else { continue };
        seated += 1;
        let frames = ring::grown(&seating, &stage.cards);
        for (index, frame) in frames.iter().enumerate() {
            assert_eq!(frame.intersection(area), *frame, "seed {seed}");
            assert!(!frames[..index].iter().any(|it| it.intersects(*frame)), "seed {seed}");
        }
    }
    assert!(seated > 300, "{seated}");
}

#[test]
fn a_moving_message_keeps_its_label_from_sender_to_receiver() {
    for ((area, size), (from, to)) in RINGS.into_iter().zip([(0, 3), (1, 2), (2, 4), (5, 0)]) {
        let (mut stage, mut marks) = (cluster(5, size), Vec::new());
        for step in 0..10_u8 {
            let progress = f32::from(step) * 0.111;
            stage.packets = vec![Packet { progress, ..packet(from, to, "XXXXXXX") }];
            let picture = Picture::of(&stage, area);
            let [mark] = picture.find("●")[..] else { panic!("{}", picture.text()) };
            let label = picture.find("X");
            let near = label.iter().map(|at| distance(mark, Rect::new(at.x, at.y, 1, 1))).min();
            assert!(label.len() == 7 && near <= Some(2), "{}", picture.text());
            marks.push([from, to].map(|card| picture.distance(mark, card)));
        }
        assert_eq!((marks[0][0], marks[9][1]), (1, 1), "{marks:?}");
    }
}

#[test]
#[ignore = "slow"]
fn an_arrow_joins_its_two_cards_and_meets_no_third() {
    for (area, size) in RINGS {
        for nodes in 2..=if area.0 < 70 { 5 } else { 7 } {
            for (from, to) in pairs(nodes + 1) {
                let mut stage = cluster(nodes, size);
                let arrow = Packet { progress: 1.0, is_whole: true, ..packet(from, to, "") };
                stage.packets = vec![Packet { labels: Vec::new(), ..arrow }];
                let picture = Picture::of(&stage, area);
                let frames: Vec<Rect> = picture.drawing.cards.iter().map(|it| it.frame).collect();
                let is_line = |at: &Position| {
                    picture.buf[*at].symbol() != " " && !frames.iter().any(|it| it.contains(*at))
                };
                // Follow the line back from its head. A card in the way would interrupt it.
                let mut reached = picture.find("►◄▲▼");
                assert_eq!(picture.distance(reached[0], to), 1, "{}", picture.text());
                let mut rest: Vec<Position> =
                    picture.buf.area.positions().filter(is_line).collect();
                let mut is_joined = false;
                while let Some(at) = reached.pop() {
                    is_joined |= picture.distance(at, from) == 1;
                    let here = Rect::new(at.x, at.y, 1, 1);
                    reached.extend(rest.extract_if(.., |it| distance(*it, here) <= 1));
                }
                assert!(is_joined && rest.is_empty(), "{from} to {to}\n{}", picture.text());
            }
        }
    }
}

#[test]
fn a_lost_message_dies_where_it_was_lost() {
    let (area, size) = RINGS[2];
    let cross = |loss: Loss, fences: Vec<Fence>| {
        let lost = Packet { delivery: Delivery::Lost(loss), progress: 1.0, ..packet(4, 2, "ping") };
        let picture = Picture::of(&Stage { packets: vec![lost], fences, ..cluster(5, size) }, area);
        let [at] = picture.find("╳")[..] else { panic!("{}", picture.text()) };
        let is_in_wall = picture.drawing.walls.iter().any(|it| it.contains(at));
        (picture.distance(at, 4), picture.distance(at, 2), is_in_wall)
    };
    assert!(matches!(cross(Loss::AtSender, Vec::new()), (..=3, 5.., false)));
    assert!(matches!(cross(Loss::OnTheWay, Vec::new()), (5.., 5.., false)));
    assert!(matches!(cross(Loss::AtReceiver, Vec::new()), (5.., 1, false)));
    assert!(matches!(cross(Loss::AtWall, vec![wall(vec![2])]), (5.., 2.., true)));
    assert!(matches!(cross(Loss::AtWall, vec![wall(vec![4])]), (2.., 5.., true)));
}

#[test]
#[ignore = "slow"]
fn a_wall_encloses_its_cards_and_no_others() {
    for (area, size) in RINGS {
        for (nodes, set) in
            (3..=5).flat_map(|nodes| (1_u32..1 << nodes).map(move |set| (nodes, set)))
        {
            let members: Vec<usize> = (0..nodes).filter(|node| set & 1 << node != 0).collect();
            if 2 * members.len() > nodes {
                continue;
            }
            let stage = Stage { fences: vec![wall(members.clone())], ..cluster(nodes, size) };
            let picture = Picture::of(&stage, area);
            let cards = &picture.drawing.cards;
            let is_wall = |at: Position| picture.drawing.walls.iter().any(|it| it.contains(at));
            let mut open = vec![cards[members[0]].name.as_position()];
            let mut inside = BTreeSet::new();
            while let Some(at @ Position { x, y }) = open.pop() {
                if picture.buf.area.contains(at) && !is_wall(at) && inside.insert(at) {
                    open.extend(
                        [(x + 1, y), (x - 1, y), (x, y + 1), (x, y - 1)].map(Position::from),
                    );
                }
            }
            let enclosed =
                (0..cards.len()).filter(|it| inside.contains(&cards[*it].name.as_position()));
            assert_eq!(enclosed.collect::<Vec<_>>(), members, "{}", picture.text());
        }
    }
}

#[test]
fn in_a_crowd_each_label_is_drawn_or_reported_and_no_card_is_touched() {
    let ((area, size), mut stage) = (RINGS[1], cluster(5, RINGS[1].1));
    let quiet = Picture::of(&cluster(5, size), area);
    let label = |(from, to): (usize, usize)| format!("m{from}{to}");
    stage.packets = pairs(6)
        .map(|it| Packet { is_whole: it.0 < 3, ..packet(it.0, it.1, &label(it)) })
        .collect();
    let picture = Picture::of(&stage, area);
    for (index, pair) in pairs(6).enumerate() {
        let is_drawn = picture.text().contains(&label(pair));
        assert_ne!(is_drawn, picture.drawing.unlabelled.contains(&index), "{}", picture.text());
    }
    for at in quiet.drawing.cards.iter().flat_map(|card| card.frame.positions()) {
        assert_eq!(picture.buf[at], quiet.buf[at], "{}", picture.text());
    }
}

#[test]
fn a_card_counts_the_lines_that_it_has_no_room_for() {
    let mut stage = cluster(5, Size::new(20, 3));
    stage.cards[0].lines =
        (1..=9).map(|it| vec![(StyleRole::Text, format!("line {it}"))]).collect();
    stage.cards[0].fault = vec!["a fault with a very long name".to_owned(), "omission".to_owned()];
    let picture = Picture::of(&stage, (78, 12));
    let (shown, text) = (picture.text().matches("line ").count(), picture.text());
    assert!(shown > 1 && text.contains(&format!(" +{} ", 9 - shown)), "{text}");
    assert!(text.contains(" omission "), "{text}");
}
