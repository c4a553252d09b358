//! Tests for the overview of a healthy cluster. `tests/interface/tui/overview.rs` covers faults.

use faultlab_lab::Session;
use faultlab_sim::Span;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

use super::headline::layout::wrap_explanation;
use super::*;
use crate::tui::input::keymap::Keymap;
use crate::tui::lab::{Lab, build_control_hints};
use crate::tui::screen::startup_options::first_run;
use crate::tui::views::view_inputs::{RunView, ViewOptions};
use crate::tui::widgets::theme::Theme;

/// Renders the overview as text, without trailing spaces.
fn drawn(lab: &Lab, (width, height): (u16, u16), theme: &Theme) -> String {
    let active = lab.session().active_findings();
    let run = RunView {
        session: lab.session(),
        snapshot: &lab.run.snapshot,
        active_findings: &active,
        faults: &lab.run.faults,
        chains: &lab.causes.chains,
    };
    let (options, keymap) = (ViewOptions::at_rest(theme), Keymap::default());
    let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
    let mut hits = Vec::new();
    draw(&run, &options, &build_control_hints::of_picture(&keymap), buf.area, &mut buf, &mut hits);
    for hit in hits {
        assert_eq!(hit.area.intersection(buf.area), hit.area, "{hit:?} lies on the screen");
    }
    let rows = buf.content.chunks(usize::from(width));
    let rows = rows.map(|row| row.iter().map(Cell::symbol).collect::<String>());
    rows.map(|row| row.trim_end().to_owned() + "\n").collect()
}

fn advance(lab: &mut Lab, millis: u64) {
    lab.simulate_to(lab.session().clock() + Span::millis(millis), u64::MAX);
    lab.refresh();
}

fn healthy_lab() -> Lab {
    let mut lab = Lab::new(Session::new(first_run(), 1), "first run".to_owned());
    advance(&mut lab, 1_000);
    lab
}

#[test]
fn healthy_cluster_is_reported_at_every_size() {
    let lab = healthy_lab();
    insta::assert_snapshot!("steady_80x24", drawn(&lab, (80, 24), &Theme::default()));
    let ascii = Theme::default().with_ascii(true);
    let plain = drawn(&lab, (100, 30), &ascii);
    assert!(plain.is_ascii(), "{plain}");
    for size in [(78, 22), (120, 36), (160, 48), (200, 60), (300, 100)] {
        let screen = drawn(&lab, size, &Theme::default());
        assert!(screen.contains("n1 leader"), "{screen}");
    }
}

#[test]
fn a_sentence_is_never_cut() {
    let captions = ["n1's rack lost power.".to_owned(), "n4 noticed. It took over.".to_owned()];
    let rows = |room, rows| wrap_explanation(&captions, room, rows).into_iter().map(|(_, row)| row);
    assert_eq!(rows(30, 2).collect::<Vec<_>>(), [captions[0].clone(), captions[1].clone()]);
    assert_eq!(rows(22, 2).collect::<Vec<_>>(), [captions[0].as_str(), "n4 noticed."]);
    assert_eq!(rows(22, 1).collect::<Vec<_>>(), [captions[0].as_str()]);
}
