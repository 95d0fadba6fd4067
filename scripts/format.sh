#!/usr/bin/env bash
# Formats the Swift sources; with --check, reports what would change and fails. Generated files are excluded.
# Paths after --check limit it to those files.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."
paths=("${@:2}")
sources() {
    git --literal-pathspecs ls-files -z --cached --others --exclude-standard -- "${paths[@]}" |
        while IFS= read -r -d '' file; do
            if [[ $file == *.swift && $file != */Generated/* && -f $file ]]; then printf '%s\0' "$file"; fi
        done
}
case "${1:-}" in
--check) sources | xargs -0 -r "${SWIFT:-swift}" format lint --strict --parallel --configuration .swift-format ;;
"") sources | xargs -0 -r "${SWIFT:-swift}" format format --in-place --parallel --configuration .swift-format ;;
*) echo "usage: scripts/format.sh [--check [FILE...]]" >&2; exit 2 ;;
esac
