//! Checks that no view labels a crashed, paused or partitioned node as gray or as a false alarm.

use faultlab::testing::lab::Lab;
use faultlab::testing::{Pane, RunView, Selection, Theme, ViewOptions};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{RunCommand, Session, read_scenario};
use faultlab_protocols::faults::{Cut, FaultSpec, Target};
use faultlab_sim::{Address, Span};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

const N1: Address = Address::Node(1);

/// Returns the text of the details panes, the sequence diagram and the narration.
fn shown(lab: &Lab) -> String {
    let (session, active) = (lab.session(), lab.session().active_findings());
    let (snapshot, faults) = (&lab.run.snapshot, &lab.run.faults);
    let moment = RunView { session, snapshot, active_findings: &active, faults, chains: &[] };
    let theme = Theme::default();
    let mut options = ViewOptions::at_rest(&theme);
    options.target = Selection::Member(N1);
    let mut text = lab.status_line.text.clone();
    let mut add = |draw: &dyn Fn(Rect, &mut Buffer)| {
        let mut buf = Buffer::empty(Rect::new(0, 0, 120, 24));
        draw(buf.area, &mut buf);
        for row in buf.content.chunks(120) {
            text.push('\n');
            text += row.iter().map(Cell::symbol).collect::<String>().trim_end();
        }
    };
    // Skip the log pane, because it shows a process-wide log that other tests also write to.
    for view in
        faultlab::testing::overview::details::VIEWS.iter().filter(|view| view.pane() != Pane::Log)
    {
        add(&|area, buf| view.render(&moment, &options, area, buf, &mut Vec::new()));
    }
    add(&|area, buf| {
        faultlab::testing::views::sequence_diagram::draw(
            &moment,
            &options,
            None,
            area,
            buf,
            &mut Vec::new(),
        );
    });
    text
}

/// Injects a fault for 4 s and samples the screen every 400 ms for 8 s. Returns the text of each
/// frame, and whether an oracle reported a gray failure.
fn frames(fault: FaultSpec) -> (Vec<String>, bool) {
    let text = builtin::find("steady").expect("it is built in");
    let mut session = Session::new(read_scenario("steady", text).expect("it is valid"), 1);
    session.advance_to(session.clock() + Span::millis(600), u64::MAX);
    session.apply(RunCommand::Inject { fault, heal_after: Some(Span::secs(4)) });
    let mut lab = Lab::new(session, "outage".to_owned());
    let frames = (0..20).map(|_| {
        lab.simulate_to(lab.session().clock() + Span::millis(400), u64::MAX);
        lab.refresh();
        shown(&lab)
    });
    let frames = frames.collect();
    (frames, lab.session().signals().any(|signal| signal.property() == "gray failure"))
}

#[test]
#[ignore = "slow"]
fn a_node_with_a_plain_outage_is_never_gray_or_a_false_alarm() {
    let cuts = [Cut::Complete, Cut::CannotSend, Cut::CannotReceive];
    let partitions = cuts.map(|kind| FaultSpec::Partition { kind, isolate: Target::Node(N1) });
    let pause = FaultSpec::Pause { node: Target::Node(N1), lasts: None };
    let crash = FaultSpec::CrashStop { node: Target::Node(N1) };
    let mut was_gray_to_an_oracle = false;
    for fault in partitions.into_iter().chain([pause, crash]) {
        let (frames, is_reported) = frames(fault.clone());
        was_gray_to_an_oracle |= is_reported;
        for frame in frames {
            let mislabels = frame.contains("gray") || frame.contains("false alarm");
            assert!(!mislabels, "{fault}:\n{frame}");
            assert!(
                !frame.contains(" on time") && !frame.contains("0 us ago"),
                "{fault}:\n{frame}"
            );
        }
    }
    assert!(was_gray_to_an_oracle, "the faults no longer provoke the label");
}

#[test]
#[ignore = "slow"]
fn the_lanes_name_the_class_and_variant_of_a_fault_and_the_class_of_a_failure() {
    let fault = FaultSpec::Partition { kind: Cut::Complete, isolate: Target::Leader };
    let frame = &frames(fault).0[1];
    for name in ["F1 complete partition", "Timing: slow", "250 ms"] {
        assert!(frame.contains(name), "no `{name}` in\n{frame}");
    }
}
