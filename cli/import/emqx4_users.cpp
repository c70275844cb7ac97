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
  const std::size_t digits = algorithm == "md5"      ? 32
                             : algorithm == "sha"    ? 40
                             : algorithm == "sha256" ? 64
                             : algorithm == "sha512" ? 128
                                                     : 0;
  if (digits == 0
      || (stored.size() != digits && stored.size() != digits + emqx4_salt_size))
    return {};
  const auto salt = stored.substr(0, stored.size() - digits);
  const auto hash = base::from_hex(stored.substr(salt.size()));
  if (!hash)
    return {};
  return (algorithm == "sha" ? "$sha1" : '$' + algorithm) + "$prefix$"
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

} // namespace

emqx4_users::emqx4_users(std::string plugin, emqx4_conf& conf,
                         const emqx4_export& exported)
  : plugin_(std::move(plugin)),
    exported_(exported) {
  const bool is_mnesia = plugin_ == "mnesia";
  const std::string prefix = is_mnesia               ? "auth.mnesia."
                             : plugin_ == "clientid" ? "auth.client."
                                                     : "auth.user.";
  algorithm_ = text_or(conf.take(prefix + "password_hash"), "sha256");
  usual_kind_ =
    is_mnesia ? text_or(conf.take("auth.mnesia.as"), "username") : plugin_;
  if (plugin_ != "clientid")
    add_configured(conf, "auth.user.", "username", "username");
  if (plugin_ != "username")
    add_configured(conf, "auth.client.", "clientid", "clientid");
  if (is_mnesia)
    add_configured(conf, prefix, "login", usual_kind_);
  if (!exported.file().empty())
    configured_.clear(); // The database may have replaced those passwords.
}

/// Reads pairs such as `auth.user.1.username` and `auth.user.1.password`.
void emqx4_users::add_configured(emqx4_conf& conf, const std::string& prefix,
                                 const std::string& field,
                                 const std::string& kind) {
  for (const auto& entry : conf.take_rest(prefix)) {
    if (!entry.name.ends_with('.' + field))
      continue;
    const auto own =
      prefix + entry.name.substr(0, entry.name.size() - field.size());
    auto& user = configured_.emplace_back(kind, auth::imported_user{}).second;
    user.who.name = entry.value->text;
    user.who.superuser =
      field == "login" && is_on(conf.take(own + "is_superuser"));
    if (auto password = text_or(conf.take(own + "password"), "");
        !password.empty())
      user.password = std::move(password);
  }
}

void emqx4_users::each(
  const std::function<void(user_key, auth::imported_user)>& visit) const {
  const auto pass_on = [&](const std::string& kind, auth::imported_user user) {
    if (user.who.hash.empty() && !user.password)
      user.who.hash = "*";
    visit(kind == "clientid" ? user_key::client_id : user_key::user_name,
          std::move(user));
  };
  for (const auto& entry : configured_)
    pass_on(entry.first, entry.second);
  exported_.each_row("auth_" + plugin_, [&](const boost::json::object& row) {
    const auto kind = row.contains("type") ? cell_of(row, "type") : usual_kind_;
    auth::imported_user user;
    user.who.name = cell_of(row, plugin_ == "mnesia" ? "login" : plugin_);
    const auto* superuser = row.if_contains("is_superuser");
    user.who.superuser =
      superuser != nullptr && superuser->is_bool() && superuser->get_bool();
    if (kind == "username" || kind == "clientid")
      read_exported_password(cell_of(row, "password"), algorithm_, user);
    pass_on(kind, std::move(user));
  });
}

} // namespace troupe::cli
