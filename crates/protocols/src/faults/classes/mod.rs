//! The catalogue of failure classes: one file per class, with its variants.

pub mod byzantine;
pub mod configuration;
pub mod correlated;
pub mod crash_recovery;
pub mod crash_stop;
pub mod gray;
pub mod omission;
pub mod overload;
pub mod partition;
pub mod service_variants;
pub mod silent_corruption;
pub(crate) mod software_bug;
pub mod timing;
