troupe_library(config DEPENDS troupe::base troupe::protocol)
troupe_batch(troupe_config describe.cpp rules.cpp schema.cpp text.cpp nearest.cpp
  cluster_nodes.cpp auto_subscribe.cpp locks.cpp emqx_keys.cpp)
# These include <iomanip>, whose std::quoted would be chosen over ours in the others.
troupe_batch(troupe_config load.cpp toml_reader.cpp definition_changes.cpp)
