#pragma once
// The result of an import, before it is written.

#include "auth/user_import.hpp"
#include "cli/import/import_accounts.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe::config {
struct settings;
} // namespace troupe::config

namespace troupe::server {
class password_hasher;
} // namespace troupe::server

namespace troupe::cli {

/// What happens if this broker does not accept the value of a setting.
enum class if_refused : std::uint8_t {
  close, ///< The setting's listener is closed, or all if it belongs to none.
  omit,  ///< For limits and tuning, which give no client a right.
};

/// Settings, users, ACL rules and rule engine definitions, with a note for
/// everything that could not be carried over. After `settle`, a broker accepts
/// all of it.
class import_draft {
public:
  struct note {
    import_place where;
    std::string text; ///< what was left out, why, and what to do
    bool stops_clients = false;
  };

  /// @param toml  the value in TOML notation; it replaces an earlier one.
  void set(const std::string& key, std::string toml, const import_place& from,
           if_refused refusal = if_refused::close);
  void set_text(const std::string& key, const std::string& text,
                const import_place& from,
                if_refused refusal = if_refused::close);
  bool has(const std::string& key) const { return settings_.contains(key); }
  /// The value in TOML notation; empty if the key is not set.
  std::string value_of(const std::string& key) const;
  /// Where the key, which must be set, has come from.
  import_place origin_of(const std::string& key) const {
    return settings_.at(key).from;
  }
  void leave_out(const import_place& where, std::string text);

  std::set<std::string> listener_sections() const;
  /// Writes the listener with `enable = false`, whatever else is set.
  /// @param section  such as "listeners.tcp.default"
  void close(const std::string& section, const import_place& where,
             const std::string& why);
  void close_all(const import_place& where, const std::string& why);

  /// Where acl.toml cannot express the rule, an allow rule becomes narrower and
  /// a deny rule wider.
  void add(import_rule rule);
  /// Sets `no_match`. An ACL file is then written even without rules.
  void decide_otherwise(bool allow);
  /// Rules are missing at this position, so everything that the rules so far do
  /// not allow is denied. Later rules are written as comments.
  void deny_the_rest(const import_place& where, const std::string& why);
  bool denies_the_rest() const { return denies_the_rest_; }
  bool has_rules() const { return no_match_ || !rules_.empty(); }

  /// Adds the users of a text and hashes their plain passwords. A user with an
  /// error is left out.
  void add_users(const std::string& text, const std::string& file,
                 const auth::import_options& options,
                 user_key key = user_key::user_name);
  /// @returns whether all names have a user now.
  bool add_users(auth::imported_users read, const std::string& file,
                 user_key key);
  /// @returns whether the name has a user now.
  bool add_user(auth::imported_user user, const std::string& file,
                user_key key);
  /// Sets the hash of plain passwords, so it precedes the users.
  /// @param rounds  EMQX's `salt_rounds` or `iterations`; 0 for the default
  void set_hash_algorithm(const std::string& name, std::uint32_t rounds,
                          const import_place& from);
  /// Sets how the hashes that programs upload were made. If this broker lacks
  /// the algorithm, it refuses such uploads.
  /// @param how  for `auth::hashed_with::parse`
  void set_uploaded_hashes(const std::string& how, const import_place& from);
  /// Puts the built-in database next in the chain of ACL sources.
  void add_built_in_acl();
  /// Adds a row to the built-in database, narrowed or widened as by `add`.
  /// @param rule  has at most one name in `users` or `clients`.
  /// @param rank  orders the rows of a name; equal ones keep their order.
  void add_acl_row(import_rule rule, std::uint64_t rank = 0);
  const import_accounts& accounts() const { return accounts_; }
  /// For `auth.users.import_file`.
  std::string accounts_text();
  /// Clients have to log in, even if there is no user yet.
  void ask_for_users() { asks_ = true; }
  bool has_users() const { return asks_ || users() != 0; }

