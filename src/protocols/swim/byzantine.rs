//! Message forgery by Byzantine members, and the effect of bit flips.

use super::message::{Claim, Health, MembershipUpdate, Message};
use super::state::State;
use super::{NEWS_MAX, Swim};
use crate::sim::{Address, ByzantineSigner, Flip, LieKind};

/// The incarnation number used in a forged claim that a member is dead. To refute a claim, the
/// member needs a higher number, and there is none.
const IRREFUTABLE_INCARNATION: u64 = u64::MAX;
/// Number of low bits of an incarnation number that can be flipped.
const FLIPPABLE_BITS: u64 = 40;

/// Returns `msg` with its membership updates forged according to the signer's `LieKind`:
///
/// - `Value`: sender `n2` declares the next member, `n3`, dead, with an irrefutable incarnation.
/// - `Contrary`: receiver `n2` is told that `n3` is suspect, `n3` is told that `n4` is, and so on.
/// - `Denial`: all updates that report a member as suspect or dead are removed.
pub(super) fn forge(
    swim: &Swim,
    state: &State,
    msg: &Message,
    to: Address,
    signer: &ByzantineSigner,
) -> Option<Message> {
    let mut forged = msg.clone();
    let after = |of: u16| of % swim.nodes + 1;
    let me = signer.me().node()?;
    let (of, claim) = match signer.lie_kind() {
        LieKind::Denial => {
            forged.news.retain(|update| update.claim.health == Health::Alive);
            return (forged != *msg).then_some(forged);
        }
        LieKind::Value => {
            (after(me), Claim { incarnation: IRREFUTABLE_INCARNATION, health: Health::Dead })
        }
        LieKind::Contrary => {
            let of = after(to.node()?);
            let incarnation = state.member(of).claim.incarnation;
            (of, Claim { incarnation, health: Health::Suspect })
        }
    };
    if of == me {
        return None;
    }
    // A claim needs the signature of the member that it is about (`of`). A Byzantine member cannot
    // forge a correct member's signature, so it reuses the last one seen from `of`.
    let seal = signer.sign(Address::Node(of), claim.incarnation);
    let seal = seal.or_else(|| state.member(of).seal);
    forged.news.retain(|update| update.of != of);
    forged.news.truncate(NEWS_MAX - 1);
    forged.news.insert(0, MembershipUpdate { of, claim, seal });
    Some(forged)
}

/// Flips a bit of an incarnation number.
pub(super) fn flip_bit(what: Flip<'_, Swim>, bit: u64) -> bool {
    let mask = 1 << (bit % FLIPPABLE_BITS);
    let index = (bit / FLIPPABLE_BITS) as usize;
    match what {
        Flip::State(state) => {
            let count = state.members.len().max(1);
            match state.members.keys().nth(index % count).copied() {
                None => state.incarnation ^= mask,
                Some(of) if of == state.me => state.incarnation ^= mask,
                Some(of) => {
                    if let Some(member) = state.members.get_mut(&of) {
                        member.claim.incarnation ^= mask;
                    }
                }
            }
            true
        }
        Flip::Stable(stable) => {
            stable.incarnation ^= mask;
            true
        }
        Flip::Msg(msg) => {
            let count = msg.news.len().max(1);
            let update = msg.news.get_mut(index % count);
            update.map(|update| update.claim.incarnation ^= mask).is_some()
        }
    }
}
