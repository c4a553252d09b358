#!/usr/bin/env bash
# Prints the changelog's section for the package's version, and fails if there is none.
#
# Usage: scripts/notes.sh [URL]    URL is put before each link to the manual.
set -euo pipefail
cd "$(dirname "$0")/.."

version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
notes=$(awk -v version="$version" '/^## / { keep = $2 == version; next } keep' CHANGELOG.md)
if [ -z "$notes" ]; then
    echo "CHANGELOG.md has no notes for this version; expected a section \`## $version\`" >&2
    exit 1
fi
printf '%s\n' "$notes" | sed "s|](docs/|](${1:-}docs/|g"
