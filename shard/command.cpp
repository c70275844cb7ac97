#include "shard/command.hpp"

template class troupe::base::outlined_variant<troupe::shard::command_variant>;
