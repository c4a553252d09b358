#!/usr/bin/env bash
# Regenerates the screenshots from real runs, into the given folder (default: this one).
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
folder=${1:-$here}
# This profile reuses what `cargo slow` has built.
run() { cargo run --quiet --locked --manifest-path "$here/../Cargo.toml" --profile slow "$@"; }
run --example screenshots -- "$folder"
run -- render leader-crash --from 4960ms --to 5260ms --svg "$folder/demo.svg"
run -- render facebook-2021 --brief --from 15:37 --to 15:55 --size 100x29 --svg "$folder/facebook.svg"
