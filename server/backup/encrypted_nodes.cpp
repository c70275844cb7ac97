#include "server/backup/encrypted_nodes.hpp"

#include "actors/node.hpp"
#include "actors/shards/node_storage.hpp"

namespace troupe::server {

namespace {

/// A restore drops this record with all others below `cluster/`.
std::string encryption_record(const std::string& node_name) {
  return "cluster/encrypted/" + node_name;
}

bool has_encryption_key(actors::node& node) {
  return node.storage() != nullptr && node.storage()->options().keys != nullptr;
}

void put_until_committed(actors::record_board& records, const std::string& key,
                         const std::optional<std::string>& value) {
  records.put(key, value, shard::put_record_command::any,
              [&records, key, value](actors::record_board::answer answer) {
                if (answer.what == actors::record_board::outcome::no_majority)
                  put_until_committed(records, key, value);
              });
}

} // namespace

void announce_encryption(actors::node& node) {
  auto& records = node.shared().records;
  const auto key = encryption_record(node.options().name);
  const bool encrypts = has_encryption_key(node) && !node.options().is_edge;
  if (encrypts != records.find(key).has_value())
    put_until_committed(
      records, key, encrypts ? std::optional<std::string>{"1"} : std::nullopt);
}

base::result<void>
check_backup_encryption(actors::node& node,
                        const std::vector<std::string>& members) {
  if (has_encryption_key(node))
    return {};
  for (const auto& name : members)
    if (name != node.options().name
        && node.shared().records.find(encryption_record(name)))
      return base::error{
        base::error_kind::conflict,
        "the backup would be readable, because node " + node.options().name
          + " has no storage.encryption_key_file, although node " + name
          + " encrypts its data; make the backup on a node with a key, or ask "
            "for a readable one with --allow-unencrypted (allow_unencrypted in "
            "the HTTP API)"};
  return {};
}

base::result<void> check_scheduled_encryption(actors::node& node) {
  if (has_encryption_key(node))
    return {};
  const auto prefix = encryption_record("");
  for (const auto& record : node.shared().records.revisions(prefix))
    if (const auto name = record.first.substr(prefix.size());
        name != node.options().name)
      return base::error{
        base::error_kind::conflict,
        "the backup would be readable, because node " + node.options().name
          + " has no storage.encryption_key_file, although node " + name
          + " encrypts its data; give every storing node a key, or set "
            "backup.allow_unencrypted = true"};
  return {};
}

} // namespace troupe::server
