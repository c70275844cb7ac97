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
