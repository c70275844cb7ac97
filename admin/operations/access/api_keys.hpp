#pragma once
// Keys that programs use the HTTP API with.

#include "actors/routing/metadata/record_table.hpp"
#include "admin/operations/access/api_role.hpp"
#include "admin/operations/access/api_scopes.hpp"
#include "admin/operations/access/key_bindings.hpp"
#include "base/token_bucket.hpp"
#include "config/sections.hpp"
#include "devices/persons.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::admin {

struct api_key {
  static constexpr std::int64_t never = 0;
  static constexpr std::size_t name_max = 256; ///< bytes

  std::string name;   ///< for people
  std::string id;     ///< the user name of HTTP Basic
  std::string digest; ///< see `digest_of`
  api_role role = api_role::viewer;
  std::string description{};
  bool enabled = true;
  std::int64_t created_ms = 0;
  std::int64_t expires_ms = never;
  std::string file{}; ///< the one that it stands in; empty: it is a record
  key_scopes scopes{};
  key_bindings bindings{};
  std::string tenant{}; ///< to which the role is limited; empty: none
  devices::person_list creators{}; ///< They have seen the secret.

  bool expired(std::int64_t now_ms) const noexcept {
    return expires_ms != never && now_ms >= expires_ms;
  }
};

/// Secrets are 192 random bits, or chosen and in a file anyway, so one SHA-256
/// is enough: nobody finds such a secret by trying, and no call waits for a
/// slow hash.
std::string digest_of(std::string_view id, std::string_view secret);

/// Makes `id` and `digest`. @returns the secret, which nobody keeps.
std::string fill_in_secret(api_key& of);

std::string to_record(const api_key& x);
/// A publisher key that was stored before the role `consumer` existed gets the
/// explicit scopes for what it could do then.
std::optional<api_key> api_key_from(std::string_view record);
/// The keys that were created over the API, by name.
actors::record_table<api_key> api_key_table(actors::record_board& records);
/// As the API and `troupe ctl` show it, without secrets.
boost::json::object api_key_object(const api_key& x, std::int64_t now_ms);
/// "infinity", RFC 3339, or seconds or milliseconds since 1970.
/// @returns nullopt: it is none of them
std::optional<std::int64_t> read_expiry(std::string_view text);
/// Of a name. @returns what is wrong, or nothing.
std::string problem_of_key_name(std::string_view name);

/// Reads lines `key:secret[:role[:scopes]]`; an administrator's role may be
/// left out. After the role or the scopes, `:topics=a/#,b/#` and `:groups=x,y`
/// bind the key. Blanks at both ends of a line are ignored.
/// @param problems  gets a line for each mistake.
std::vector<api_key> read_key_file(std::string_view text,
                                   const std::string& file,
                                   std::vector<std::string>& problems);

/// Of the file that a setting names, if it does.
/// @throws std::runtime_error with every mistake, a line each
std::vector<api_key> keys_of_file(const config::settings& from);

/// Those in force. For one thread.
class api_keys {
public:
  using clock = std::chrono::steady_clock;

  explicit api_keys(base::token_rate each) : rate_(each) {}

  /// @param now  null: it is gone.
  void changed(const std::string& record, const std::string* now);
  void set_file(std::vector<api_key>&& all);

  bool empty() const noexcept { return by_id_.empty(); }
  /// Null: there is none, or the secret is wrong, or it is over.
  const api_key* find(std::string_view id, std::string_view secret,
                      std::int64_t now_ms) const;
  /// Whether or not it is valid. Null: there is none.
  const api_key* find_by_id(std::string_view id) const;
  /// Counts a call of it.
  /// @returns how long it has to wait, if it had too many.
  std::optional<std::chrono::seconds> charge(const api_key& of,
                                             clock::time_point now);

private:
  struct entry {
    api_key key;
    base::token_bucket calls;
  };
  void put(api_key&& x);

  base::token_rate rate_;
  std::unordered_map<std::string, entry> by_id_;
  std::map<std::string, std::string> ids_; ///< of records
  std::vector<std::string> of_file_;       ///< ids
};

} // namespace troupe::admin
