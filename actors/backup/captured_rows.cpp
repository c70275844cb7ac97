#include "actors/backup/captured_rows.hpp"

#include "shard/state/rows.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <exception>
#include <numeric>

namespace troupe::actors {

captured_rows::captured_rows(const storage::state_store& state,
                             std::uint16_t shard)
  : state_(state),
    prefix_(storage::key_of(shard)) {}

void captured_rows::open() {
  cursors_.reserve(shard::row_family_names.size());
  for (std::size_t i = 0; i < shard::row_family_names.size(); ++i)
    cursors_.push_back(state_.open(static_cast<std::uint8_t>(i), prefix_));
  is_open_ = true;
}

backup_reply captured_rows::measure() {
  if (!is_open_)
    return {.error = "was measured before its rows were written"};
  sizes_.resize(cursors_.size());
  for (std::size_t i = 0; i < sizes_.size(); ++i)
    sizes_[i] = state_.estimated_bytes(static_cast<std::uint8_t>(i), prefix_,
                                       storage::end_of_prefix(prefix_));
  return {.bytes =
            std::accumulate(sizes_.begin(), sizes_.end(), std::uint64_t{0})};
}

backup_reply captured_rows::read(std::uint8_t family,
                                 const std::string& first_key) {
  if (family >= sizes_.size() || cursors_[family] == nullptr)
    return {.error = "was read out of order"};
  for (std::size_t i = 0; i < family; ++i)
    cursors_[i].reset(); // The database may delete their files now.
  try {
    return read_part(family, first_key);
  } catch (const std::exception& failure) {
    return {.error = std::string{"cannot be read: "} + failure.what()};
  }
}

backup_reply captured_rows::read_part(std::uint8_t family,
                                      const std::string& first_key) {
  backup_reply reply;
  auto& rows = *cursors_[family];
  std::size_t size = 0;
  for (rows.seek(std::max(first_key, prefix_));
       rows.valid() && size < part_bytes; rows.next()) {
    reply.rows.push_back({std::string{rows.key()}, std::string{rows.value()}});
    size += sizeof(backup_row) + rows.key().size() + rows.value().size();
  }
  reply.bytes = sizes_[family];
  if (rows.valid()) {
    reply.next_key = rows.key();
    reply.bytes = std::min(
      reply.bytes, state_.estimated_bytes(family, prefix_, reply.next_key));
  }
  reply.bytes =
    std::accumulate(sizes_.begin(), sizes_.begin() + family, reply.bytes);
  reply.checksum = backup_checksum(reply);
  return reply;
}

} // namespace troupe::actors
