# A slow generator would take the cores from the broker.
add_compile_options($<$<CONFIG:Release>:-O3>)

add_subdirectory(fleet)
add_subdirectory(http)
add_subdirectory(load)
# `./dev build`, `./dev bench` and `./dev test all` build these.
add_subdirectory(micro EXCLUDE_FROM_ALL)
