//! Parallel execution of trials. Each trial has its own seed, and results are returned in trial
//! order.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use faultlab_sim::rng::mix;

/// Counters of the parallel jobs that this process has queued and completed, for the progress line.
static QUEUED: AtomicU64 = AtomicU64::new(0);
static COMPLETED: AtomicU64 = AtomicU64::new(0);

/// The progress of this process's parallel jobs.
#[derive(Clone, Copy)]
pub struct JobCounts {
    pub done: u64,
    /// The jobs that are waiting or running.
    pub queued: u64,
}

pub fn job_counts() -> JobCounts {
    let done = COMPLETED.load(Ordering::Relaxed);
    JobCounts { done, queued: QUEUED.load(Ordering::Relaxed).saturating_sub(done) }
}

/// The number of trials, their base seed and the number of threads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trials {
    /// Number of trials.
    pub count: u64,
    /// The base seed, from which each trial's seed is derived.
    pub seed: u64,
    /// Number of threads. Does not affect the results.
    pub threads: usize,
}

impl Trials {
    /// Runs every trial and returns the results in trial order.
    pub fn run<T: Send>(&self, trial: impl Fn(u64) -> T + Sync) -> Vec<T> {
        parallel_map(self.count as usize, self.threads, |number| trial(self.seed_of(number as u64)))
    }

    /// Runs every trial and counts those that return `true`.
    pub(crate) fn count_true(&self, trial: impl Fn(u64) -> bool + Sync) -> u64 {
        self.run(trial).into_iter().filter(|result| *result).count() as u64
    }

    /// Returns the seed of the trial with the given zero-based index.
    ///
    /// `mix` is a hash function, so neighbouring base seeds and indices give unrelated seeds.
    pub(crate) const fn seed_of(&self, number: u64) -> u64 {
        mix(mix(self.seed) ^ number)
    }
}

/// Runs `count` jobs on `threads` threads and returns the results in job order. Each thread takes
/// the next job as soon as it is free, which balances the load.
pub fn parallel_map<T: Send>(
    count: usize,
    threads: usize,
    job: impl Fn(usize) -> T + Sync,
) -> Vec<T> {
    let results: Vec<Mutex<Option<T>>> = (0..count).map(|_| Mutex::new(None)).collect();
    run_jobs(count, threads, &|number| {
        let result = job(number);
        *results[number].lock().expect("a trial does not panic") = Some(result);
    });
    results
        .into_iter()
        .map(|slot| slot.into_inner().ok().flatten().expect("every job has run"))
        .collect()
}

/// Calls `job` once for each number below `count`. It is not generic, so that the code for threads
/// is compiled only once.
fn run_jobs(count: usize, threads: usize, job: &(dyn Fn(usize) + Sync)) {
    QUEUED.fetch_add(count as u64, Ordering::Relaxed);
    let next = AtomicUsize::new(0);
    if threads <= 1 {
        // With one thread, run the jobs directly. The web build relies on this, because it cannot
        // spawn threads.
        return run_worker(&next, count, job);
    }
    std::thread::scope(|scope| {
        for _ in 0..threads.min(count) {
            scope.spawn(|| run_worker(&next, count, job));
        }
    });
}

/// Takes job numbers from the shared counter `next` and runs them, until none is left.
fn run_worker(next: &AtomicUsize, count: usize, job: &(dyn Fn(usize) + Sync)) {
    loop {
        let number = next.fetch_add(1, Ordering::Relaxed);
        if number >= count {
            return;
        }
        job(number);
        COMPLETED.fetch_add(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_of_results_does_not_depend_on_the_threads() {
        let seeds = |threads| Trials { count: 1_000, seed: 3, threads }.run(|seed| seed);
        let alone = seeds(1);
        assert_eq!(alone.len(), 1_000);
        assert_eq!(alone, seeds(4));
        assert_ne!(alone[0], alone[1]);
        assert_ne!(alone[0], Trials { count: 1, seed: 4, threads: 1 }.seed_of(0));
    }
}
