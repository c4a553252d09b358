//! When a fault stops being latent: at the first difference from the same run without it.
//!
//! That other run is the fault's `Control`, a fork of the world from just before the injection.
//!
//! A fault *touches* an event if it acts on it. That need not change what any node does, so a touch
//! alone does not activate a fault. A control costs nothing until the first touch. It then catches
//! up, and keeps in step with the run until their records differ.
//!
//! For each step of the run, the caller invokes `before_input` if the step is an input (an
//! injection, a heal or a change of a setting), then `note_influences`, and then `observe` for each
//! new record.

use std::collections::VecDeque;
use std::sync::Arc;

use faultlab_sim::kernel::director::Director;
use faultlab_sim::names::{Influence, Register};
use faultlab_sim::{
    CausalParent, EventId, EventKind, FaultId, Input, Instant, Record, TraceLevel, TraceSink,
};
use imbl::OrdMap;

use crate::simulation_driver::Driver;

/// The most latent faults that have a control. An older fault loses its control, and counts as
/// active as soon as it touches an event.
const CONTROLS_MAX: usize = 32;

#[derive(Clone, Debug, Default)]
pub(crate) struct Activations {
    /// For each active fault, the first record at which it changed the run.
    pub first: OrdMap<FaultId, EventId>,
    /// The latent faults, by the records that applied them.
    latent: OrdMap<EventId, FaultId>,
    controls: VecDeque<Control>,
    /// The touches that the kernel has reported without citing the fault in a record.
    influences: Vec<Touch>,
    /// The records of the latest instant. A control that catches up has to start with these.
    recent: Vec<Record>,
}

/// An event that a fault has touched.
#[derive(Clone, Copy, Debug)]
struct Touch {
    event: EventId,
    at: Instant,
    /// The record that applied the fault.
    cause: EventId,
}

/// The run as it would have been without `fault`.
#[derive(Clone, Debug)]
struct Control {
    fault: FaultId,
    driver: Arc<Driver>,
    /// The first record that the two runs need not share.
    forked: EventId,
    /// How many of the real run's inputs have been passed on to the control.
    inputs: usize,
    /// The latest event that the fault has touched. Until there is one, the control does not run.
    touched: Option<EventId>,
    /// Records that the control has produced, and the real run has yet to match.
    expected: VecDeque<Record>,
}

/// Returns whether a record can count as a difference. A fault's own records cannot, and a timer or
/// a flipped bit counts only by what follows from it. A search for missing values is no event of
/// the run.
const fn is_compared(record: &Record) -> bool {
    !matches!(
        record.what,
        EventKind::Injected(_)
            | EventKind::PrimitiveApplied { .. }
            | EventKind::Healed(_)
            | EventKind::Corrupted { .. }
            | EventKind::Fired { .. }
            | EventKind::Missing(_)
    )
}

impl Activations {
    /// Forks a control if `run` is about to inject a fault.
    pub(crate) fn before_input(&mut self, run: &Driver, input: &Input) {
        // A script line gets no control. Lines wait for each other, so the script could not run
        // with one of them left out.
        let Input::Inject(fault, _) = input else { return };
        if self.controls.len() == CONTROLS_MAX {
            self.controls.pop_front();
        }
        self.controls.push_back(Control::fork(run, *fault));
    }

    pub(crate) fn has_touched(&self, fault: FaultId) -> bool {
        self.first.contains_key(&fault)
            || self
                .controls
                .iter()
                .any(|control| control.fault == fault && control.touched.is_some())
    }

    /// Takes the kernel's notes on the events that faults have touched.
    pub(crate) fn note_influences(&mut self, influences: Vec<Influence>, now: Instant) {
        for Influence { record, applied } in influences {
            self.influences.push(Touch { event: record, at: now, cause: applied });
        }
    }

    /// Reads a record of the step that `run` has just taken.
    pub(crate) fn observe(&mut self, record: &Record, run: &Driver) {
        // A `PrimitiveApplied` record applies a fault. The events that the fault touches cite that
        // record.
        if let EventKind::PrimitiveApplied { fault, .. } = record.what
            && !self.first.contains_key(&fault)
        {
            self.latent.insert(record.id, fault);
            // If a script's fault holds back a message, activate the fault now. No record would
            // show the difference until the message arrives.
            if Director::of(run.world()).is_some_and(|director| director.holds(fault)) {
                self.activate(fault, record.id);
            }
        }
        self.observe_touches(record, run);
        if self.controls.is_empty() {
            return;
        }

        self.compare_with_controls(record, run);
        // Remember the records of this instant, for a control that starts later in the same
        // instant.
        self.recent.retain(|earlier| earlier.at == record.at);
        self.recent.push(record.clone());
    }

    /// Activates each fault whose control differs from the run at this record.
    fn compare_with_controls(&mut self, record: &Record, run: &Driver) {
        let mut differences = Vec::new();
        for control in &mut self.controls {
            if let Some(first) = control.difference(record, run) {
                differences.push((control.fault, first));
            }
        }
        for (fault, first) in differences {
            self.activate(fault, first);
        }
    }

