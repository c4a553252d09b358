//! Published measurements of how long a Raft cluster has no leader after a crash.

use crate::experiments::harness::parameter::Bounds;
use crate::experiments::harness::table::{Cell, Row};

/// Citation for the published measurements, shown next to the measured results.
pub(crate) const SOURCE: &str = "Ongaro and Ousterhout, In search of an understandable consensus \
    algorithm, USENIX ATC 2014, figure 16 (Ongaro's dissertation, 2014, section 9.4): 5 servers, \
    1,000 trials per line, 100 for 150..150. The text states the median of 150..155, the maximum \
        of 150..200, and the mean and maximum of 12..24. The other values were read from the \
        figure, to about 1 ms.";

/// Column names for the values in `DOWNTIME_ROWS`, all in milliseconds.
const COLUMNS: [&str; 9] =
    ["min_ms", "p10_ms", "p25_ms", "median_ms", "mean_ms", "p75_ms", "p90_ms", "p99_ms", "max_ms"];

/// Time without a leader, in milliseconds, for each range of election timeouts in figure 16 of the
/// Raft paper. The 99th percentile for 150..150 is outside the plot and is stored as 0, meaning
/// unknown.
const DOWNTIME_ROWS: [(Bounds, [f64; 9]); 7] = [
    (
        (150.0, 150.0),
        [9_866.0, 19_972.0, 28_497.0, 41_111.0, 54_600.0, 60_675.0, 84_949.0, 0.0, 528_091.0],
    ),
    ((150.0, 151.0), [86.0, 434.0, 737.0, 1_199.0, 1_537.0, 1_944.0, 3_133.0, 6_013.0, 8_232.0]),
    ((150.0, 155.0), [85.0, 119.0, 154.0, 287.0, 345.0, 435.0, 609.0, 1_242.0, 2_143.0]),
    ((150.0, 175.0), [84.0, 107.0, 121.0, 141.0, 164.0, 164.0, 291.0, 467.0, 610.0]),
    ((150.0, 200.0), [87.0, 110.0, 125.0, 146.0, 156.0, 167.0, 194.0, 352.0, 513.0]),
    ((150.0, 300.0), [93.0, 125.0, 144.0, 171.0, 181.0, 208.0, 244.0, 415.0, 603.0]),
    ((12.0, 24.0), [15.0, 20.0, 24.0, 30.0, 35.0, 42.0, 53.0, 87.0, 152.0]),
];

/// Returns the Raft paper's measurements for a range of election timeouts, if it has any.
pub(crate) fn line(timeout_ms: Bounds) -> Option<Row> {
    let (_, numbers) = DOWNTIME_ROWS.iter().find(|(range, _)| *range == timeout_ms)?;
    let (low, high) = timeout_ms;
    let mut row = Row(vec![("timeout_ms", Cell::Text(format!("{low}..{high}")))]);
    let cell = |number: f64| if number > 0.0 { Cell::Number(number) } else { Cell::Unknown };
    row.0.extend(COLUMNS.into_iter().zip(numbers.map(cell)));
    Some(row)
}
