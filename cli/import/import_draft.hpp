#pragma once
// What comes of another broker's files, before it is written.

#include "auth/user_import.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace troupe::config {
struct settings;
} // namespace troupe::config

namespace troupe::cli {

/// Where something stands in a file of the other broker.
struct import_place {
  std::string file;
  std::size_t line = 0; ///< from 1; 0: the whole file

  /// "acl.conf:7"
  std::string text() const;
};

/// A rule about publishing and subscribing, as our file has it.
struct import_rule {
  struct topic {
    std::string filter;
    bool literal = false;
  };
  bool allow = false;
  std::string action; ///< "publish", "subscribe"; empty: both
  std::vector<int> qos;
  std::string retain; ///< "true", "false"; empty: both
  std::vector<std::string> users;
  std::vector<std::string> user_patterns;
  std::vector<std::string> clients;
  std::vector<std::string> client_patterns;
  std::vector<std::string> addresses;
  std::vector<std::string> listeners;
  std::vector<topic> topics;
  import_place from;

  /// The keys that stand before its topics, a line each.
  std::string head() const;
};

/// Settings, users and rules, and what could not be carried over. After
/// `settle` nothing is in it that a broker would refuse.
class import_draft {
public:
  struct left_out {
    import_place where;
    std::string text; ///< what it is, why it was left out, what to do
  };

  /// @param toml  the value in TOML notation. The last one of a key counts.
  void set(const std::string& key, std::string toml, const import_place& from);
  void set_text(const std::string& key, const std::string& text,
                const import_place& from);
  bool has(const std::string& key) const { return settings_.contains(key); }
  void leave_out(const import_place& where, std::string text);

  /// Topics that are no filters are left out, and so is a rule without others.
  void add(import_rule rule);
  /// What is decided when no rule fits; makes a file of rules even without any.
  void decide_otherwise(bool allow);
  bool decides_otherwise() const { return !otherwise_.empty(); }
  bool has_rules() const { return !otherwise_.empty() || !rules_.empty(); }

  /// Takes the users of a text. Each with a mistake is left out; passwords in
  /// the clear are hashed.
  void add_users(const std::string& text, const std::string& file,
                 const auth::import_options& options);
  /// Clients have to log in, even if nobody is known yet.
  void ask_for_users() { asks_ = true; }
  bool has_users() const { return asks_ || !users_.empty(); }

  /// Takes out settings that this broker refuses, with its own words as the
  /// reason; a listener that cannot be opened is written with enable = false.
  void settle();

  /// @param title  comment lines for the top
  std::string settings_text(const std::string& title) const;
  std::string users_text() const;
  std::string rules_text(const std::string& title) const;
  std::size_t settings() const { return settings_.size(); }
  std::size_t users() const { return users_.size(); }
  std::size_t rules() const { return rules_.size(); }
  /// In the order of files and lines.
  std::vector<left_out> all_left_out() const;

private:
  struct setting {
    std::string toml;
    import_place from;
  };
  struct known_user {
    auth::user who;
    import_place from;
  };

  /// @returns whether it took something out
  bool refuse(const std::string& key, const std::string& why);
  void close(const std::string& listener, const std::string& why);
  void settle_certificates(const config::settings& all);

  std::map<std::string, setting> settings_;
  std::vector<import_rule> rules_;
  std::string otherwise_;
  std::map<std::string, known_user> users_;
  bool asks_ = false;
  std::vector<left_out> left_out_;
};

} // namespace troupe::cli
