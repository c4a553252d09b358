#!/usr/bin/env bash
# Builds the web version unoptimised and tests it. Offers to install what a fresh Debian needs for
# that.
set -euo pipefail
cd "$(dirname "$0")"
source ../scripts/tools.sh

packages=()
./find-browser.sh >/dev/null || packages+=(chromium)
command -v node >/dev/null || packages+=(nodejs)
command -v npm >/dev/null || packages+=(npm)
if [ ${#packages[@]} -gt 0 ]; then
    if ! command -v apt-get >/dev/null; then
        echo "This check needs ${packages[*]}. Install what is missing, and try again." >&2
        exit 1
    fi
    may_install "${packages[*]} with apt-get"
    apt-get update -q
    DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "${packages[@]}"
fi
PROFILE=quick ./build.sh target/quick
./test.sh target/quick