  /// @param lines  for `auth.bans_file`
  void set_bans(std::string lines) { bans_text_ = std::move(lines); }
  const std::string& bans_text() const { return bans_text_; }

  /// Adds an administrator's key, unless there is one with this ID.
  /// @returns false if a line of `api_key.bootstrap_file` cannot have it.
  bool add_api_key(const std::string& id, const std::string& secret);
  /// Adds a tenant for users, unless there is one of this name.
  /// @param limits  from `server::tenant_config::to_record`
  void add_tenant(const std::string& name, const std::string& limits) {
    accounts_.add_record("tenant", name, name + ' ' + limits);
  }
  /// Gives the listener's clients a tenant. `settle` grants the head office to
  /// the other listeners, whose clients saw all topics before.
  void set_tenant(const std::string& section, const std::string& name,
                  const import_place& from);

  /// Appends a checked TOML table, such as `[connectors.http.erp]`.
  /// @returns false if their file would become too large.
  bool add_definition(const std::string& toml);

  /// Appends a table of `[[authentication]]` or `[[authorization.sources]]`.
  void add_backend(const std::string& toml) { backend_tables_.push_back(toml); }
  std::size_t backends() const { return backend_tables_.size(); }
  /// Appends a table of `[[exhook.servers]]`.
  void add_hook_server(const std::string& toml) {
    hook_tables_.push_back(toml);
  }
  bool has_hook_servers() const { return !hook_tables_.empty(); }
  /// The end of the chain sees other clients than in the original.
  void mark_incomplete_logins() { has_incomplete_logins_ = true; }
  bool has_incomplete_logins() const { return has_incomplete_logins_; }

  /// Removes the settings that this broker refuses, as `if_refused` says, and
  /// closes the listeners that cannot be opened.
  void settle();

  /// @param title  comment lines for the top
  std::string settings_text(const std::string& title) const;
  const std::string& definitions_text() const { return definitions_text_; }
  std::string rules_text(const std::string& title) const;
  std::size_t settings() const { return settings_.size(); }
  std::size_t users() const { return accounts_.users(); }
  std::size_t rules() const { return rules_.size() + accounts_.acl_rows(); }
  std::size_t definitions() const { return definitions_; }
  std::size_t closed_listeners() const { return closed_.size(); }
  /// Those that stop clients come first. Each group is in the order of files
  /// and lines.
  std::vector<note> notes() const;

private:
  struct setting {
    std::string toml;
    import_place from;
    if_refused refusal = if_refused::close;
  };

  /// @throws std::runtime_error  the settings and notes have become too large
  void count_bytes(std::size_t bytes, const import_place& where);
  server::password_hasher hasher() const;
  void repair_topics(import_rule& rule);
  /// @returns whether the draft has changed.
  bool refuse(const std::string& key, const std::string& why);
  import_place place_of(const std::string& section) const;
  void lower_packet_sizes();
  void grant_head_office();
  void take_key_file(const config::settings& all);
  void disable_closed_listeners();
  void settle_certificates(const config::settings& all);

  std::map<std::string, setting> settings_;
  std::set<std::string> closed_; ///< sections of listeners
  bool closes_all_ = false;
  std::vector<import_rule> rules_;
  std::optional<bool> no_match_; ///< true allows
  bool denies_the_rest_ = false;
  std::vector<import_rule> commented_rules_;
  import_accounts accounts_;
  bool has_client_ids_ = false;
  std::string bans_text_;
  bool asks_ = false;
  bool has_tenants_ = false;
  bool has_overlap_note_ = false;
  std::vector<std::string> backend_tables_;
  std::vector<std::string> hook_tables_;
  bool has_incomplete_logins_ = false;
  std::string definitions_text_;
  std::size_t definitions_ = 0;
  std::vector<note> notes_;
  std::size_t bytes_ = 0; ///< of the settings and notes
};

} // namespace troupe::cli
