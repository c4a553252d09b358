#!/usr/bin/env bash
# Writes THIRD-PARTY-LICENSES.txt, with the licence of each crate that a build is made from.
#
# Usage: scripts/notices.sh MANIFEST TARGET FOLDER
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/tools.sh

# It runs for only a few seconds, so an optimised build would cost more time than it saves.
if [[ $(cargo about --version 2>/dev/null) != "cargo-about 0.9."* ]]; then
    may_install "cargo-about with cargo"
    cargo install cargo-about --version '~0.9' --features cli --debug --locked --force
fi

# Offline, the notices depend only on the crates' own files, and so are the same in every build.
cargo fetch --locked --quiet --manifest-path "$1"
cargo about generate --frozen --fail --manifest-path "$1" --target "$2" \
    --config scripts/notices/about.toml --output-file "$3/THIRD-PARTY-LICENSES.txt" \
    scripts/notices/template.hbs
