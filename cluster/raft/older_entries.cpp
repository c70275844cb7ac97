#include "cluster/raft/older_entries.hpp"

#include "shard/flat_record.hpp"
#include "shard/log/raft_records.hpp"
#include "storage/log_store.hpp"

namespace troupe::cluster {

older_entries read_older(const storage::log_store& store, std::uint16_t shard,
                         shard::log_index from, shard::log_index to,
                         std::size_t size) {
  older_entries made{from, {}};
  auto next = from;
  store.read(shard, from,
             [&](std::uint64_t index, std::span<const std::uint8_t> x) {
               if (index != next || index > to) // trimmed meanwhile, or all
                 return false;
               put_entry(made.bytes, shard::decode_raft_entry(x));
               ++next;
               return made.bytes.size() < size;
             });
  return made;
}

void put_nodes(std::string& to, const std::vector<shard::node_id>& all) {
  shard::put_number<std::uint64_t>(to, all.size());
  for (const auto x : all)
    shard::put_number(to, static_cast<std::uint64_t>(x));
}

void put_entry(std::string& to, const shard::raft_entry& x) {
  shard::put_number(to, x.term);
  shard::put_number(to, static_cast<std::uint64_t>(x.type));
  shard::put_number<std::uint64_t>(to, x.bytes.size());
  shard::put_bytes(to, x.bytes);
}

} // namespace troupe::cluster
