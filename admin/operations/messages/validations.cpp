#include "admin/operations/messages/validations.hpp"

#include "admin/operations/errors.hpp"
#include "admin/operations/messages/rule_status.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/rule_service.hpp"
#include "rules/sinks/validations/validation_checks.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>
#include <map>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

using rule_catalog = rules::sinks::catalog;
using stored_validation = rules::sinks::definition;
constexpr auto validation_subject = rules::sinks::subject::validation;

rule_catalog& rule_catalog_of(const operation_context& context) {
  return *context.services.runner->on_control(
    [](server::broker& broker) { return &broker.rules().catalog(); });
}

/// Runs `work`, and turns what the catalog throws into an error.
template <class Work>
operation_result with_catalog(const operation_context& context,
                              const Work& work) try {
  return work(rule_catalog_of(context));
} catch (const rules::sinks::refusal& error) {
  return error.why == rules::sinks::refusal::kind::no_majority
           ? unavailable(error.what())
           : conflict(error.what());
} catch (const std::invalid_argument& error) {
  return invalid(error.what());
}

std::string no_validation(const std::string& name) {
  return "there is no validation " + in_quotes(server::shortened(name, 200))
         + ": see troupe ctl validation list";
}

base::error validation_of_file(const stored_validation& stored) {
  return conflict(stored.title() + " is in the configuration file of "
                  + stored.files.front() + ": change it there, and reload");
}

operation_result
store_validation(rule_catalog& catalog, stored_validation after,
                 const std::optional<stored_validation>& before) {
  if (before && !before->files.empty())
    return validation_of_file(*before);
  return json::value(
    catalog.put(std::move(after), before, rule_catalog::waiting::refuse)
      .settings);
}

} // namespace

operation_result list_validations::run(const operation_context& context) const {
  auto all = rule_catalog_of(context).all(validation_subject);
  std::sort(all.begin(), all.end(), &rules::sinks::runs_before);
  struct totals {
    std::uint64_t matched = 0;
    std::uint64_t failed = 0;
    std::string trouble{};
  };
  std::map<std::string, totals> by_name;
  for (const auto& reply :
       context.services.runner->gather(list_rules{}, context.caller)) {
    if (!reply.result)
      continue;
    for (const auto& row : reply.result->as_array()) {
      if (row.at("kind") != "validation")
        continue;
      auto& sum = by_name[server::text_in(row.as_object(), "id")];
      const auto& numbers = row.at("metrics").as_object();
      sum.matched += server::number_in(numbers, "matched");
      sum.failed += server::number_in(numbers, "failed");
      if (sum.trouble.empty())
        sum.trouble = server::text_in(row.as_object(), "reason");
    }
  }
  json::array rows;
  for (auto& stored : all) {
    const auto& sum = by_name[stored.id];
    stored.settings["from_file"] = !stored.files.empty();
    stored.settings["matched"] = sum.matched;
    stored.settings["failed"] = sum.failed;
    stored.settings["status_reason"] = sum.trouble;
    rows.push_back(std::move(stored.settings));
  }
  return json::value(std::move(rows));
}

operation_result show_validation::run(const operation_context& context) const {
  auto found = rule_catalog_of(context).find(validation_subject, name);
  if (!found)
    return not_found(no_validation(name));
  return json::value(std::move(found->settings));
}

operation_result save_validation::run(const operation_context& context) const {
  boost::system::error_code error;
  const auto given = json::parse(text, error);
  if (error || !given.is_object())
    return invalid("the file has to hold one JSON object with name, topics and "
                   "checks"
                   + (error ? ": " + error.message() : std::string{}));
  return with_catalog(context, [&](rule_catalog& catalog) {
    auto after = rules::sinks::checked(validation_subject, given.get_object());
    const auto before = catalog.find(validation_subject, after.id);
    return store_validation(catalog, std::move(after), before);
  });
}

operation_result
switch_validation::run(const operation_context& context) const {
  return with_catalog(context, [&](rule_catalog& catalog) -> operation_result {
    const auto before = catalog.find(validation_subject, name);
    if (!before)
      return not_found(no_validation(name));
    auto after = *before;
    after.settings["enable"] = enable;
    return store_validation(catalog, std::move(after), before);
  });
}

operation_result
delete_validation::run(const operation_context& context) const {
  return with_catalog(context, [&](rule_catalog& catalog) -> operation_result {
    auto found = catalog.find(validation_subject, name);
    if (!found)
      return not_found(no_validation(name));
    if (!found->files.empty())
      return validation_of_file(*found);
    catalog.remove(*found, rule_catalog::waiting::discard);
    return json::value(std::move(found->settings));
  });
}

operation_result
reorder_validations::run(const operation_context& context) const {
  return with_catalog(context, [&](rule_catalog& catalog) -> operation_result {
    std::map<std::string, std::int64_t> positions;
    for (const auto& name : order) {
      const auto position = static_cast<std::int64_t>(positions.size()) + 1;
      if (!catalog.find(validation_subject, name))
        return invalid("order: " + no_validation(name));
      if (!positions.emplace(name, position).second)
        return invalid("order names " + name + " twice");
    }
    std::vector<rule_catalog::change> changes;
    for (const auto& before : catalog.all(validation_subject)) {
      const auto position = positions.find(before.id);
      if (position == positions.end())
        return invalid("order lacks " + before.id + "; name every validation");
      if (before.settings.at("position") == position->second)
        continue;
      if (!before.files.empty())
        return validation_of_file(before);
      changes.push_back({before, before});
      changes.back().after.settings["position"] = position->second;
    }
    catalog.apply(changes, rule_catalog::waiting::refuse);
    for (const auto& change : changes)
      if (change.failure)
        std::rethrow_exception(change.failure);
    return json::value(rules::sinks::to_array(order));
  });
}

operation_list validation_operations() {
  return entries_of<list_validations, show_validation, save_validation,
                    switch_validation, delete_validation, reorder_validations>;
}

} // namespace troupe::admin::ops
