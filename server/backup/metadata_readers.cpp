#include "server/backup/metadata_readers.hpp"

#include "rules/sinks/dead_letters/dead_letter_store.hpp"
#include "rules/sinks/definitions/holds.hpp"
#include "server/devices/kind_sync.hpp"

namespace troupe::server {

namespace {

/// Rules and dead-letter queues subscribe when their records are written.
std::vector<shard::hold_command>
holds_of_record(const std::string& key, const shard::shared_record& record) {
  if (const auto rule = rules::sinks::rule_in_record(key, record.value))
    return rules::sinks::holds_between({}, *rule);
  return rules::sinks::dead_letter_store::holds_of_record(key);
}

} // namespace

shard::metadata_readers make_metadata_readers() {
  return {holds_of_record, stored_policy_of_kind};
}

} // namespace troupe::server
