//! The circuit breaker state that clients report.

/// State of a circuit breaker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Circuit {
    /// Requests are allowed.
    Closed,
    /// Requests are rejected.
    Open,
    /// One trial request is allowed.
    HalfOpen,
}

impl Circuit {
    /// Returns the state's display name.
    pub const fn name(self) -> &'static str {
        match self {
            Circuit::Closed => "closed",
            Circuit::Open => "open",
            Circuit::HalfOpen => "half-open",
        }
    }
}
