#include "devices/shadow_state.hpp"

#include <charconv>
#include <iterator>
#include <set>
#include <utility>

namespace troupe::devices {

namespace {

void load_times(shadow_node& node, const shadow_node& metadata) {
  if (node.is_object()) {
    for (auto& member : node.items)
      if (const auto* mirror = metadata.find(member.key))
        load_times(member, *mirror);
    return;
  }
  // An array is one value, so all its elements have the time of the first.
  const auto& leaf = metadata.is_object() || metadata.items.empty()
                       ? metadata
                       : metadata.items.front();
  if (const auto* time = leaf.find("timestamp"))
    std::from_chars(time->text.data(), time->text.data() + time->text.size(),
                    node.updated_s);
}

void merge_members(shadow_node& target, const shadow_node& change) {
  std::vector<shadow_node> merged;
  merged.reserve(target.items.size() + change.items.size());
  auto old = target.items.begin();
  const auto end = target.items.end();
  for (const auto& changed : change.items) {
    for (; old != end && old->key < changed.key; ++old)
      merged.push_back(std::move(*old));
    auto* replaced = old != end && old->key == changed.key ? &*old++ : nullptr;
    if (changed.is_object()) {
      auto& member = merged.emplace_back();
      if (replaced != nullptr && replaced->is_object())
        member = std::move(*replaced);
      else
        member = {shadow_node::kind::object, changed.key};
      merge_members(member, changed);
    } else if (!changed.is_null()) {
      merged.push_back(changed);
    }
  }
  merged.insert(merged.end(), std::make_move_iterator(old),
                std::make_move_iterator(end));
  target.items = std::move(merged);
}

shadow_node difference_of(const shadow_node& desired,
                          const shadow_node* reported) {
  shadow_node delta{shadow_node::kind::object, desired.key};
  for (const auto& wanted : desired.items) {
    const auto* actual =
      reported != nullptr ? reported->find(wanted.key) : nullptr;
    if (wanted.is_object()) { // Only its leaves count, and it may have none.
      if (actual != nullptr && !actual->is_object())
        actual = nullptr;
      if (auto inner = difference_of(wanted, actual); !inner.items.empty())
        delta.items.push_back(std::move(inner));
    } else if (actual == nullptr || !have_equal_values(wanted, *actual)) {
      delta.items.push_back(wanted);
    }
  }
  return delta;
}

void append_timestamp(std::string& out, std::int64_t time_s) {
  out.append(R"({"timestamp":)").append(std::to_string(time_s)).append(1, '}');
}

} // namespace

shadow_node load_state(const shadow* stored) {
  shadow_node state{shadow_node::kind::object};
  shadow_node metadata;
  if (stored != nullptr
      && parse_shadow_json(stored->state, state) == parse_outcome::parsed
      && parse_shadow_json(stored->metadata, metadata) == parse_outcome::parsed)
    load_times(state, metadata);
  return state;
}

void set_update_time(shadow_node& node, std::int64_t now_s) {
  if (!node.is_object())
    node.updated_s = now_s;
  else
    for (auto& member : node.items)
      set_update_time(member, now_s);
}

void merge_state(shadow_node& state, const shadow_node& change) {
  if (change.is_null())
    state.items.clear();
  else
    merge_members(state, change);
  std::erase_if(state.items, [](const shadow_node& section) {
    return section.items.empty();
  });
}

shadow_node delta_of(const shadow_node& state) {
  const auto* desired = state.find("desired");
  return desired != nullptr ? difference_of(*desired, state.find("reported"))
                            : shadow_node{shadow_node::kind::object};
}

void append_metadata(std::string& out, const shadow_node& node) {
  if (!node.is_object() && node.type != shadow_node::kind::array) {
    append_timestamp(out, node.updated_s);
    return;
  }
  out += node.is_object() ? '{' : '[';
  for (const auto& item : node.items) {
    if (&item != node.items.data())
      out += ',';
    if (node.is_object()) {
      append_json_string(out, item.key);
      out += ':';
      append_metadata(out, item);
    } else {
      append_timestamp(out, node.updated_s);
    }
  }
  out += node.is_object() ? '}' : ']';
}

std::optional<std::string> changed_desired_keys(const shadow_node& before,
                                                const shadow_node& after) {
  std::set<std::string_view> keys;
  const auto add_differing = [&keys](const shadow_node* one,
                                     const shadow_node* other) {
    if (one == nullptr)
      return;
    for (const auto& member : one->items) {
      const auto* twin = other != nullptr ? other->find(member.key) : nullptr;
      if (twin == nullptr || !have_equal_values(member, *twin))
        keys.insert(member.key);
    }
  };
  add_differing(before.find("desired"), after.find("desired"));
  add_differing(after.find("desired"), before.find("desired"));
  std::optional<std::string> text;
  for (const auto key : keys)
    if (text)
      text->append(", ").append(key);
    else
      text.emplace(key);
  return text;
}

} // namespace troupe::devices
