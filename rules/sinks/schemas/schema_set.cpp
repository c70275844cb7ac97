#include "rules/sinks/schemas/schema_set.hpp"

#include "rules/sinks/schemas/schema_checks.hpp"

namespace troupe::rules::sinks {

schema_set::entry schema_set::entry_for(const definition& x) const try {
  if (const auto at = all_.find({x.of, x.id});
      at != all_.end() && at->second.revision == x.revision
      && at->second.why_not.empty())
    return at->second;
  if (x.of == subject::schema)
    return {x.revision, make_schema(x)};
  return {x.revision, nullptr,
          std::make_shared<registry_cache>(
            x.id, connectors::make_confluent_client(x.settings))};
} catch (
  const std::invalid_argument& e) { // this node lacks a file or a library
  return {.revision = x.revision, .why_not = x.title() + ": " + e.what()};
}

void schema_set::follow(const std::vector<definition>& schemas,
                        const std::vector<definition>& registries) {
  decltype(all_) next;
  for (const auto* some : {&schemas, &registries})
    for (const auto& x : *some)
      next[{x.of, x.id}] = entry_for(x);
  const std::lock_guard lock(mutex_);
  all_.swap(next);
}

bool schema_set::has_broken() const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(
    all_, [](const auto& x) { return !x.second.why_not.empty(); });
}

void schema_set::describe(figures& to) const {
  const std::lock_guard lock(mutex_);
  for (const auto& [key, x] : all_) {
    const auto why = x.registry ? x.registry->trouble() : x.why_not;
    to.rows.push_back({.of = key.first,
                       .id = key.second,
                       .status = why.empty() ? "ready" : "failing",
                       .reason = why,
                       .revision = x.revision});
  }
}

schema_set::entry schema_set::usable(subject of, std::string_view name) const {
  const std::lock_guard lock(mutex_);
  const auto at = all_.find({of, std::string{name}});
  if (at == all_.end())
    return {};
  if (!at->second.why_not.empty())
    throw sql::not_at_hand{at->second.why_not,
                           sql::not_at_hand::cause::misconfigured};
  return at->second;
}

sql::schema_ptr schema_set::find_schema(std::string_view name) const {
  return usable(subject::schema, name).schema;
}

std::shared_ptr<sql::external_registry>
schema_set::find_registry(std::string_view name) const {
  return usable(subject::registry, name).registry;
}

} // namespace troupe::rules::sinks
