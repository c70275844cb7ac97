#include "shard/devices/kind_table.hpp"

#include "base/replayed_features.hpp"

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
  const bool is_ecma = context_.has(base::features::ecma_patterns);
  auto known = compiled_.find(kind);
  if (known == compiled_.end()) {
    auto policy = rows_.find<devices::kind_policy>(kind_policy_key(kind))
                    .value_or(devices::kind_policy{});
    known = compiled_.emplace(kind, entry{std::move(policy)}).first;
  } else if (known->second.has_ecma_patterns == is_ecma) {
    return known->second.compiled;
  }
  const auto compile = [this, is_ecma](const std::string& text) {
    const auto& compiler = context_.options.compile_schema;
    return text.empty() || !compiler ? devices::schema_check{}
                                     : compiler(text, is_ecma);
  };
  auto& found = known->second;
  found.has_ecma_patterns = is_ecma;
  found.compiled = {found.policy.missing_after_s,
                    compile(found.policy.reported_schema),
                    compile(found.policy.desired_schema)};
  return found.compiled;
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
