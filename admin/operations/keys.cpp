#include "admin/operations/keys.hpp"

#include "actors/node.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/tenant_roles.hpp"
#include "base/wall_time.hpp"

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

std::string key_record(const std::string& name) {
  return std::string{api_key_records} + name;
}

base::error no_such_key(const std::string& name) {
  return not_found(
    "there is no key " + in_quotes(name)
    + " that can be changed; troupe ctl api-key list shows all keys");
}

std::vector<api_key> stored_keys_of(actors::node& node,
                                    const std::string& manager) {
  std::vector<api_key> keys;
  for (const auto& [name, record] : node.shared().records.all(api_key_records))
    if (auto key = api_key_from(record.value);
        key && manages(manager, key->tenant))
      keys.push_back(std::move(*key));
  return keys;
}

} // namespace

base::result<scoped_role> grant_key_role(actors::node& node,
                                         const std::string& text,
                                         const std::string& manager) {
  const auto role = scoped_role_from(text);
  if (!role)
    return invalid("the role has to be " + std::string{api_role_names}
                   + ", not "
                   + server::printable(server::shortened(text, 128)));
  if (const auto allowed = check_grant(node, *role, manager); !allowed)
    return allowed.error();
  return *role;
}

operation_result create_key::run(const operation_context& context) const {
  using outcome = actors::record_board::outcome;
  api_key key;
  key.name = name;
  if (auto wrong = problem_of_key_name(name); !wrong.empty())
    return invalid(std::move(wrong));
  const auto granted = grant_key_role(
    context.node,
    role.empty() ? role_text(api_role::administrator, manager) : role, manager);
  if (!granted)
    return granted.error();
  key.role = granted->role;
  key.tenant = granted->tenant;
  if (!manager.empty()
      && stored_keys_of(context.node, manager).size() >= tenant_credentials_max)
    return base::error{base::error_kind::exhausted,
                       "a tenant can have at most "
                         + std::to_string(tenant_credentials_max)
                         + " API keys; delete one first"};
  const auto expires_ms = read_expiry(expires);
  if (!expires_ms)
    return invalid("the expiry of a key has to be a time such as "
                   "2027-07-01T12:00:00Z, or infinity, not "
                   + server::printable(expires));
  key.expires_ms = *expires_ms;
  if (scopes)
    if (auto wrong = read_scopes(*scopes, key.scopes); !wrong.empty())
      return invalid(std::move(wrong));
  key.bindings = {topics, groups};
  if (const auto valid = key.bindings.validate(key.role); !valid)
    return valid.error();
  key.description = note;
  key.enabled = enable;
  key.created_ms = base::wall_ms();
  const auto secret = fill_in_secret(key);
  const auto stored = context.node.shared().records.put_and_wait(
    key_record(name), to_record(key), 0);
  if (stored.what == outcome::other_revision)
    return base::error{base::error_kind::exists,
                       "there is a key " + in_quotes(name)
                         + " already: delete it first, or choose another name"};
  if (stored.what == outcome::no_majority)
    return no_majority();
  auto reply = api_key_object(key, key.created_ms);
  reply["api_secret"] = secret;
  return json::value(std::move(reply));
}

std::string create_key::log_text() const {
  return log_word(name) + (role.empty() ? "" : " --role " + log_word(role))
         + (scopes ? " --scopes " + log_word(*scopes) : "");
}

json::array key_rows(actors::node& node, const node_services& services,
                     const std::string& manager) {
  const auto now = base::wall_ms();
  json::array rows;
  // A key of the file is the head office's to manage, whatever its role is.
  if (manager.empty())
    for (const auto& key : services.file_keys)
      rows.push_back(api_key_object(key, now));
  for (const auto& key : stored_keys_of(node, manager))
    rows.push_back(api_key_object(key, now));
  return rows;
}

operation_result list_keys::run(const control_context& context) const {
  return json::value(key_rows(context.node, context.services, {}));
}

operation_result delete_key::run(const operation_context& context) const {
  using outcome = actors::record_board::outcome;
  auto& records = context.node.shared().records;
  for (;;) {
    const auto before = records.find(key_record(name));
    const auto key = before ? api_key_from(before->value) : std::nullopt;
    if (!before || !manages(manager, key ? key->tenant : std::string{}))
      return no_such_key(name);
    const auto stored =
      records.put_and_wait(key_record(name), std::nullopt, before->revision);
    if (stored.what == outcome::no_majority)
      return no_majority();
    if (stored.what == outcome::done)
      return json::value{{"name", name}, {"deleted", true}};
  }
}

std::string delete_key::log_text() const { return log_word(name); }

operation_result change_api_key(actors::node& node, const std::string& name,
                                const std::string& manager,
                                const std::function<void(api_key&)>& change) {
  using outcome = actors::record_board::outcome;
  auto& records = node.shared().records;
  for (;;) {
    const auto before = records.find(key_record(name));
    auto key = before ? api_key_from(before->value) : std::nullopt;
    if (!key || !manages(manager, key->tenant))
      return no_such_key(name);
    change(*key);
    if (const auto valid = key->bindings.validate(key->role); !valid)
      return valid.error();
    const auto stored =
      records.put_and_wait(key_record(name), to_record(*key), before->revision);
    if (stored.what == outcome::no_majority)
      return no_majority();
    if (stored.what == outcome::done)
      return json::value(api_key_object(*key, base::wall_ms()));
  }
}

} // namespace troupe::admin::ops
