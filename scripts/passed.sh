# shellcheck shell=bash
# The records in .ci/ of the last commit that has passed a slow check. `dev`
# sources this file, and defines `say`.
#
# A record is the commit and a checksum that only a passing run writes. The
# checksum exposes an edit by hand; it is no protection against forgery.

# What is checked when the clone has no usable record.
without_record=HEAD~1

# record_for FILE COMMIT: the checksum covers the name of the file, so that the
# record of one check is not valid for another.
record_for() {
  echo "$2 $(echo "$1 $2" | sha256sum | cut -c 1-16)"
}

# commit_of_record FILE RECORD: prints the commit, or else why it is unusable.
commit_of_record() {
  local commit=${2%% *}
  if [[ $2 != "$(record_for "$1" "$commit")" ]]; then
    echo "was not written by a run that has passed"
    return 1
  elif ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "names the commit $commit, which is not in this clone"
    return 1
  fi
  echo "$commit"
}

# last_passed FILE: the commit of the newest usable record, in the file or in
# its history.
last_passed() {
  local found version
  if found=$(commit_of_record "$1" "$(cat -- "$1" 2>/dev/null)"); then
    echo "$found"
    return
  fi
  say "ignoring $1: it $found"
  for version in $(git log --format=%H -- "$1"); do
    found=$(commit_of_record "$1" "$(git show "$version:$1" 2>/dev/null)") \
      || continue
    say "checking the changes since $found, which an earlier $1 names"
    echo "$found"
    return
  done
  if ! git cat-file -e "$without_record" 2>/dev/null; then
    say "this clone has no history to compare with: run git fetch --unshallow"
    return 1
  fi
  say "this clone has no usable record: checking what the last commit changed"
  echo "$without_record"
}

# note_passed FILE COMMIT [SINCE]: records that the commit has passed a check of
# everything, or of the changes since SINCE, which last_passed has printed.
note_passed() {
  [[ -z ${CI:-} ]] || return 0 # CI cannot commit the record.
  if [[ ${3:-} == "$without_record" ]]; then
    say "$1 is unchanged, because only the last commit was checked"
  elif [[ -n ${TROUPE_CMAKE_OPTIONS:-} ]]; then
    say "$1 is unchanged, because TROUPE_CMAKE_OPTIONS may leave out sources"
  elif ! git diff --quiet "$2" -- . ':!.ci' 2>/dev/null; then
    say "$1 is unchanged, because the files differ from the commit $2"
  else
    # shellcheck disable=SC2094 # record_for reads no file.
    record_for "$1" "$2" >"$1"
    say "$1 names this commit now: commit it with the next change"
  fi
}
