#include "admin/operations/impact.hpp"

#include "actors/node.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

impact::impact(const operation_context& of, json::object arguments,
               const std::string& caller_tenant, bool from_api)
  : context(of),
    tenant(caller_tenant.empty() ? server::text_in(arguments, "tenant")
                                 : caller_tenant),
    is_from_api(from_api),
    arguments_(std::move(arguments)) {}

std::string impact::text(std::string_view argument) const {
  return server::text_in(arguments_, argument);
}

std::optional<std::uint64_t> impact::number(std::string_view argument) {
  std::optional<std::uint64_t> value;
  if (has(argument) && !field_codec::decode(arguments_.at(argument), value))
    fail(invalid(in_quotes(text(argument)) + " is not a number"));
  return value;
}

std::string impact::node() const {
  return has("node") ? text("node") : context.node.options().name;
}

json::value impact::ask(const operation& what, const std::string& node_name) {
  assert(!what.info().changes);
  if (error_)
    return {};
  auto& runner = *context.services.runner;
  auto result = node_name.empty()
                  ? runner.run(what, context.caller)
                  : runner.run_on(node_name, what, context.caller);
  if (result)
    return std::move(*result);
  fail(result.error());
  return {};
}

json::object impact::ask_object(const operation& what) {
  auto result = ask(what);
  return result.is_object() ? std::move(result.get_object()) : json::object{};
}

json::array impact::ask_nodes(const operation& what,
                              const std::string& node_name) {
  assert(!what.info().changes);
  auto& runner = *context.services.runner;
  std::vector<node_reply> replies;
  if (!error_ && node_name.empty())
    replies = runner.gather(what, context.caller);
  else if (!error_)
    replies.push_back(
      {node_name, runner.run_on(node_name, what, context.caller)});
  json::array answered;
  for (auto& one : replies)
    if (one.result)
      answered.push_back(std::move(*one.result));
    else if (one.result.error().kind == base::error_kind::invalid
             && !node_name.empty())
      fail(one.result.error());
    else if (std::ranges::none_of(missing_, [&](const json::value& known) {
               return known.at("node").as_string() == one.node;
             }))
      missing_.push_back(json::object{{"node", one.node},
                                      {"reason", one.result.error().message}});
  return answered;
}

json::object impact::find(const json::value& rows, std::string_view key,
                          const std::string& value, const char* what) {
  if (rows.is_array())
    for (const auto& row : rows.get_array())
      if (server::text_in(row.as_object(), key) == value)
        return row.as_object();
  fail(not_found(std::string{"there is no "} + what + ' ' + in_quotes(value)));
  return {};
}

void impact::add(std::string_view kind, std::uint64_t count, precision how) {
  constexpr const char* names[] = {"exact", "about", "at_least", "at_most"};
  affected_.push_back(
    json::object{{"kind", kind},
                 {"count", count},
                 {"precision", names[static_cast<int>(how)]}});
}

void impact::include(std::string_view name) {
  if ((tenant.empty() || name == tenant)
      && context.node.shared().tenants.find(name))
    tenants_.emplace(name);
}

void impact::include_filter(std::string_view filter) {
  const auto level = filter.substr(0, filter.find('/'));
  include(level);
  if (level == "#" || level == "+" || level.starts_with('$'))
    may_include_tenants = true;
}

void impact::fail(const base::error& error) {
  if (!error_)
    error_ = error;
}

operation_result impact::reply() && {
  if (error_)
    return *error_;
  const bool is_open = (may_include_tenants || lacks_nodes()) && tenant.empty()
                       && context.node.shared().tenants.has_tenants();
  json::object all{{"affected", std::move(affected_)},
                   {"tenants", json::value_from(tenants_)},
                   {"other_tenants_possible", is_open},
                   {"missing", std::move(missing_)}};
  if (!notes.empty() && !is_from_api)
    all["notes"] = std::move(notes);
  return json::value(std::move(all));
}

} // namespace troupe::admin::ops
