#include "admin/operations/devices/shadow_values.hpp"

#include <boost/json.hpp>

#include <charconv>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// The values that a change replaces. A key that did not exist is null.
json::value replaced_values(const devices::shadow_node* old,
                            const devices::shadow_node* change) {
  if (old == nullptr)
    return nullptr;
  if (change == nullptr || !change->is_object() || !old->is_object())
    return exact_value(*old);
  json::object members;
  for (const auto& member : change->items)
    members[member.key] = replaced_values(old->find(member.key), &member);
  return json::value(std::move(members));
}

} // namespace

json::value exact_value(const devices::shadow_node& node) {
  using kind = devices::shadow_node::kind;
  if (node.type == kind::object) {
    json::object members;
    for (const auto& member : node.items)
      members[member.key] = exact_value(member);
    return json::value(std::move(members));
  }
  if (node.type == kind::array) {
    json::array items;
    items.reserve(node.items.size());
    for (const auto& item : node.items)
      items.push_back(exact_value(item));
    return json::value(std::move(items));
  }
  if (node.type == kind::string)
    return json::value(node.text);
  auto scalar = node.is_null() ? json::value(nullptr) : json::parse(node.text);
  if (auto* number = scalar.if_double())
    std::from_chars(node.text.data(), node.text.data() + node.text.size(),
                    *number);
  return scalar;
}

json::object shadow_change_values(const devices::shadow* earlier,
                                  std::string_view accepted) {
  devices::shadow_node answer;
  devices::parse_shadow_json(accepted, answer);
  const auto* change = answer.find("state");
  json::object values;
  values["before"] = nullptr;
  if (earlier != nullptr) {
    devices::shadow_node state;
    devices::parse_shadow_json(earlier->state, state);
    auto& before = values["before"].emplace_object();
    before["version"] = earlier->version;
    before["state"] = replaced_values(&state, change);
  }
  auto& after = values["after"].emplace_object();
  for (const auto* key : {"version", "state"}) {
    const auto* found = answer.find(key);
    after[key] = found != nullptr ? exact_value(*found) : json::value(nullptr);
  }
  return values;
}

} // namespace troupe::admin
