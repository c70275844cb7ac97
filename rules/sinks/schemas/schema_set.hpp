#pragma once
// The schemas and external registries of this node, made of their definitions.

#include "rules/sinks/definitions/definition.hpp"
#include "rules/sinks/figures.hpp"
#include "rules/sinks/schemas/registry_cache.hpp"

namespace troupe::rules::sinks {

/// Thread-safe, but one thread calls `follow`.
class schema_set final : public sql::schema_store {
public:
  /// Also tries again what could not be made.
  void follow(const std::vector<definition>& schemas,
              const std::vector<definition>& registries);
  bool has_broken() const;
  void describe(figures& to) const;

  sql::schema_ptr find_schema(std::string_view name) const override;
  std::shared_ptr<sql::external_registry>
  find_registry(std::string_view name) const override;

private:
  /// Has one of the last three.
  struct entry {
    std::uint64_t revision = 0;
    sql::schema_ptr schema{};
    std::shared_ptr<registry_cache> registry{};
    std::string why_not{};
  };

  entry entry_for(const definition& x) const;
  entry usable(subject of, std::string_view name) const;

  mutable std::mutex mutex_;
  std::map<std::pair<subject, std::string>, entry> all_;
};

} // namespace troupe::rules::sinks