    /// Handles the touches up to this record: those that the kernel has reported, and those that
    /// the record cites.
    fn observe_touches(&mut self, record: &Record, run: &Driver) {
        while let Some(index) = self.influences.iter().position(|touch| touch.event <= record.id) {
            let touch = self.influences.remove(index);
            self.note_touch(touch, run);
        }

        // A search for missing values cites the latest fault, whether or not that has acted.
        let is_about_fault = matches!(
            record.what,
            EventKind::PrimitiveApplied { .. } | EventKind::Healed(_) | EventKind::Missing(_)
        );
        if is_about_fault || self.latent.is_empty() {
            return;
        }
        for parent in &record.because {
            // Only a definite cause counts. `LackOf` names a possible one.
            if let CausalParent::Of(cause) = *parent {
                self.note_touch(Touch { event: record.id, at: record.at, cause }, run);
            }
        }
    }

    /// Notes a touch, if its cause is a latent fault. The first touch starts the fault's control.
    fn note_touch(&mut self, touch: Touch, run: &Driver) {
        let Some(fault) = self.latent.get(&touch.cause).copied() else { return };
        // Without a control there is nothing to compare with, so the touch activates the fault.
        let Some(control) = self.controls.iter_mut().find(|control| control.fault == fault) else {
            self.activate(fault, touch.event);
            return;
        };
        let is_running = control.touched.is_some();
        control.touched = Some(touch.event);
        if is_running {
            return;
        }

        control.catch_up(touch.at, run);
        // The run may already have produced records at the instant of the touch.
        for record in &self.recent {
            if record.at < touch.at || record.id < control.forked {
                continue;
            }
            if control.difference(record, run).is_some() {
                self.activate(fault, touch.event);
                return;
            }
        }
    }

    fn activate(&mut self, fault: FaultId, record: EventId) {
        self.first.insert(fault, record);
        self.controls.retain(|control| control.fault != fault);
        self.latent = self.latent.clone().into_iter().filter(|(_, id)| *id != fault).collect();
    }
}

impl Control {
    fn fork(run: &Driver, fault: FaultId) -> Control {
        let mut driver = run.clone();
        // Drop the pending inputs, since `follow` passes them on as the real run applies them. Drop
        // the `Register` too, which holds the display names of values.
        driver.plan([]);
        Register::remove(driver.world_mut());
        Control {
            fault,
            driver: Arc::new(driver),
            forked: run.world().next_record(),
            inputs: run.applied(),
            touched: None,
            expected: VecDeque::new(),
        }
    }

    /// Schedules the inputs that the run has applied since the last call, except those of this
    /// control's fault. Returns the driver.
    fn follow(&mut self, run: &Driver) -> &mut Driver {
        let driver = Arc::make_mut(&mut self.driver);
        if self.inputs < run.applied() {
            let mut pending = driver.scheduled_inputs()[driver.applied()..].to_vec();
            for timed in &run.scheduled_inputs()[self.inputs..run.applied()] {
                let is_omitted_fault = matches!(
                    timed.input,
                    Input::Inject(fault, _) | Input::Heal(fault) if fault == self.fault
                );
                if !is_omitted_fault {
                    pending.push(timed.clone());
                }
            }
            driver.plan(pending);
            self.inputs = run.applied();
        }
        driver
    }

    /// Runs through the time before `at`, in which the fault has touched nothing.
    fn catch_up(&mut self, at: Instant, run: &Driver) {
        let Some(before) = at.0.checked_sub(1) else { return };
        let driver = self.follow(run);
        let mut sink = TraceSink::new(TraceLevel::Nothing);
        while driver.step(Instant(before), &mut sink) {}
    }

    /// Runs until it has a record to compare, but not beyond `until`.
    fn fill_expected(&mut self, until: Instant, run: &Driver) {
        let mut sink = TraceSink::new(TraceLevel::Everything);
        while self.expected.is_empty() {
            if !self.follow(run).step(until, &mut sink) {
                break;
            }
            self.expected.extend(sink.records.drain(..).filter(is_compared));
        }
    }

    /// Compares the real run's next record with the control's. If the runs differ, returns the
    /// event at which the difference began. Returns `None` while the fault has touched nothing.
    fn difference(&mut self, record: &Record, run: &Driver) -> Option<EventId> {
        let touched = self.touched?;
        if let Some(before) = record.at.0.checked_sub(1) {
            self.fill_expected(Instant(before), run);
        }
        // The control has an earlier record that the real run never produced. `record` may be
        // unrelated to that, so date the difference from the latest touch.
        if self.expected.front().is_some_and(|missing| missing.at < record.at) {
            return Some(touched);
        }

        if !is_compared(record) {
            return None;
        }
        self.fill_expected(record.at, run);
        match self.expected.pop_front() {
            Some(expected) if expected.who == record.who && expected.what == record.what => None,
            _ => Some(record.id),
        }
    }
}
