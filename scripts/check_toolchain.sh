#!/usr/bin/env bash
# Checks that the PATH has the named tools, in the required versions or later ones.
set -euo pipefail

# The name, the oldest version, and the argument with which each tool prints its version.
declare -A tools=(
  [c++]="GCC 16 -dumpfullversion" [cmake]="CMake 4.4 --version" [go]="Go 1.27 version"
  [python3]="Python 3.15 --version" [node]="Node.js 26 --version"
  [javac]="Java 25 --version" [mvn]="Maven 3.10 --version")

failed=0
for program in "$@"; do
  read -r name oldest argument <<<"${tools[$program]}"
  if ! printed=$("$program" "$argument" 2>/dev/null) \
    || [[ ! $printed =~ [0-9]+(\.[0-9]+)+ ]]; then
    found="the PATH has no working $program"
  elif ! printf '%s\n' "$oldest" "${BASH_REMATCH[0]}" | sort --version-sort --check=quiet; then
    found="$(command -v "$program") has version ${BASH_REMATCH[0]}"
  else
    continue
  fi
  echo "dev: $name $oldest or later is needed, but $found" >&2
  failed=1
done
((failed == 0)) || echo "dev: see docs/internals/dependencies.md#toolchain" >&2
exit "$failed"
