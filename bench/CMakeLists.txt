add_subdirectory(http)
add_subdirectory(load)
# `./dev build`, `./dev bench` and `./dev test all` build these.
add_subdirectory(micro EXCLUDE_FROM_ALL)
