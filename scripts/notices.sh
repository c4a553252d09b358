#!/usr/bin/env bash
# Writes THIRD-PARTY-LICENSES.txt, with the licence of each crate that a build is made from.
#
# Usage: scripts/notices.sh MANIFEST TARGET FOLDER
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/tools.sh
notices=$3/THIRD-PARTY-LICENSES.txt

# Optimising the whole tool would take far longer than running it. Only the crates that compare texts
# with licences are worth it.
if [[ $(cargo about --version 2>/dev/null) != "cargo-about 0.9."* ]]; then
    may_install "cargo-about with cargo"
    cargo install cargo-about --version '~0.9' --features cli --debug --locked --force \
        --config profile.dev.debug=false --config profile.dev.debug-assertions=false \
        --config profile.dev.package.spdx.opt-level=3 \
        --config profile.dev.package.regex-automata.opt-level=2
fi

# Offline, the notices depend only on the crates' own files, and so are the same in every build.
cargo fetch --locked --quiet --manifest-path "$1"
cargo about generate --frozen --fail --manifest-path "$1" --target "$2" \
    --config scripts/notices/about.toml --output-file "$notices" scripts/notices/template.hbs

# If the tool recognises none of a crate's files, it writes a blank form of the licence.
if grep -B 8 '<copyright holders>' "$notices" >&2; then
    echo "these crates' copyright notices were not found; name their files in scripts/notices/about.toml" >&2
    exit 1
fi
