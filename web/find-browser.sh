#!/usr/bin/env bash
# Prints the path of Chrome or Chromium, and fails if there is neither.
#
# Chrome comes first, because Ubuntu's AppArmor rules allow its sandbox and not that of a Chromium
# that was only unpacked. On macOS, neither is on PATH.
command -v google-chrome ||
    command -v "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome" ||
    command -v chromium ||
    command -v /Applications/Chromium.app/Contents/MacOS/Chromium
