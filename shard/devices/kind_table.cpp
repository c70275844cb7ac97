#include "shard/devices/kind_table.hpp"

#include <utility>

namespace troupe::shard {

namespace {

std::string kind_policy_key(const std::string& kind) {
  return devices::row_key(devices::row_kind::kind_policy, kind);
}

} // namespace

void kind_table::want(const std::string& kind, row_wants& to) {
  if (!compiled_.contains(kind))
    rows_.want(kind_policy_key(kind), to);
}

const compiled_kind& kind_table::find(const std::string& kind) {
  if (const auto known = compiled_.find(kind); known != compiled_.end())
    return known->second;
  const auto compile = [this](const std::string& text) {
    const auto& compiler = context_.options.compile_schema;
    return text.empty() || !compiler ? devices::schema_check{} : compiler(text);
  };
  const auto policy = rows_.find<devices::kind_policy>(kind_policy_key(kind))
                        .value_or(devices::kind_policy{});
  compiled_kind compiled{policy.missing_after_s,
                         compile(policy.reported_schema),
                         compile(policy.desired_schema)};
  return compiled_.emplace(kind, std::move(compiled)).first->second;
}

void kind_table::want(const devices::put_kind& change, row_wants& to) {
  rows_.want(kind_policy_key(change.policy.name), to);
}

devices::outcome kind_table::apply(const devices::put_kind& change) {
  const auto key = kind_policy_key(change.policy.name);
  if (const auto known = rows_.find<devices::kind_policy>(key);
      known && known->revision >= change.policy.revision)
    return devices::outcome::unchanged;
  rows_.put(key, change.policy);
  compiled_.erase(change.policy.name);
  return devices::outcome::done;
}

} // namespace troupe::shard
