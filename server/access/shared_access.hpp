#pragma once
// The built-in database: users and ACL rules that all nodes have alike, beside
// those of each node's files.

#include "actors/routing/metadata/record_table.hpp"
#include "auth/user_table.hpp"
#include "base/packed_map.hpp"
#include "base/result.hpp"
#include "server/access/access.hpp"
#include "server/access/shared_rules.hpp"
#include "server/monitoring/log.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

class account_tables;

/// What identifies a built-in user.
enum class user_kind : std::uint8_t { user_name, client_id };

/// A change is a record that all nodes share, and takes effect on each node as
/// it hears of it. On the thread that runs `control`, unless said otherwise.
class shared_access {
public:
  /// Puts it in force for connected clients, too.
  using in_force = std::function<void(access::shared_part)>;

  /// Each parameter outlives this.
  shared_access(actors::record_board& records, access& of, log_writer& log,
                boost::asio::io_context& control, in_force change);
  shared_access(const shared_access&) = delete;
  shared_access& operator=(const shared_access&) = delete;
  ~shared_access();

  /// The node is about to start.
  void watch();
  /// The node has started: what there is, is in force when this returns.
  void begin();
  /// Puts what has changed in force, at once.
  void apply();

  // These are for any thread but a reactor, and fail as `text_table` does.

  /// @param revision  receives that of the user's record, unless it is null.
  std::optional<auth::user>
  find_user(std::string_view name, std::uint64_t* revision = nullptr,
            user_kind kind = user_kind::user_name) const;
  /// Calls `use` with each user after `after`, in ascending order, until it
  /// returns false.
  void for_each_user(user_kind kind, const std::string& after,
                     const std::function<bool(const auth::user&)>& use) const;
  /// @param revision  as `find_user` gave it, or 0 for a new user.
  base::result<void> put(const auth::user& x, std::uint64_t revision,
                         user_kind kind);
  /// In one go; those who are there are replaced.
  base::result<void> put(const std::vector<auth::user>& all, user_kind kind);
  /// Clients still have to log in after the last user is removed.
  base::result<void> remove_user(const std::string& name,
                                 std::uint64_t revision, user_kind kind);
  /// Keeps a user who is changed meanwhile.
  base::result<void> remove_users_of(std::string_view tenant);
  /// Gives a namespace to the chosen users who have none.
  /// @returns their number. A user who is changed meanwhile is a `conflict`.
  base::result<std::size_t>
  assign(user_kind kind, const std::function<bool(std::string_view)>& is_chosen,
         const std::string& tenant);
  std::vector<std::string> user_names_of(std::string_view tenant) const;
  /// Lets clients connect as they did before the first user was created.
  /// Fails with `conflict` while users exist. Takes effect with `apply`.
  base::result<void> stop_requiring_login();

  struct subject_rules {
    std::string who;
    boost::json::array rules;
    std::uint64_t revision = 0; ///< that `put` expects; 0 for new rules
  };
  /// Calls `use` with each name from `first` on that has rules, and their JSON,
  /// in ascending order, until it returns false.
  void for_each_subject(
    rule_subject of, const std::string& first,
    const std::function<bool(std::string_view, std::string_view)>& use) const;
  std::optional<subject_rules> find_rules(rule_subject of,
                                          const std::string& who) const;
  /// In one go. Rules are as `read_rules::as_written` has them.
  base::result<void> put(rule_subject of,
                         const std::vector<subject_rules>& all);
  base::result<void>
  remove_rules(rule_subject of, const std::string& who,
               std::uint64_t revision = actors::any_revision);

  /// Bytes that a name may have.
  static constexpr std::size_t name_max = 400;

private:
  /// Runs `note` with `mutex_` held, on a reactor, and schedules `apply`.
  void changed(const std::function<void()>& note);
  void put_in_force();

  actors::record_board& records_;
  access& access_;
  log_writer& log_;
  boost::asio::io_context& control_;
  in_force change_;
  std::unique_ptr<account_tables> tables_; ///< in force

  struct changes {
    std::set<std::string> keys; ///< of users and ACL rules
    /// The users and ACL rules before a snapshot replaced them.
    std::optional<base::packed_map> replaced;
    bool login = false;   ///< whether clients have to log in has changed
    bool chains = false;  ///< a record of `chain_editor` has changed
    bool awaited = false; ///< `apply` will be called
  };
  std::mutex mutex_;
  bool has_begun_ = false; ///< guarded by mutex_
  changes due_;            ///< guarded by mutex_; not in force yet
};

} // namespace troupe::server
