//! The keys that inject faults.
//!
//! Each *failure class*, such as a crash or a partition, has a digit key. Its *variants* are the
//! particular faults, each with a letter key in the menu that the digit opens.

use faultlab_lab::Scenario;
use faultlab_protocols::faults::classes::byzantine::BYZANTINE;
use faultlab_protocols::faults::classes::partition::{PARTITION, SPLIT};
use faultlab_protocols::faults::classes::service_variants::FOR_SERVICES;
use faultlab_protocols::faults::{Class, FAULTS, Variant};

/// Returns the fault classes bound to a digit. Most digits have one class, but two related classes
/// may share a digit.
pub(crate) fn classes(digit: char) -> impl Iterator<Item = &'static Class> {
    FAULTS.iter().copied().filter(move |class| class.digit == digit)
}

/// Returns the fault variants of the failure classes bound to a digit key. Pressing the digit twice
/// injects the first variant.
pub fn variants(digit: char) -> impl Iterator<Item = &'static Variant> {
    classes(digit).flat_map(|class| class.variants)
}

/// Lists the fault variants in the menu that a digit key opens, each with its failure class. A
/// service graph adds variants that are specific to services, and a cluster can be split in two.
pub(crate) fn menu_variants(
    digit: char,
    scenario: Option<&Scenario>,
) -> impl Iterator<Item = (&'static Class, &'static Variant)> + use<> {
    let mut menu = Vec::new();
    for class in classes(digit) {
        menu.extend(class.variants.iter().map(|variant| (class, variant)));
    }

    // Offer the extra fault variants for services only if `digit` already opens a menu. A digit
    // with one variant injects it at once, and adding a second would make it open a menu instead.
    let has_services = scenario.is_some_and(|scenario| scenario.services().is_some());
    let has_menu = classes(digit).any(|class| class.variants.len() > 1);
    if has_services && has_menu {
        let extras = FOR_SERVICES.iter().filter(|(class, _)| class.digit == digit);
        menu.extend(extras.map(|(class, variant)| (*class, variant)));
    }
    if digit == PARTITION.digit && !has_services {
        menu.push((&PARTITION, &SPLIT));
    }

    // The first Byzantine variant runs two copies of a node. In the Byzantine generals' protocol,
    // the copies of a commander do not share its clients, so one is merely silent. Put the second
    // variant first: it is the paper's traitor, which sends half of the lieutenants the opposite
    // order.
    if digit == BYZANTINE.digit && scenario.is_some_and(Scenario::is_byzantine_generals) {
        menu.swap(0, 1);
    }
    menu.into_iter()
}

/// Finds a fault variant that is available in `scenario`, by the digit key of its failure class and
/// its letter key.
pub(crate) fn offered_variant(
    digit: char,
    letter: char,
    scenario: Option<&Scenario>,
) -> Option<&'static Variant> {
    menu_variants(digit, scenario)
        .map(|(_, variant)| variant)
        .find(|variant| variant.letter == letter)
}

/// Finds a fault variant by the digit key of its failure class and its letter key.
#[cfg(test)]
pub(crate) fn variant(digit: char, letter: char) -> Option<&'static Variant> {
    variants(digit).find(|variant| variant.letter == letter)
}
