#include "server/devices/kind_sync.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/shards/shared_state.hpp"
#include "rules/sinks/definitions/definition.hpp"
#include "rules/sql/schemas/schema.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <exception>
#include <utility>

namespace troupe::server {

namespace {

/// A clock that advances with the work that the validator has counted. A check
/// then gives up after some milliseconds, and at the same step on all replicas.
class counted_context final : public rules::sql::system_context {
public:
  std::chrono::nanoseconds processor_time() override {
    constexpr int readings_max = 64;
    used_ += rules::sql::time_max / readings_max;
    return used_;
  }

private:
  std::chrono::nanoseconds used_{0};
};

std::optional<std::string> find_violation(const rules::sql::schema& schema,
                                          std::string_view json) try {
  counted_context context;
  rules::sql::budget limits{context};
  rules::sql::arena memory;
  schema.decode(json, {}, {memory, limits});
  return std::nullopt;
} catch (const std::bad_alloc&) {
  throw; // Other replicas may have the memory.
} catch (const rules::sql::bound_reached&) {
  return "the check takes too many steps; simplify the schema's patterns";
} catch (const std::exception& failure) {
  return failure.what();
}

std::optional<rules::sinks::definition>
find_schema_record(const actors::shared_state& node, const std::string& name) {
  return rules::sinks::find(node.records, rules::sinks::subject::schema, name);
}

std::optional<rules::sinks::definition>
find_schema_record(const shard::shared_records::table& records,
                   const std::string& name) {
  constexpr auto of = rules::sinks::subject::schema;
  const auto stored = records.find(rules::sinks::definition{of, name}.key());
  if (stored == records.end())
    return std::nullopt;
  return rules::sinks::read_definition(of, name, stored->second.revision,
                                       stored->second.value);
}

template <class Metadata>
std::optional<rules::sinks::definition>
find_json_schema(const Metadata& metadata, const std::string& name) {
  auto found = find_schema_record(metadata, name);
  if (found && text_in(found->settings, "type") != "json")
    found.reset();
  return found;
}

/// All records take their revisions from one counter, so the highest one rises
/// with each change of the kind or of its schemas.
template <class Metadata>
devices::kind_policy policy_of_kind(const Metadata& metadata,
                                    const devices::device_kind& kind) {
  devices::kind_policy policy{kind.name, kind.version, kind.missing_after_s};
  const auto source_of = [&](const std::string& name) {
    if (name.empty())
      return std::string{};
    const auto schema = find_json_schema(metadata, name);
    if (!schema)
      return std::string{};
    policy.revision = std::max(policy.revision, schema->revision);
    return std::string{text_in(schema->settings, "source")};
  };
  policy.reported_schema = source_of(kind.reported_schema);
  policy.desired_schema = source_of(kind.desired_schema);
  return policy;
}

/// An outdated kind must not get the revision of a newer schema, because the
/// shards would then ignore the current kind. So the kind is read twice.
std::optional<devices::kind_policy>
current_policy(const actors::shared_state& node, std::string_view name) {
  auto kind = node.devices->catalog.find_kind(name);
  while (kind) {
    auto policy = policy_of_kind(node, *kind);
    const auto version = kind->version;
    kind = node.devices->catalog.find_kind(name);
    if (kind && kind->version == version)
      return policy;
  }
  return std::nullopt;
}

base::result<void> put_kind_in_shards(actors::shared_state& node,
                                      const devices::kind_policy& policy) {
  const actors::device_store store{node};
  std::vector<actors::shard_change> changes;
  changes.reserve(store.shard_count());
  for (std::size_t i = 0; i < store.shard_count(); ++i)
    changes.emplace_back(static_cast<std::uint16_t>(i),
                         devices::change{devices::put_kind{policy}});
  for (const auto& reply : store.apply_all(std::move(changes)))
    if (!reply)
      return reply.error();
  return {};
}

} // namespace

base::result<void> check_kind_schema(const actors::shared_state& node,
                                     const std::string& name) {
  if (find_json_schema(node, name))
    return {};
  return base::error{base::error_kind::invalid,
                     "the schema registry has no schema \""
                       + printable(shortened(name, 64))
                       + "\" of the type json: create it first"};
}

base::result<void> sync_kind(actors::shared_state& node,
                             std::string_view name) {
  const auto policy = current_policy(node, name);
  if (!policy)
    return {};
  return put_kind_in_shards(node, *policy);
}

devices::kind_policy
stored_policy_of_kind(const devices::device_kind& kind,
                      const shard::shared_records::table& records) {
  return policy_of_kind(records, kind);
}

base::result<void> kind_follower::sync_changed(actors::shared_state& node) {
  for (const auto& kind : node.devices->catalog.kinds()) {
    const auto policy = current_policy(node, kind.name);
    auto& synced = revisions_[kind.name];
    if (!policy || synced == policy->revision)
      continue;
    if (auto done = put_kind_in_shards(node, *policy); !done)
      return done;
    synced = policy->revision;
  }
  return {};
}

devices::schema_check compile_shadow_schema(const std::string& source,
                                            bool has_ecma_patterns) try {
  using rules::sql::pattern_syntax;
  const auto syntax =
    has_ecma_patterns ? pattern_syntax::ecma : pattern_syntax::re2;
  return [schema = rules::sql::compile_schema("json", source, {}, syntax)](
           std::string_view json) { return find_violation(*schema, json); };
} catch (const std::invalid_argument&) {
  // The schema registry has compiled it before. If that changes, fail closed.
  return [](std::string_view) { return "the schema cannot be compiled"; };
}

} // namespace troupe::server
