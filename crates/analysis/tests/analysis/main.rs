//! Tests of cause analysis and of the experiments, on whole scenarios.

mod causes {
    mod blame;

    mod containment;
    mod explanations;
    mod facebook;
    mod remedies;
    mod service_graphs;
    mod truthfulness;

    mod wording_independence;
}

mod experiments {
    mod matrix;
    mod published_results;
}
