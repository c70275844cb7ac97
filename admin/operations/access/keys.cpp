#include "admin/operations/access/keys.hpp"

#include "actors/node.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/wall_time.hpp"
#include "server/access/import_file.hpp"

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

base::error no_such_key(const std::string& name) {
  return not_found(
    "there is no key " + in_quotes(name)
    + " that can be changed; troupe ctl api-key list shows all keys");
}

std::vector<api_key> stored_keys_of(actors::node& node,
                                    const std::string& manager) {
  std::vector<api_key> keys;
  for (auto& key : api_key_table(node.shared().records).all())
    if (manages(manager, key.value.tenant))
      keys.push_back(std::move(key.value));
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
  if (key.expired(base::wall_ms()))
    return invalid("the expiry of a key has to be in the future, not "
                   + server::printable(expires));
  if (scopes)
    if (auto wrong = read_scopes(*scopes, key.scopes); !wrong.empty())
      return invalid(std::move(wrong));
  key.bindings = {topics, groups};
  if (const auto valid = key.bindings.validate(key.role); !valid)
    return valid.error();
  key.description = note;
  key.enabled = enable;
  key.creators = by;
  key.created_ms = base::wall_ms();
  const auto secret = fill_in_secret(key);
  const auto keys = api_key_table(context.node.shared().records);
  const auto stored =
    keys.put(name, key, server::expected_revision(keys.texts(), name, 0));
  if (actors::is_outdated(stored))
    return base::error{base::error_kind::exists,
                       "there is a key " + in_quotes(name)
                         + " already: delete it first, or choose another name"};
  if (!stored)
    return stored.error();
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
  auto& records = context.node.shared().records;
  const auto keys = api_key_table(records).texts();
  for (;;) {
    std::uint64_t revision = 0;
    const auto text = keys.find(name, &revision).value_or("");
    // The head office can also delete a key that cannot be read.
    if (const auto key = api_key_from(text);
        key ? !manages(manager, key->tenant) : !manager.empty() || text.empty())
      return no_such_key(name);
    const auto deleted =
      keys.put(name, server::deleted_record(records), revision);
    if (deleted)
      return json::value{{"name", name}, {"deleted", true}};
    if (!actors::is_outdated(deleted))
      return deleted.error();
  }
}

std::string delete_key::log_text() const { return log_word(name); }

operation_result change_api_key(actors::node& node, const std::string& name,
                                const std::string& manager,
                                const std::function<void(api_key&)>& change) {
  const auto edit = [&](std::optional<api_key>& key) -> base::result<void> {
    if (!key || !manages(manager, key->tenant))
      return no_such_key(name);
    change(*key);
    return key->bindings.validate(key->role);
  };
  const auto changed = api_key_table(node.shared().records).change(name, edit);
  if (!changed)
    return changed.error();
  return json::value(api_key_object(**changed, base::wall_ms()));
}

operation_list key_operations() {
  return entries_of<create_key, list_keys, delete_key>;
}

} // namespace troupe::admin::ops
