#include "cli/import/emqx_authentication.hpp"

#include "cli/import/emqx_backends.hpp"
#include "cli/import/emqx_tables.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/text.hpp"

#include <set>

namespace troupe::cli {

namespace {

using authenticators = std::vector<const hocon_value*>;

constexpr std::string_view built_in = "password_based:built_in_database";

std::string authenticator_id(const hocon_value& authenticator) {
  const auto backend = text_or(authenticator.find("backend"), "");
  return text_or(authenticator.find("mechanism"), "without a mechanism")
         + (backend.empty() ? "" : ":") + backend;
}

std::optional<user_key> key_of_users(const hocon_value& authenticator) {
  const auto type = text_or(authenticator.find("user_id_type"), "username");
  if (type != "username" && type != "clientid")
    return std::nullopt;
  return type == "clientid" ? user_key::client_id : user_key::user_name;
}

/// The algorithm as `troupe passwd import --hashed-with` names it.
std::string hash_name(const hocon_value& authenticator) {
  const auto* const algorithm = authenticator.find("password_hash_algorithm");
  if (algorithm == nullptr)
    return "sha256-prefix";
  const auto name = text_or(algorithm->find("name"), "sha256");
  if (name == "pbkdf2")
    return "pbkdf2-" + text_or(algorithm->find("mac_fun"), "sha256") + ':'
           + text_or(algorithm->find("iterations"), "4096");
  // A bcrypt hash names its algorithm.
  return (name == "bcrypt" ? "sha256" : name) + '-'
         + text_or(algorithm->find("salt_position"), "prefix");
}

/// Why the users of `database` cannot take the place of the first authenticator
/// of a chain; empty if they can.
std::string obstacle_of(const hocon_value& first, const hocon_value* database) {
  if (authenticator_id(first) != built_in)
    return "the authenticator " + authenticator_id(first)
           + " is not carried over; fix the cause in its own note, or give the "
             "clients passwords (troupe passwd) or certificates";
  if (!key_of_users(first))
    return "user_id_type must be username or clientid";
  if (has_precondition(first))
    return "the precondition of its authenticator cannot be carried over";
  if (&first != database)
    return "it has its own users in EMQX, and all listeners share one list of "
           "users here; restrict each user with listener in acl.toml";
  return {};
}

/// The beginning of a chain, up to the first authenticator that cannot be
/// carried over. That one might refuse a client whom a later one accepts.
struct carried_chain {
  authenticators links;
  std::vector<std::string> tables; ///< one for each link
  bool has_backend = false;
  const hocon_value* obstacle = nullptr;
  std::string reason; ///< why the obstacle is not carried over
};

constexpr auto built_in_table =
  "[[authentication]]\nmechanism = \"password_based\"\nbackend = "
  "\"built_in_database\"\n";

carried_chain carry_chain(const import_files& from, const authenticators& chain,
                          const hocon_value* database) {
  carried_chain carried;
  std::set<std::string> ids;
  for (const auto* authenticator : chain) {
    const auto id = authenticator_id(*authenticator);
    const auto table = id == built_in
                         ? base::result<std::string>{built_in_table}
                         : backend_table(server::chain_kind::authentication,
                                         from, *authenticator);
    if (!ids.insert(id).second)
      carried.reason = "a chain has each type only once";
    else if (!table)
      carried.reason = table.error().message;
    else if (id == built_in)
      carried.reason = obstacle_of(*authenticator, database);
    if (!carried.reason.empty()) {
      carried.obstacle = authenticator;
      break;
    }
    carried.links.push_back(authenticator);
    carried.tables.push_back(*table);
    carried.has_backend = carried.has_backend || id != built_in;
  }
  return carried;
}

/// The name under which EMQX stores the users of an authenticator.
std::string chain_with(const hocon_value* database,
                       const std::vector<emqx_listener>& listeners) {
  for (const auto& listener : listeners)
    for (const auto* own : enabled_entries(listener.find("authentication")))
      if (own == database)
        return listener.emqx_id;
  return "mqtt:global";
}

/// New passwords get EMQX's algorithm too, so that logins cost no more.
void carry_hash_algorithm(import_draft& into, const hocon_value& database) {
  const auto setting = [&database](const char* key, const char* otherwise) {
    return text_or(database.find("password_hash_algorithm", key), otherwise);
  };
  const auto name = setting("name", "sha256");
  const auto rounds =
    config::read_integer(name == "bcrypt" ? setting("salt_rounds", "10")
                                          : setting("iterations", "0"));
  into.set_hash_algorithm(name, static_cast<std::uint32_t>(rounds.value_or(0)),
                          place_of(database));
  into.set_uploaded_hashes(hash_name(database), place_of(database));
}

/// @param chain  the name of the chain that has `database`
/// @param database  null if the configuration has no built-in database
void carry_users(import_draft& into, const import_files& from,
                 const hocon_value* database, const std::string& chain,
                 std::vector<import_file> exports,
                 emqx_namespaces& namespaces) {
  const auto key = database == nullptr ? std::optional{user_key::user_name}
                                       : key_of_users(*database);
  auth::import_options options;
  // EMQX's dashboard sets up sha256-suffix.
  const auto hashes = auth::hashed_with::parse(
    database == nullptr ? "sha256-suffix" : hash_name(*database));
  if (hashes)
    options.hashes = hashes.value();
  if (database != nullptr) {
    const auto at = place_of(*database);
    if (!key)
      return into.leave_out(at, "no user is carried over, because user_id_type "
                                "is neither username nor clientid");
    if (!hashes)
      into.leave_out(at, "password_hash_algorithm is not supported: "
                           + hashes.error());
    carry_hash_algorithm(into, *database);
    const auto* const archive = from.archive();
    const bool has_table =
      archive != nullptr && archive->tables().contains(emqx_user_table);
    if (has_table && hashes)
      import_emqx_users(into, *archive, {chain, *key, hashes.value()},
                        namespaces);
    // The table is newer than the file that has filled it.
    if (const auto* const path = database->find("bootstrap_file");
        path != nullptr && !has_table)
      if (auto file = from.find(path->text, *path->file))
        exports.push_back(std::move(*file));
    const bool lacks_users = exports.empty() && !has_table;
    if (lacks_users || !hashes)
      into.mark_incomplete_logins();
    if (lacks_users)
      into.leave_out(
        at, std::string{into.backends() == 0 ? "nobody" : "no built-in user"}
              + " can log in yet: export the users of the "
                "built-in database with emqx ctl data export, and add that "
                "file to the command");
  }
  for (const auto& file : exports)
    into.add_users(file.text, file.name, options, *key);
}

} // namespace

void import_emqx_authentication(import_draft& into, const import_files& from,
                                const hocon_value& conf,
                                const std::vector<emqx_listener>& listeners,
                                std::vector<import_file> exports,
                                emqx_namespaces& namespaces) {
  const auto global = enabled_entries(conf.find("authentication"));
  authenticators all = global;
  for (const auto& listener : listeners)
    for (const auto* own : enabled_entries(listener.find("authentication")))
      all.push_back(own);
  // The exported users belong to the first built-in database.
  const auto found = std::find_if(all.begin(), all.end(), [](const auto* x) {
    return authenticator_id(*x) == built_in;
  });
  const auto* const database = found == all.end() ? nullptr : *found;
  const bool requires_login = !all.empty() || !exports.empty();
  // All listeners share one chain here: the global one, or else the first.
  auto shared_chain = global;
  for (const auto& listener : listeners)
    if (shared_chain.empty())
      shared_chain = enabled_entries(listener.find("authentication"));
  const auto carried = carry_chain(from, shared_chain, database);
  const auto is_carried = [&carried](const hocon_value* authenticator) {
    return std::find(carried.links.begin(), carried.links.end(), authenticator)
           != carried.links.end();
  };

  for (const auto& listener : listeners) {
    auto chain = enabled_entries(listener.find("authentication"));
    if (chain.empty())
      chain = global;
    const auto* const enabled = listener.find("enable_authn");
    if (!is_off(enabled) && !chain.empty() && carried.has_backend) {
      if (!is_carried(chain[0]))
        into.close(listener.section, place_of(*chain[0]),
                   "it has its own authenticators in EMQX, and all listeners "
                   "share one chain here");
    } else if (!is_off(enabled) && !chain.empty()) {
      if (const auto why = obstacle_of(*chain[0], database); !why.empty())
        into.close(listener.section, place_of(*chain[0]), why);
    } else if (!is_off(enabled) && enabled != nullptr && !is_on(enabled)) {
      into.close(listener.section, place_of(*enabled),
                 "this broker cannot demand a user name without a password, "
                 "as enable_authn does here");
    } else if (is_off(enabled) || !all.empty()) {
      into.set(listener.section + ".enable_authn", "false", listener.at);
      if (!is_off(enabled))
        into.mark_incomplete_logins();
    }
  }
  for (const auto* authenticator : all)
    if (!is_carried(authenticator)
        && (carried.has_backend
            || authenticator_id(*authenticator) != built_in))
      into.leave_out(place_of(*authenticator),
                     "the authenticator " + authenticator_id(*authenticator)
                       + " is left out, so its clients cannot log in: "
                       + (authenticator == carried.obstacle
                            ? carried.reason
                            : "it follows one that is left out, or belongs to "
                              "another listener's chain"));
  if (!std::all_of(all.begin(), all.end(), is_carried))
    into.mark_incomplete_logins();
  const bool has_users = !carried.has_backend || is_carried(database)
                         || (database == nullptr && !exports.empty());
  if (carried.has_backend) {
    for (const auto& table : carried.tables)
      into.add_backend(table);
    for (const auto* authenticator : carried.links)
      note_tls_verification(into, *authenticator);
    if (has_users && database == nullptr)
      into.add_backend(built_in_table);
  }

  const import_place whole_file{from.named().front().name};
  if (requires_login) {
    into.set("allow_anonymous", "false", whole_file);
    if (has_users) {
      into.ask_for_users();
      carry_users(into, from, database, chain_with(database, listeners),
                  std::move(exports), namespaces);
    }
  } else if (!listeners.empty()) {
    into.set("allow_anonymous", "true", whole_file);
    into.leave_out(whole_file,
                   "these files configure no authentication, so anybody can "
                   "connect. If EMQX has authentication in cluster.hocon or in "
                   "environment variables, add it and import again");
  }
}

} // namespace troupe::cli
