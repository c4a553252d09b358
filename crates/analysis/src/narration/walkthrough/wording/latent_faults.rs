//! Says why a fault is still *latent*: it has been injected, but has had no effect yet.
//!
//! For example: "the fault waits for n2 to write to disk".

use faultlab_lab::assessment::{AssessedFault, Assessment, FaultEffect};
use faultlab_lab::text::fault_descriptions;
use faultlab_protocols::faults::{Change, Effect, FaultSpec};
use faultlab_sim::CorruptionSite;

/// Says why a fault has had no effect yet.
pub(super) fn why_latent(run: &Assessment<'_>, fault: &AssessedFault) -> Option<String> {
    let lacks_target = fault.targets.is_empty() && fault.effect != FaultEffect::ExtraLoad;
    if fault.is_armed || lacks_target {
        return Some(fault_descriptions::describe_effect(run.session, &fault.fault));
    }

    let target = fault_descriptions::names(&fault.targets, 1);
    // The Byzantine general has had an order to alter, but signatures have prevented that.
    let is_signed = run.session.snapshot().switches.contains(&("signatures", true));
    if is_signed
        && fault.effect == FaultEffect::FalseMessages
        && run.session.has_touched(fault.fault.id)
    {
        return Some(format!("{target} cannot alter an order that others have signed"));
    }
    Some(format!("the fault waits for {}", activating_event(fault, &target)?))
}

/// Describes the event that would activate a latent fault, so that it can follow "waits for".
///
/// The first arms are for particular types of fault. The others go by the fault's effect.
fn activating_event(fault: &AssessedFault, target: &str) -> Option<String> {
    use FaultEffect as E;
    use FaultSpec as F;
    let event = match (fault.fault.spec.inner(), fault.effect) {
        (F::Leak { .. }, _) => format!("a request once {target} is short of memory"),
        (F::FlipBit { place: CorruptionSite::Disk, .. }, _) => {
            format!("{target} to read the value, as at a restart")
        }
        (F::FlipBit { place: CorruptionSite::Memory, .. }, _) => {
            format!("{target} to use the damaged value")
        }
        (F::GrayContent { .. }, _) => format!("a read at {target} that it can falsify"),
        _ if fault.is_partition() => "a message from one side to the other".to_owned(),
        (F::ChannelOmission { .. } | F::SlowLink { .. } | F::Scripted { .. }, _) => {
            "a message on the faulty link".to_owned()
        }
        (F::EarlyAnswer { .. } | F::FullDisk { .. }, _) | (_, E::PendingWrites) => {
            format!("{target} to write to disk")
        }
        (F::Config { change: Change::NoSync, .. }, _) | (_, E::UnsyncedWrites) => {
            format!("{target} to crash after a write")
        }
        (_, E::LostOutbound) => format!("a message from {target} that it can drop"),
        (F::Correlated { effect: Effect::Poison, .. } | F::Config { .. }, E::NodesDown)
        | (_, E::LostInbound | E::LostBothWays | E::DelayedMessages) => {
            format!("{target} to receive a message")
        }
        (_, E::NodesDown | E::Paused) => return None,
        (_, E::WrongClock) => format!("{target} to rely on the clock"),
        (_, E::DroppedRequests | E::DelayedRequests | E::StaleData) => {
            format!("a client's request to {target}")
        }
        (_, E::CorruptData | E::ConflictingMessages | E::FalseMessages) => {
            format!("a message from {target} that it can alter")
        }
        (_, E::ReplayedMessages) => format!("a message from {target} that it can repeat"),
        (_, E::ExtraLoad) => "the clients' next request".to_owned(),
        (_, E::WrongSettings) => format!("{target} to use the changed setting"),
    };
    Some(event)
}
