# Profile-guided and link-time optimization of the sources on the path of MQTT messages.
# `./dev package` builds with `generate`, runs bench/scripts/train.py, and builds with `use`.
# All other sources keep the options of the release build, and so share its compiler cache.

set(TROUPE_PROFILE "" CACHE STRING "Empty, generate or use")
if(TROUPE_PROFILE STREQUAL "")
  set(profile_options) # Every build checks the names below.
elseif(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  message(FATAL_ERROR "TROUPE_PROFILE needs GCC. Use `./dev package --plain` with other compilers.")
elseif(TROUPE_PROFILE STREQUAL "generate")
  # A profile fits only sources with the same paths. ccache makes them relative, unless it meets
  # an option that it does not know, such as -fprofile-partial-training. So both steps have it.
  # Both also have -flto, which changes the control flow of some functions before it is counted.
  set(profile_options -fprofile-generate -fprofile-partial-training -flto -Wno-error)
  target_link_options(troupe PRIVATE -fprofile-generate -flto=auto -w)
elseif(TROUPE_PROFILE STREQUAL "use")
  # Code that the training has not run is optimized as usual, and not for size.
  # Threads update the counters without locks, so GCC has to correct them.
  # The release build has checked the warnings, which depend on what is inlined.
  set(profile_options -fprofile-use -fprofile-partial-training -fprofile-correction -flto
    -Wno-error -Werror=missing-profile -Werror=coverage-mismatch)
  target_link_options(troupe PRIVATE -flto=auto -O3 -w)
else()
  message(FATAL_ERROR "TROUPE_PROFILE must be empty, generate or use, not ${TROUPE_PROFILE}.")
endif()

# Each file is the first source of a hot batch of the target.
function(troupe_profile target)
  get_target_property(sources ${target} SOURCES)
  get_target_property(folder ${target} SOURCE_DIR)
  foreach(name ${ARGN})
    set(found ${sources})
    list(FILTER found INCLUDE REGEX "(^|/)${name}\\.hot\\.batch\\.cpp$")
    if(NOT found)
      message(FATAL_ERROR "${target} has no hot batch ${name}. Correct cmake/Profile.cmake.")
    endif()
    cmake_path(ABSOLUTE_PATH found BASE_DIRECTORY ${folder})
    set_property(SOURCE ${found} TARGET_DIRECTORY ${target}
      APPEND PROPERTY COMPILE_OPTIONS ${profile_options})
  endforeach()
endfunction()

troupe_profile(troupe_protocol decode_publish block_cache)
troupe_profile(troupe_net descriptor_channel)
troupe_profile(troupe_actor_logic auth_exchange)
troupe_profile(troupe_actors client_checks session_deliver)
