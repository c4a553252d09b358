//! The faults that the user injects during a replay, about which the incident file knows nothing.

use faultlab_lab::session::service_samples::PERIOD;
use faultlab_lab::text::fault_descriptions;
use faultlab_lab::{FaultStatus, Names, Origin};
use faultlab_sim::Address;

use crate::tui::lab::Run;

pub(super) struct UserFault {
    /// The sample after which it was injected.
    pub sample: usize,
    pub class: &'static str,
    /// What it did, such as `resolver.1 crashed`.
    pub effect: String,
    /// The services whose instances it targets.
    pub services: Vec<String>,
    pub is_healed: bool,
}

/// Lists the faults that the user injected (`Origin::User`), including those that are healed.
pub(super) fn list(run: &Run) -> Vec<UserFault> {
    let session = &run.session;
    let mut user_faults = Vec::new();
    for (fault, status) in &run.faults {
        if fault.origin != Origin::User {
            continue;
        }
        let names = Names::of(session.scenario());
        let targets = session.targets_of(fault.id).unwrap_or_default();
        user_faults.push(UserFault {
            sample: (fault.at.0 / PERIOD.0) as usize,
            class: faultlab_protocols::faults::class(&fault.spec).title(),
            effect: names.substitute_names(&fault_descriptions::describe_effect(session, fault)),
            services: targets.iter().filter_map(|&target| service_name(&names, target)).collect(),
            is_healed: *status == FaultStatus::Healed,
        });
    }
    user_faults
}

/// Returns the name of an instance's service: `resolver` for `resolver.1`.
fn service_name(names: &Names, instance: Address) -> Option<String> {
    let name = names.name(instance)?;
    let service = name.split_once('.').map_or(name, |(service, _)| service);
    Some(service.to_owned())
}
