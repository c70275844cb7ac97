#include "storage/log_record.hpp"

#include "storage/database.hpp"
#include "storage/keys.hpp"

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <cassert>
#include <utility>

namespace troupe::storage {

std::string slot_key(std::uint16_t shard, log_slot slot) {
  return slot == log_slot::hard
           ? key_of(shard)
           : key_of(shard, static_cast<std::uint8_t>(slot));
}

log_slot slot_in(std::string_view key) {
  return key.size() > 2 ? static_cast<log_slot>(key[2]) : log_slot::hard;
}

log_record log_record::entry(std::uint16_t shard, std::uint64_t index,
                             std::string bytes) {
  return {kind::entry, shard, index, std::move(bytes)};
}

log_record log_record::removal(std::uint16_t shard, index_range range) {
  assert(range.first <= range.last);
  return {kind::removal, shard, range.first, key_of(range.last)};
}

log_record log_record::set(std::uint16_t shard, log_slot slot,
                           std::string bytes) {
  return {kind::set, shard, static_cast<std::uint64_t>(slot), std::move(bytes)};
}

log_record log_record::unset(std::uint16_t shard, log_slot slot) {
  return {kind::unset, shard, static_cast<std::uint64_t>(slot), {}};
}

void write_rows(const database& to, std::span<const log_record> records,
                bool sync) {
  constexpr std::size_t row_overhead = 32;
  std::size_t bytes = 0;
  for (const auto& x : records)
    bytes += x.bytes.size() + row_overhead;
  rocksdb::WriteBatch batch{bytes};
  auto* const entries = to.family(log_family::entry);
  auto* const slots = to.family(log_family::hard);
  for (const auto& x : records)
    if (x.what == log_record::kind::entry)
      batch.Put(entries, key_of(x.shard, x.number), x.bytes);
    else if (x.what == log_record::kind::removal)
      batch.DeleteRange(entries, key_of(x.shard, x.number),
                        key_of(x.shard, get<std::uint64_t>(x.bytes) + 1));
    else if (x.what == log_record::kind::set)
      batch.Put(slots, slot_key(x.shard, static_cast<log_slot>(x.number)),
                x.bytes);
    else
      batch.Delete(slots, slot_key(x.shard, static_cast<log_slot>(x.number)));
  rocksdb::WriteOptions options;
  options.sync = sync;
  if (const auto status = to->Write(options, &batch); !status.ok())
    to.fail(to.text("cannot be written", status), status);
}

} // namespace troupe::storage
