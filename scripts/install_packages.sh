#!/usr/bin/env bash
# Installs those of the named Debian packages that are missing. In the name of
# a Boost package, VERSION stands for the version that this system has.
set -euo pipefail

boost_minor_min=81

say() { printf '%s\n' "dev: $*" >&2; }
die() {
  say "$*"
  exit 1
}

installed() {
  local status # of the package, once for each architecture that has it
  status=$(dpkg-query -W -f '${db:Status-Status} ' "$1" 2>/dev/null) || return 1
  [[ " $status" == *" installed "* ]]
}

refuse_other_boost() {
  local others # A package without a version in its name only depends on one of these.
  mapfile -t others < <(
    dpkg-query -W -f '${db:Status-Status} ${Package}\n' 'libboost*-dev' \
      2>/dev/null | awk -v ours="$boost_version" \
      '$1 == "installed" && $2 ~ /[0-9]\.[0-9]/ && !index($2, ours) { print $2 }'
  )
  [[ ${#others[@]} -gt 0 ]] || return 0
  say "Troupe is built with Boost $boost_version. Debian's headers of another Boost" \
    "cannot be installed beside it, and these are here:"
  printf '       %s\n' "${others[@]}" >&2
  say "Nothing was changed. If you can do without them, remove them and run" \
    "this again:"
  printf '       apt-get remove %s\n' "${others[*]}" >&2
  exit 1
}

is_offered() {
  local policy
  policy=$(LC_ALL=C apt-cache policy "$1" 2>/dev/null)
  [[ $policy =~ Candidate:\ [0-9] ]]
}

# Reads the names of packages, and prints the oldest usable Boost among them.
oldest_boost() {
  sed -nE 's/^libboost1\.([0-9]+)-dev$/\1/p' | sort -n \
    | awk -v min="$boost_minor_min" '$1 >= min && !found++ { print "1." $1 }'
}

# An installed Boost comes first, because two cannot be installed together.
find_boost() {
  local name
  boost_version=$(dpkg-query -W -f '${db:Status-Status} ${Package}\n' \
    | sed -n 's/^installed //p' | oldest_boost)
  [[ -n $boost_version ]] || boost_version=$(
    apt-cache pkgnames libboost1. | while read -r name; do
      [[ $name != *[0-9]-dev ]] || ! is_offered "$name" || echo "$name"
    done | oldest_boost
  )
  boost_version=${boost_version:-1.$boost_minor_min}
}

find_missing() {
  local name
  missing=()
  [[ $* != *VERSION* ]] || find_boost
  for name in "${@/VERSION/${boost_version:-}}"; do
    installed "$name" || missing+=("$name")
  done
}

refuse_unoffered() {
  local name lacking=()
  for name in "$@"; do
    is_offered "$name" || lacking+=("$name")
  done
  [[ ${#lacking[@]} -gt 0 ]] || return 0
  say "Nothing was installed. Troupe is built on Debian 12 or 13. On other systems," \
    "run its portable archive: see packaging/README.md#the-portable-archive."
  die "apt does not offer: ${lacking[*]}"
}

# Debian starts servers as services: Mosquitto on the port of Troupe's default
# listener, and all take time from what is measured.
stop_services() {
  local name
  [[ -d /run/systemd/system ]] || return 0
  for name in mosquitto rabbitmq-server postgresql mariadb-server redis-server \
    influxdb slapd prometheus krb5-kdc krb5-admin-server; do
    [[ " ${missing[*]} " == *" $name "* ]] || continue
    [[ $name != mariadb-server ]] || name=mariadb
    say "stopping and disabling the $name service that was just installed:" \
      "tests and benchmarks start their own (back with: systemctl enable" \
      "--now $name)"
    "${as_root[@]}" systemctl disable --now "$name.service" >&2 \
      || say "it could not be stopped: its port stays taken"
  done
}

if ! command -v dpkg-query >/dev/null || ! command -v apt-get >/dev/null; then
  say "this is not Debian: install what corresponds to:" \
    "${*/VERSION/1.$boost_minor_min}"
  exit 0
fi
find_missing "$@"
[[ ${#missing[@]} -gt 0 ]] || exit 0

as_root=(env DEBIAN_FRONTEND=noninteractive)
if [[ $EUID -ne 0 ]]; then
  command -v sudo >/dev/null \
    || die "not root and no sudo here; as root: apt-get install ${missing[*]}"
  as_root=(sudo "${as_root[@]}")
  say "packages are missing, so apt-get runs through sudo"
fi
"${as_root[@]}" apt-get update -q >&2 \
  || die "apt-get update failed; as root: apt-get install ${missing[*]}"
find_missing "$@" # A new system has had no lists of packages until now.
refuse_unoffered "${missing[@]}"
[[ ${missing[*]} != *libboost* ]] || refuse_other_boost
say "installing with apt-get: ${missing[*]}"
"${as_root[@]}" apt-get install -q -y --no-install-recommends --no-remove \
  "${missing[@]}" >&2
stop_services
