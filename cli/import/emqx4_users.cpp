#include "cli/import/emqx4_users.hpp"

#include "base/secrets.hpp"
#include "cli/import/emqx_values.hpp"

namespace troupe::cli {

namespace {

constexpr std::size_t emqx4_salt_size = 4;

/// @param stored  a salt or none, and the hexadecimal hash of that and the
///                password
/// @returns an empty text if it has another form.
std::string hash_of_stored(const std::string& stored,
                           const std::string& algorithm) {
  const std::size_t digits = algorithm == "sha256" ? 64 : 128;
  if ((algorithm != "sha256" && algorithm != "sha512")
      || (stored.size() != digits && stored.size() != digits + emqx4_salt_size))
    return {};
  const auto salt = stored.substr(0, stored.size() - digits);
  const auto hash = base::from_hex(stored.substr(salt.size()));
  if (!hash)
    return {};
  return '$' + algorithm + "$prefix$"
         + base::to_base64(salt, base::base64::padded) + '$'
         + base::to_base64(*hash, base::base64::padded);
}

/// Some releases before 4.3 export the stored bytes without Base64.
void read_exported_password(const std::string& cell,
                            const std::string& algorithm,
                            auth::imported_user& user) {
  const auto stored =
    base::from_base64(cell, base::base64::padded).value_or("");
  if (algorithm == "plain") {
    // The "hash" is the salt and the password, so the salt is there twice.
    const auto salt = stored.substr(0, emqx4_salt_size);
    if (stored.size() > 2 * emqx4_salt_size && stored.starts_with(salt + salt))
      user.password = stored.substr(2 * emqx4_salt_size);
    return;
  }
  user.who.hash = hash_of_stored(stored, algorithm);
  if (user.who.hash.empty())
    user.who.hash = hash_of_stored(cell, algorithm);
}

/// Reads pairs such as `auth.user.1.username` and `auth.user.1.password`.
void add_configured_users(emqx4_conf& conf, const std::string& prefix,
                          const std::string& key,
                          std::vector<auth::imported_user>& users) {
  for (const auto& entry : conf.take_rest(prefix)) {
    if (!entry.name.ends_with('.' + key))
      continue;
    const auto own =
      prefix + entry.name.substr(0, entry.name.size() - key.size());
    auto& user = users.emplace_back();
    user.who.name = entry.value->text;
    user.who.superuser =
      key == "login" && is_on(conf.take(own + "is_superuser"));
    if (auto password = text_or(conf.take(own + "password"), "");
        !password.empty())
      user.password = std::move(password);
  }
}

} // namespace

emqx4_users read_emqx4_users(const std::string& plugin, emqx4_conf& conf,
                             const emqx4_export& exported) {
  const bool is_mnesia = plugin == "mnesia";
  const std::string prefix = is_mnesia              ? "auth.mnesia."
                             : plugin == "clientid" ? "auth.client."
                                                    : "auth.user.";
  const auto algorithm = text_or(conf.take(prefix + "password_hash"), "sha256");
  const auto usual_kind =
    is_mnesia ? text_or(conf.take("auth.mnesia.as"), "username") : plugin;
  emqx4_users users;
  const auto list_of_kind = [&users](const std::string& kind) -> auto& {
    return kind == "clientid" ? users.by_client_id : users.by_name;
  };
  if (plugin != "clientid")
    add_configured_users(conf, "auth.user.", "username", users.by_name);
  if (plugin != "username")
    add_configured_users(conf, "auth.client.", "clientid", users.by_client_id);
  if (is_mnesia)
    add_configured_users(conf, prefix, "login", list_of_kind(usual_kind));
  if (!exported.file().empty())
    users = emqx4_users{}; // The database may have replaced those passwords.
  for (const auto* row : exported.rows("auth_" + plugin)) {
    const auto kind =
      row->contains("type") ? cell_of(*row, "type") : usual_kind;
    auto& user = list_of_kind(kind).emplace_back();
    user.who.name = cell_of(*row, is_mnesia ? "login" : plugin);
    const auto* superuser = row->if_contains("is_superuser");
    user.who.superuser =
      superuser != nullptr && superuser->is_bool() && superuser->get_bool();
    if (kind == "username" || kind == "clientid")
      read_exported_password(cell_of(*row, "password"), algorithm, user);
  }
  for (auto* list : {&users.by_name, &users.by_client_id})
    for (auto& user : *list)
      if (user.who.hash.empty() && !user.password) {
        user.who.hash = "*";
        ++users.without_password;
      }
  return users;
}

} // namespace troupe::cli
