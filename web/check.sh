#!/usr/bin/env bash
# Builds the web version unoptimised and tests it. On Debian, offers to install Chromium.
set -euo pipefail
cd "$(dirname "$0")"
source ../scripts/tools.sh

need_node 26
if ! ./find-browser.sh >/dev/null; then
    if ! command -v apt-get >/dev/null; then
        echo "This check needs Chromium. Install it, and try again." >&2
        exit 1
    fi
    may_install "chromium with apt-get"
    apt-get update -q
    DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends chromium
fi
PROFILE=quick ./build.sh target/quick
./test.sh target/quick
