include(Tests)

foreach(folder structure support base protocol config storage net shard auth actors
  cluster rules devices conformance fuzz bench)
  add_subdirectory(${folder})
endforeach()
if(NOT TROUPE_WITHOUT_CAF)
  foreach(folder simulator server admin cli packaging clients crash model scale soak formats docs)
    add_subdirectory(${folder})
  endforeach()
endif()
