#include "cli/import/import_accounts.hpp"

#include "auth/user_file.hpp"
#include "storage/keys.hpp"

#include <boost/json.hpp>

#include <cassert>

namespace troupe::cli {

namespace json = boost::json;

namespace {

constexpr std::size_t acl_order_bytes = 2 * sizeof(std::uint64_t);
/// A record has 256 KB, and its rows also state the default QoS and RETAIN.
constexpr std::size_t acl_record_bytes = 256'000;
constexpr std::size_t acl_default_bytes = 32;

} // namespace

std::optional<import_place>
import_accounts::add_user(user_key key, const auth::user& user,
                          const import_place& from) {
  const auto name =
    (key == user_key::client_id ? "clientid " : "user ") + user.name;
  const auto line = user.line();
  if (const base::packed_map::cursor known{all_, name}; known.is_at(name)) {
    if (known->value == line)
      return std::nullopt;
    return import_place{files_.at(known->revision >> 32U),
                        known->revision & 0xFFFF'FFFFU};
  }
  if (files_.empty() || files_.back() != from.file)
    files_.push_back(from.file);
  all_.put({name, (files_.size() - 1) << 32U | from.line, line});
  ++users_;
  text_bytes_ += name.size() + line.size();
  return std::nullopt;
}

void import_accounts::add_acl_row(const import_rule& rule, std::uint64_t rank) {
  assert(rule.users.size() + rule.clients.size() <= 1);
  const auto owner = !rule.users.empty()     ? "acl u" + rule.users.front()
                     : !rule.clients.empty() ? "acl c" + rule.clients.front()
                                             : "acl a";
  for (const auto& topic : rule.topics) {
    json::object row{{"topic", (topic.literal ? "eq " : "") + topic.filter},
                     {"permission", rule.allow ? "allow" : "deny"},
                     {"action", rule.action.empty() ? "all" : rule.action}};
    if (!rule.qos.empty())
      row["qos"] = json::array(rule.qos.begin(), rule.qos.end());
    if (!rule.retain.empty())
      row["retain"] = rule.retain == "true";
    const auto text = json::serialize(row);
    all_.put({owner + '\0' + storage::key_of(rank, std::uint64_t{acl_rows_++}),
              0, text});
    text_bytes_ += owner.size() + text.size() + 32;
  }
}

void import_accounts::add_record(const std::string& kind,
                                 const std::string& name,
                                 const std::string& text) {
  const auto key = kind + ' ' + name;
  if (base::packed_map::cursor{all_, key}.is_at(key))
    return;
  all_.put({key, 0, text});
  text_bytes_ += key.size() + text.size();
}

std::string import_accounts::users_text() const {
  std::string text;
  for (base::packed_map::cursor at{all_, "user "}; at; at.next())
    text.append(at->value) += '\n';
  return auth::with_no_users_line(std::move(text), users_);
}

std::string import_accounts::text(
  const std::function<void(std::string_view)>& on_overflow) const {
  std::string text;
  text.reserve(text_bytes_); // Growing would take twice the memory.
  base::packed_map::cursor at{all_};
  while (at.is_in("acl ")) {
    const std::string owner{
      at->key.substr(0, at->key.size() - acl_order_bytes)};
    const auto name = owner.substr(5, owner.size() - 6);
    text += "acl {";
    if (!name.empty())
      text += (owner[4] == 'u' ? "\"username\":" : "\"clientid\":")
              + json::serialize(json::string_view{name}) + ',';
    text += "\"rules\":[";
    std::size_t bytes = 0;
    for (; at.is_in(owner); at.next()) {
      bytes += at->value.size() + acl_default_bytes;
      if (bytes <= acl_record_bytes)
        text.append(at->value) += ',';
    }
    if (bytes > acl_record_bytes) {
      on_overflow(name);
      text += R"({"topic":"#","permission":"deny","action":"all"},)"
              R"({"topic":"$SYS/#","permission":"deny","action":"all"},)";
    }
    text.back() = ']';
    text += "}\n";
  }
  for (; at; at.next())
    text.append(at->key.substr(0, at->key.find(' ') + 1)).append(at->value) +=
      '\n';
  text += "end\n";
  return text;
}

} // namespace troupe::cli
