//! Random diagrams, read back from the screen.

use faultlab_sim::rng::mix;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::order::{Entry, Timing};
use super::*;
use crate::tui::widgets::theme::Theme;

fn arrow(at: u32, (from, to): (usize, usize), delivery: Delivery, text: &str) -> Row {
    Row::new(at, from, Shape::Arrow(vec![End { to, delivery, leg: Leg::Whole }]), text.to_owned())
}

fn of(count: usize, entries: &[Entry]) -> Sequence {
    let lifeline = |number| Lifeline {
        role: "follower".to_owned(),
        epoch: Some(("term", 3)),
        ..Lifeline::named(format!("n{number}"))
    };
    let mut sequence =
        Sequence { lifelines: (1..=count).map(lifeline).collect(), ..Sequence::default() };
    sequence.arrange(entries);
    sequence
}

fn screen(
    sequence: &Sequence,
    bars: Bars<'_>,
    options: Options,
    size: (u16, u16),
) -> (Vec<String>, Drawing) {
    let (theme, area) = (Theme::default(), Rect::new(0, 0, size.0, size.1));
    let mut buf = Buffer::empty(area);
    let drawing =
        sequence.draw(bars, options, area, &mut Canvas { buf: &mut buf, theme: &theme, area });
    let line = |y| (0..size.0).map(|x| buf[(x, y)].symbol()).collect();
    ((0..size.1).map(line).collect(), drawing)
}

/// Each message has a name of its own, of up to 24 letters.
fn random(seed: u64) -> Sequence {
    let draw = |salt: u64, below: u64| (mix(seed * 10_000 + salt) % below) as usize;
    let count = 2 + draw(0, 6);
    let entry = |number: u64| {
        let draw = |salt: u64, below: usize| draw(number * 10 + salt, below as u64);
        let (from, at) = (draw(0, count), number as u32 * 10);
        let to = (from + 1 + draw(1, count - 1)) % count;
        let fates = [
            Delivery::Delivered,
            Delivery::Lost(Loss::OnTheWay),
            Delivery::Lost(Loss::AtSender),
            Delivery::InFlight,
            Delivery::Held,
        ];
        let row = arrow(
            at,
            (from, to),
            fates[draw(2, 5)],
            &format!("M{number}{}", "x".repeat(draw(3, 22))),
        );
        let sent = at.saturating_sub(1 + draw(4, 60) as u32);
        Entry { row, timing: Timing::Message { sent, is_delayed: draw(5, 3) == 0 } }
    };
    of(count, &(1..2 + draw(1, 30) as u64).map(entry).collect::<Vec<_>>())
}

#[test]
fn every_visible_message_has_its_whole_name_and_the_focus_is_visible() {
    for seed in 0..150 {
        let sequence = random(seed);
        let focus = Some((mix(seed) % sequence.rows.len() as u64) as usize);
        for size in [(78, 11), (118, 30)] {
            let (lines, drawing) =
                screen(&sequence, &|_, _| None, Options { focus, ..Options::default() }, size);
            assert!(drawing.rows.iter().any(|it| Some(it.0) == focus), "{seed}");
            for (row, Rect { y, .. }) in drawing.rows {
                let near = lines[usize::from(y) - 1..=y.into()].join("\n");
                assert!(
                    near.contains(&sequence.rows[row].text),
                    "{seed}: {row}\n{}",
                    lines.join("\n")
                );
            }
        }
    }
}

#[test]
fn any_area_can_be_drawn_in() {
    for seed in 0..12 {
        for size in (0..44).flat_map(|width| [0, 2, 3, 4, 13].map(|height| (width, height))) {
            let options = Options { percent: (seed * 9) as u16, ..Options::default() };
            let (lines, drawing) = screen(&random(seed), &|_, _| None, options, size);
            assert!(drawing.overflows || lines[0].contains("n1"), "{seed} {size:?}");
        }
    }
}

#[test]
fn a_message_that_outlives_its_sender_leaves_above_the_crash() {
    let crash = Row::new(5, 0, Shape::Note(Some('╳'), StyleRole::Active), "crashed".to_owned());
    let timing = Timing::Message { sent: 2, is_delayed: false };
    let entries = [
        Entry { row: crash, timing: Timing::StateChange },
        Entry { row: arrow(9, (0, 1), Delivery::Delivered, "ok"), timing },
    ];
    let bar = Bar { glyph: '┇', style: StyleRole::Active, word: "crashed", remark: "" };
    let bars = |lifeline, at| (lifeline == 0 && at >= 5).then_some(bar);
    let (lines, _) = screen(&of(2, &entries), &bars, Options::default(), (60, 20));
    let line = |text: &str| lines.iter().position(|it| it.contains(text)).expect(text);
    assert!(line("╮") < line("crashed") && line("crashed") < line("╰►"), "{lines:#?}");
    assert!(lines[line("╮")..line("╰►")].iter().skip(1).all(|it| it.contains('┊')), "{lines:#?}");
    // The bar starts at the crash, and goes on to the bottom.
    assert!(line("┇") == line("╳") + 1 && lines[19].contains('┇'), "{lines:#?}");
    assert!(lines[1].contains("follower, term 3"));
}

#[test]
fn close_lifelines_keep_the_role_and_the_term_of_a_leader() {
    let mut sequence = of(5, &[]);
    (sequence.lifelines[1].role, sequence.lifelines[1].role_style) =
        ("leader".to_owned(), StyleRole::Leader);
    for width in 40..=120 {
        let (lines, _) = screen(&sequence, &|_, _| None, Options::default(), (width, 6));
        let headings = lines[..2].concat();
        let terms = headings.matches("term 3").count() + headings.matches(" t3").count();
        assert!(terms == 5 && headings.contains("leader"), "{lines:#?}");
    }
}
