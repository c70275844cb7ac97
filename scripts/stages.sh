# shellcheck shell=bash
# Times the stages of a long command. `dev` and `.ci/run` source this file.

stage_times=()

# stage NAME COMMAND...: runs the command and records how long it took. The
# command is no condition, so that `set -e` still holds inside it.
stage() {
  stage_name=$1 stage_began=$SECONDS
  shift
  "$@"
  end_stage
}

end_stage() {
  local seconds=$((SECONDS - stage_began))
  stage_times+=("$(printf '%4d:%02d  %s' $((seconds / 60)) $((seconds % 60)) \
    "$stage_name")")
  stage_name=
}

# For an EXIT trap: a stage that has not ended is the one that failed.
print_stages() {
  if [[ -n ${stage_name:-} ]]; then
    stage_name+=" (failed)"
    end_stage
  fi
  printf '\nTime of each stage, in minutes and seconds:\n'
  printf '%s\n' "${stage_times[@]}"
  printf '%4d:%02d  in all\n' $((SECONDS / 60)) $((SECONDS % 60))
}

# A hash of everything that can change the result of a stage. It leaves out the
# documents, and the records that some stages write.
hash_of_sources() {
  {
    echo "${TROUPE_CMAKE_OPTIONS:-}"
    git ls-files -z --cached --others --exclude-standard -- . ':!*.md' \
      ':!docs/*.png' ':!.ci/clean' ':!.ci/sanitized' | sort -zu \
      | while IFS= read -rd '' file; do [[ ! -f $file ]] || printf '%s\0' "$file"; done \
      | xargs -0r sha256sum --
  } | sha256sum | cut -c 1-16
}

# resumable_stage NAME COMMAND...: a stage that is left out if the same sources
# have passed it. A command that skips tests creates TROUPE_SKIPPED_FILE, and
# gets no record. CI neither reads nor writes the records.
resumable_stage() {
  local records=build/passed-stages hash
  if [[ -n ${CI:-} ]] || ! hash=$(hash_of_sources); then
    stage "$@"
  elif grep -qsxF -- "$hash $1" "$records"; then
    stage "$1 (passed before; remove $records to repeat it)" true
  else
    mkdir -p build
    local -x TROUPE_SKIPPED_FILE=$PWD/build/skipped.$$
    stage "$@"
    if [[ ! -e $TROUPE_SKIPPED_FILE && $(hash_of_sources) == "$hash" ]]; then
      echo "$hash $1" >>"$records"
    fi
    rm -f -- "$TROUPE_SKIPPED_FILE"
  fi
}
