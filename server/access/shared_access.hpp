#pragma once
// Users and rules that were made over the API: all nodes have them alike,
// beside those of each node's files.

#include "actors/shards/record_table.hpp"
#include "auth/subject_acl.hpp"
#include "auth/user_table.hpp"
#include "base/result.hpp"
#include "server/access/access.hpp"
#include "server/access/shared_rules.hpp"
#include "server/monitoring/log.hpp"

#include <boost/asio/io_context.hpp>

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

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
  ~shared_access() = default;

  /// The node is about to start.
  void watch();
  /// The node has started: what there is, is in force when this returns.
  void begin();
  /// Puts what has changed in force, at once.
  void apply();

  // These are for any thread but a reactor, and fail as `text_table` does.

  /// @param revision  receives that of the user's record, unless it is null.
  std::optional<auth::user> find_user(std::string_view name,
                                      std::uint64_t* revision = nullptr) const;
  /// @param revision  as `find_user` gave it, or 0 for a new user.
  base::result<void> put(const auth::user& x, std::uint64_t revision);
  /// In one go; those who are there are replaced.
  base::result<void> put(const std::vector<auth::user>& all);
  /// Clients still have to log in after the last user is removed.
  base::result<void> remove_user(const std::string& name,
                                 std::uint64_t revision);
  /// Keeps a user who is changed meanwhile.
  base::result<void> remove_users_of(std::string_view tenant);
  std::vector<std::string> user_names_of(std::string_view tenant) const;
  /// Lets clients connect as they did before the first user was created.
  /// Fails with `conflict` while users exist. Takes effect with `apply`.
  base::result<void> stop_requiring_login();

  struct subject_rules {
    std::string who;
    boost::json::array rules;
  };
  /// Calls `use` with each name after `after` that has rules, in ascending
  /// order, until it returns false.
  void for_each_subject(rule_subject of, const std::string& after,
                        const std::function<bool(std::string_view)>& use) const;
  std::optional<subject_rules> find_rules(rule_subject of,
                                          const std::string& who) const;
  /// In one go. Rules are as `read_rules::as_written` has them.
  /// @param are_new  those for whom there are some are refused.
  base::result<void> put(rule_subject of, const std::vector<subject_rules>& all,
                         bool are_new);
  base::result<void> remove_rules(rule_subject of, const std::string& who);

  /// Bytes that a name may have.
  static constexpr std::size_t name_max = 400;

private:
  /// The new value of each changed record by its name; nullopt if it is gone.
  using changed_records = std::map<std::string, std::optional<std::string>>;

  /// Stores that clients have to log in, unless that is stored already.
  base::result<void> require_login();
  /// Runs `note` with `mutex_` held, on a reactor, and schedules `apply`.
  void changed(const std::function<void()>& note);
  void put_in_force();
  /// @returns whether all of them are new users.
  bool change_users(const changed_records& what);
  std::shared_ptr<const auth::user_table> part_of(std::string&& text) const;
  void change_rules(const changed_records& what);

  actors::record_board& records_;
  access& access_;
  log_writer& log_;
  boost::asio::io_context& control_;
  in_force change_;

  /// In force. A change reads the users of its part again, and no others.
  std::array<std::shared_ptr<const auth::user_table>, 1'024> parts_;
  std::shared_ptr<const auth::user_table> users_; ///< see `shared_part`
  std::shared_ptr<auth::subject_acl> rules_;      ///< see `shared_part`

  struct changes {
    changed_records users;
    changed_records rules;
    bool login = false;   ///< the record of `require_login` has changed
    bool chains = false;  ///< a record of `chain_editor` has changed
    bool awaited = false; ///< `apply` will be called
  };
  std::mutex mutex_;
  changes due_; ///< guarded by mutex_; not in force yet
};

} // namespace troupe::server
