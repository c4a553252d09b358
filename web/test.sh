#!/usr/bin/env bash
# Tests the web build in a headless browser (keys, a lesson, links, a file), and compares the runs
# of all scenarios with those of the native binary.
#
#   web/test.sh [FOLDER]         (default: web/dist)
#
# Needs Node.js 26, Chromium and the binary: $FAULTLAB, or target/release/faultlab by default.
set -euo pipefail
cd "$(dirname "$0")"
dist=${1:-dist}
faultlab=${FAULTLAB:-../target/release/faultlab}
mkdir -p target
source ../scripts/tools.sh
need_node 26
if ! [ -d target/node_modules/playwright-core ]; then
    may_install "playwright-core from npm, into web/target"
    npm install --prefix target --no-save --no-audit --no-fund playwright-core@1.66.1
fi

# Ten seconds of each scenario, as a replay token that includes the run's digest. FAULTLAB_SHARE
# selects a part of them, such as 2/4.
share=${FAULTLAB_SHARE:-1/1}
"$faultlab" scenarios | awk -v part="${share%/*}" -v parts="${share#*/}" \
    '/^[^ ]/ && ++count % parts + 1 == part { print $1 }' |
    xargs "$faultlab" link --page x --at "${AT:-10s}" | cut -d'#' -f2 >target/words
NODE_PATH=target/node_modules CHROMIUM=$(./find-browser.sh) node test.cjs "$dist" target/words
