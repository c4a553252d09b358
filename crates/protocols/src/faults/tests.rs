//! Consistency tests for the fault catalogue: the default fault of each variant must map back to
//! that variant, pass validation and compile to at least one primitive.

use std::collections::BTreeSet;

use faultlab_sim::{
    Address, CrashDurability, FaultPrimitive, NodeSelector, ProcessState, Span, StartCondition,
};

use super::*;

fn targets() -> Vec<Target> {
    let group = vec![Address::Node(1), Address::Node(3)];
    vec![Target::Leader, Target::NextLeader, Target::Node(Address::Node(5)), Target::Nodes(group)]
}

#[test]
fn every_variant_builds_a_valid_fault_with_a_plan() {
    for class in FAULTS {
        for variant in class.variants {
            for target in targets() {
                let spec = (variant.make)(&target, 5);
                assert_eq!(super::variant(&spec).name, variant.name);
                assert_eq!(super::class(&spec).digit, class.digit, "{}", variant.name);
                assert_eq!(check(&spec, 5), Ok(()), "{}", variant.name);
                let targets_nodes = variant.target_kinds != [TargetKind::Clients];
                assert_eq!(spec.target(), targets_nodes.then_some(&target));
                assert!(!plan(&spec, 5).steps.is_empty(), "{}", variant.name);
                let named = spec.to_string().contains(&target.to_string());
                assert_eq!(named, targets_nodes, "{spec}");
            }
        }
    }
}

#[test]
fn keys_and_names_are_unique() {
    let (mut names, mut titles, mut keys) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for class in FAULTS {
        for variant in class.variants {
            assert!(keys.insert((class.digit, variant.letter)), "{}", variant.name);
            assert!(names.insert(variant.name), "{}", variant.name);
            assert!(titles.insert(variant.title()), "{}", variant.name);
            assert!(variant.title().len() <= 22, "{}", variant.name);
            assert!(!variant.target_kinds.is_empty());
        }
    }
}

#[test]
fn every_primitive_waits_for_the_next_leader() {
    let targets_nodes = |variant: &&Variant| variant.target_kinds != [TargetKind::Clients];
    for variant in FAULTS.iter().flat_map(|class| class.variants).filter(targets_nodes) {
        let next = plan(&(variant.make)(&Target::NextLeader, 5), 5);
        assert!(
            next.steps.iter().all(|(cue, _)| *cue == StartCondition::OnLeader),
            "{}",
            variant.name
        );
        let now = plan(&(variant.make)(&Target::Leader, 5), 5);
        assert!(now.steps.iter().all(|(cue, _)| *cue == StartCondition::NOW), "{}", variant.name);
    }
}

#[test]
fn crash_recovery_sets_durability_first_and_lasts_for_its_downtime() {
    let node = Target::Node(Address::Node(2));
    let only = NodeSelector::Only(vec![Address::Node(2)]);
    let down = Span::millis(700);
    let power =
        (StartCondition::NOW, FaultPrimitive::Power { node: only.clone(), to: ProcessState::Down });
    let wiped = FaultSpec::CrashRecovery { node: node.clone(), disk: CrashDurability::Wiped, down };
    let disk = (
        StartCondition::NOW,
        FaultPrimitive::Disk { node: only, durability: CrashDurability::Wiped },
    );
    assert_eq!(plan(&wiped, 3).steps, [disk, power.clone()]);
    assert_eq!(plan(&wiped, 3).duration, Some(down));
    assert_eq!(wiped.to_string(), "crash n2 for 700ms, disk wiped");
    let kept = FaultSpec::CrashRecovery { node, disk: CrashDurability::Durable, down };
    assert_eq!(plan(&kept, 3).steps, [power], "a forgetful disk must still be able to forget");
}

#[test]
fn faults_round_trip_through_ron() {
    for variant in FAULTS.iter().flat_map(|class| class.variants) {
        for target in targets() {
            let spec = (variant.make)(&target, 5);
            let text = ron::to_string(&spec).expect("a fault is plain data");
            assert_eq!(ron::from_str::<FaultSpec>(&text), Ok(spec), "{text}");
        }
    }
}
