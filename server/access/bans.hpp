#pragma once
// The bans, and where they are kept.

#include "actors/clients/access/admission.hpp"
#include "auth/ban_file.hpp"
#include "server/access/shared_bans.hpp"
#include "server/monitoring/log.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::server {

/// The content of `auth.bans_file`.
struct listed_bans {
  std::shared_ptr<const auth::ban_list> in_force;
  std::string digest; ///< of the text
};
/// @throws std::runtime_error  the file is missing, empty or malformed
listed_bans read_bans_file(const std::string& file);

/// In a cluster `shared_bans` keeps them, on all nodes. Alone they are in a
/// file of the data directory, so that they outlive a restart.
///
/// Reads the file at the start, and adds a line to it for each change, on the
/// thread that runs `control`. The file is written anew when half of it says
/// nothing any more, so a change costs about the same however many bans there
/// are.
class bans {
public:
  bans(std::filesystem::path file, log_writer& log,
       boost::asio::io_context& control);

  /// @throws std::runtime_error with every mistake of the file, a line each
  void load(actors::admission& into);
  /// From now on the cluster has them. After `load`, before the node starts.
  void share(actors::shared_state& node);
  /// The node has started: what the file has is everybody's.
  void hand_over();
  /// Adds the bans of `auth.bans_file`, unless the cluster metadata says that
  /// this content was added before. Call it before the listeners open.
  /// @throws std::runtime_error  as `read_bans_file`
  void add_file(const std::string& file, actors::shared_state& node);

  // What these change is kept, and in a cluster in force, after `write`.

  /// @returns what is wrong with it, or nothing.
  std::string add(const auth::ban& what);
  /// @returns whether there was one.
  bool remove(auth::ban_kind as, const std::string& who);
  void remove(const auth::ban& like);
  /// Lifts a lock after wrong passwords: see `admission::unlock`.
  bool unlock(const std::optional<net::endpoint>& address,
              std::optional<std::string_view> user_name);
  /// Writes changes that are not written yet.
  void save();
  /// Writes them now. @returns why that cannot be, or nothing.
  std::string write();
  /// Forgets those that are over, and then every minute; until `stop`.
  void watch();
  void stop();

  actors::admission& table() { return *table_; }
  /// Any thread: they have changed.
  void changed();

private:
  /// @returns whether all of it is on the disk.
  bool append(const auth::ban_changes& changes);

  std::filesystem::path file_;
  log_writer& log_;
  boost::asio::io_context& control_;
  boost::asio::steady_timer timer_;
  actors::admission* table_ = nullptr;
  bool due_ = false;                              ///< to be saved
  std::shared_ptr<const auth::ban_list> written_; ///< what the file says
  std::size_t lines_ = 0;                         ///< of the file
  bool write_whole_ = true; ///< it may end within a line, or is missing
  std::optional<shared_bans> shared_;
  const actors::shared_state* node_ = nullptr; ///< set with `shared_`
};

} // namespace troupe::server
