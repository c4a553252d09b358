#!/usr/bin/env bash
# Regenerates the screenshots from real runs, into the given folder (default: this one).
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
# This profile reuses what `cargo slow` has built.
cargo run --quiet --locked --manifest-path "$here/../Cargo.toml" --profile slow \
    --example screenshots -- "${1:-$here}"
