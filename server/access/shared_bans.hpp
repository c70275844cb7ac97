#pragma once
// Bans and locks that all nodes of a cluster have alike.

#include "actors/clients/access/admission.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "auth/ban_list.hpp"
#include "server/monitoring/log.hpp"

#include <boost/asio/io_context.hpp>

#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

/// Keeps them in the records that all nodes share, in place of a file: a change
/// goes there, and takes effect on each node as it hears of it, on this one
/// too. On the thread that runs `control`, unless said otherwise.
class shared_bans {
public:
  /// Each parameter outlives this; `records` and `table` are of one node.
  shared_bans(actors::record_board& records, actors::admission& table,
              log_writer& log, boost::asio::io_context& control);
  /// After the reactors have ended.
  ~shared_bans() = default;
  shared_bans(const shared_bans&) = delete;
  shared_bans& operator=(const shared_bans&) = delete;

  /// Before the node starts: nobody who is banned is to come in.
  void watch();
  /// The bans of a file, which were in force here alone, become everybody's.
  /// The file then gets another name, so that a ban that is lifted later does
  /// not return with it.
  void take_over(const std::filesystem::path& file);

  /// @returns what is wrong with it, or nothing. In force with `commit`.
  std::string add(const auth::ban& what);
  /// @returns whether there was one.
  bool remove(auth::ban_kind as, const std::string& who);
  /// Removes the one that `add` would replace.
  void remove(const auth::ban& like);
  /// Lifts a lock everywhere. @returns whether there was one.
  bool unlock(const std::string& address,
              std::optional<std::string_view> user_name);
  /// Waits until what was changed is committed, and in force here.
  /// @returns why that cannot be, or nothing.
  std::string commit();
  /// Erases what is over.
  void expire(std::int64_t wall_ms);

private:
  struct change {
    const actors::text_table* records; ///< `bans_` or `locks_`
    std::string name;
    std::optional<std::string> value;
  };

  /// On a reactor.
  void changed(change now);
  /// Sends a change that `commit` waits for.
  void propose(change wanted, std::uint64_t expected = actors::any_revision);
  /// Puts what has come into force.
  void apply();
  void lift(const std::string& lock);

  const actors::text_table bans_;
  const actors::text_table locks_;
  actors::admission& table_;
  log_writer& log_;
  boost::asio::io_context& control_;
  std::optional<change> last_; ///< not awaited yet
  /// What each record is about, to undo it when it is gone.
  std::map<std::string, std::string> known_bans_;
  std::map<std::string, std::string> known_locks_;

  std::mutex mutex_;
  std::vector<change> news_; ///< guarded by mutex_
};

} // namespace troupe::server
