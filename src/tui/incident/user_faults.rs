//! The faults that the user injects during a replay, about which the incident file knows nothing.

use crate::lab::session::service_samples::PERIOD;
use crate::lab::text::fault_descriptions;
use crate::lab::{FaultStatus, Names, Origin};

use crate::tui::lab::Lab;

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

pub(super) fn list(lab: &Lab) -> Vec<UserFault> {
    let session = lab.session();
    let services = |fault| {
        let (names, targets) =
            (Names::of(session.scenario()), session.targets_of(fault).unwrap_or_default());
        let service = |name: &str| name.split('.').next().unwrap_or(name).to_owned();
        targets.iter().filter_map(|it| names.name(*it).map(&service)).collect()
    };
    let own = lab.faults.iter().filter(|(fault, _)| fault.origin == Origin::Hand);
    let described = own.map(|(fault, status)| UserFault {
        sample: (fault.at.0 / PERIOD.0) as usize,
        class: crate::faults::class(&fault.spec).title(),
        effect: Names::of(session.scenario()).tell(&fault_descriptions::broke(session, fault)),
        services: services(fault.id),
        is_healed: *status == FaultStatus::Healed,
    });
    described.collect()
}
