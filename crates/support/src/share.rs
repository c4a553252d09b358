//! Lets a long sweep run a share of its cases, so that CI stays short.

/// Keeps the cases that `FAULTLAB_SHARE` selects, such as `2/4` for the second quarter, or all of
/// them if it is not set. The shares together contain every case once.
pub fn share<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    let text = std::env::var("FAULTLAB_SHARE").unwrap_or_else(|_| "1/1".to_owned());
    let parsed = text.split_once('/').and_then(|(k, n)| Some((k.parse().ok()?, n.parse().ok()?)));
    let Some((part, parts)) = parsed.filter(|(part, parts)| (1..=*parts).contains(part)) else {
        panic!("FAULTLAB_SHARE is `{text}`; expected a share such as 2/4");
    };
    // Rotate within each group, because sweeps often choose a protocol by a seed's remainder.
    let is_kept = move |index: usize| (index + index / parts) % parts + 1 == part;
    cases.into_iter().enumerate().filter(move |(index, _)| is_kept(*index)).map(|(_, case)| case)
}
