#!/usr/bin/env bash
# Regenerates the screenshots from real runs, into the given folder (default: this one).
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
folder=${1:-$here}
# `cargo run` would compile the library again for the program, without the features that the tests
# turn on. Built together, both reuse what `cargo slow` has built.
cargo build --quiet --locked --manifest-path "$here/../Cargo.toml" --profile slow --bins --example screenshots
built=${CARGO_TARGET_DIR:-$here/../target}/slow
"$built/examples/screenshots" "$folder"
"$built/faultlab" render leader-crash --from 4960ms --to 5260ms --svg "$folder/demo.svg"
"$built/faultlab" render facebook-2021 --brief --from 15:37 --to 15:55 --size 100x29 --svg "$folder/facebook.svg"
