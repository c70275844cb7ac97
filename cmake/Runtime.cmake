# Debian's C++ runtime is older than the compiler's, so the program loads a copy from
# lib/troupe beside its bin/, and the packages take that along.

set(TROUPE_RUNTIME_LIBRARIES)
file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/lib/troupe)
foreach(name libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${name}
    OUTPUT_VARIABLE original OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  set(copy ${PROJECT_BINARY_DIR}/lib/troupe/${name})
  # A running broker may have the copy mapped, so it is replaced and not overwritten.
  execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${copy}.new ${original}
    COMMAND_ERROR_IS_FATAL ANY)
  file(RENAME ${copy}.new ${copy})
  list(APPEND TROUPE_RUNTIME_LIBRARIES ${copy})
endforeach()
