#pragma once
// The rows of a shard as its node has written them.

#include "storage/state_store.hpp"
#include "tests/shard/row_store.hpp"

#include <string>

namespace troupe::simulator {

inline test::row_store stored_rows(const storage::state_store& from,
                                   std::uint16_t shard) {
  test::memory_rows found;
  const std::string prefix{static_cast<char>(shard >> 8U),
                           static_cast<char>(shard & 0xFFU)};
  for (std::size_t i = 0; i < shard::row_family_names.size(); ++i)
    from.scan(static_cast<std::uint8_t>(i), prefix,
              [&](std::string_view key, std::string_view value) {
                found.put(static_cast<shard::row_family>(i), std::string{key},
                          std::string{value});
                return true;
              });
  return test::row_store{found, shard};
}

} // namespace troupe::simulator
