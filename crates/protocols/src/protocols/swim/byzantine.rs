//! Message forgery by Byzantine members, and the effect of bit flips.
//!
//! Members gossip `Claim`s that a member is alive, suspect or dead, in the `updates` of each
//! message. A claim names an *incarnation*, a number that the accused member raises to refute it. A
//! `signature` is that member's signature on the incarnation.

use faultlab_sim::{Address, ByzantineSigner, Flip, LieKind};

use super::message::{Claim, Health, MembershipUpdate, Message};
use super::state::State;
use super::{NEWS_MAX, Swim};

/// The incarnation number used in a forged claim that a member is dead. To refute a claim, the
/// member needs a higher number, and there is none.
const IRREFUTABLE_INCARNATION: u64 = u64::MAX;
/// Number of low bits of an incarnation number that can be flipped.
const FLIPPABLE_BITS: u64 = 40;

/// Returns `msg` with its membership updates forged according to the signer's `LieKind`:
///
/// - `Value`: sender `n2` declares the next member, `n3`, dead, with an irrefutable incarnation.
/// - `Opposite`: receiver `n2` is told that `n3` is suspect, `n3` is told that `n4` is, and so on.
/// - `Denial`: all updates that report a member as suspect or dead are removed.
///
/// Returns `None` if there is nothing to forge.
pub(super) fn forge(
    swim: &Swim,
    state: &State,
    msg: &Message,
    to: Address,
    signer: &ByzantineSigner,
) -> Option<Message> {
    let mut forged = msg.clone();
    let next_member = |node: u16| node % swim.nodes + 1;
    let me = signer.me().node()?;
    let (accused, claim) = match signer.lie_kind() {
        LieKind::Denial => {
            forged.updates.retain(|update| update.claim.health == Health::Alive);
            return (forged != *msg).then_some(forged);
        }
        LieKind::Value => {
            (next_member(me), Claim { incarnation: IRREFUTABLE_INCARNATION, health: Health::Dead })
        }
        LieKind::Opposite => {
            let accused = next_member(to.node()?);
            let incarnation = state.member(accused).claim.incarnation;
            (accused, Claim { incarnation, health: Health::Suspect })
        }
    };
    // A Byzantine member does not accuse itself.
    if accused == me {
        return None;
    }

    // A claim needs the signature of the member that it is about. A Byzantine member cannot forge a
    // correct member's signature, so it reuses the last one seen from the accused.
    let signature = signer
        .sign(Address::Node(accused), claim.incarnation)
        .or_else(|| state.member(accused).signature);
    // Put the forged update first, in place of any real one about the accused, and stay within the
    // size limit of a message.
    forged.updates.retain(|update| update.of != accused);
    forged.updates.truncate(NEWS_MAX - 1);
    forged.updates.insert(0, MembershipUpdate { of: accused, claim, signature });
    Some(forged)
}

/// Flips a bit of an incarnation number in memory, on disk or in a message. Returns whether there
/// was such a number. `bit` selects both the number and the bit within it.
pub(super) fn flip_bit(what: Flip<'_, Swim>, bit: u64) -> bool {
    let mask = 1 << (bit % FLIPPABLE_BITS);
    let index = (bit / FLIPPABLE_BITS) as usize;
    match what {
        Flip::State(state) => {
            let count = state.members.len().max(1);
            let node = state.members.keys().nth(index % count).copied().unwrap_or(state.me);
            if node == state.me {
                state.incarnation ^= mask;
            } else if let Some(member) = state.members.get_mut(&node) {
                member.claim.incarnation ^= mask;
            }
        }
        Flip::Stable(stable) => stable.incarnation ^= mask,
        Flip::Msg(msg) => {
            let count = msg.updates.len().max(1);
            let Some(update) = msg.updates.get_mut(index % count) else { return false };
            update.claim.incarnation ^= mask;
        }
    }
    true
}
