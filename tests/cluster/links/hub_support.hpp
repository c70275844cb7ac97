#pragma once
// Nodes of a cluster on loopback, with certificates, and what they were told.

#include "cluster/links/hub.hpp"
#include "cluster/links/refusals.hpp"
#include "net/certificate_authority.hpp"
#include "tests/support/temporary_directory.hpp"

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace troupe::test {

/// The authority of a cluster, and its nodes' files.
struct cluster_files {
  cluster_files();
  /// Makes `NAME.pem` and `NAME.key`.
  cluster::links::certificate_files node(const std::string& name);
  cluster::links::certificate_files files_of(const std::string& name) const;
  static net::certificate_authority::validity today();

  temporary_directory folder;
  net::certificate_authority authority;
};

/// A hub and the notes of its events. Its timeouts are longer than any wait of
/// a test, so that a busy machine ends no link; a test of a timeout shortens
/// it.
class test_node final : public cluster::links::hub_events {
public:
  struct event {
    cluster::links::node_id peer;
    cluster::links::lane lane;
    cluster::links::cause why;
    std::string text;
  };
  using message = std::pair<std::uint16_t, std::string>;

  test_node(
    cluster_files& files, std::uint64_t number,
    const std::function<void(cluster::links::hub_options&)>& change = {});
  ~test_node();

  std::string address() const {
    return "127.0.0.1:" + std::to_string(hub->port());
  }
  cluster::links::node_id id() const { return options.own.node; }
  bool is_up(const test_node& peer, cluster::links::lane x) const;
  /// Returns a copy, because the hub goes on dialling and adding events.
  event first_unreachable() const {
    const std::lock_guard lock(mutex);
    return unreachable.at(0);
  }

  /// Waits until `holds`, which is asked under the lock after each event.
  /// @returns false after 20 seconds.
  bool wait(const std::function<bool()>& holds);
  bool wait_up(const test_node& peer);
  /// Waits for a line of the log that has `words` in it.
  bool wait_log(const std::string& words);
  bool wait_status(
    const std::function<bool(const cluster::links::peer_status&)>& holds,
    cluster::links::node_id peer);

  std::optional<cluster::links::ending>
  admit(const cluster::links::hello& own,
        const cluster::links::hello& theirs) override;
  void on_up(cluster::links::lane x,
             const cluster::links::hello& theirs) override;
  void on_down(cluster::links::node_id peer, cluster::links::lane x,
               const cluster::links::ending& why) override;
  void on_unreachable(cluster::links::node_id peer, cluster::links::lane x,
                      const cluster::links::ending& why) override;
  bool on_message(cluster::links::node_id peer, cluster::links::lane x,
                  std::uint16_t channel,
                  const troupe::base::shared_bytes& bytes) override;
  void on_full(cluster::links::node_id peer, bool full) override;
  void log(cluster::links::severity how, std::string_view line) override;

  cluster::links::hub_options options;
  mutable std::mutex mutex; ///< guards all below but `hub`
  std::condition_variable changed;
  std::set<cluster::links::node_id> strangers; ///< are not admitted
  std::set<std::pair<cluster::links::node_id, cluster::links::lane>> up;
  std::size_t ups = 0;
  std::vector<event> downs;
  std::vector<event> unreachable;
  std::vector<message> received;
  std::function<bool(cluster::links::lane, std::uint16_t,
                     cluster::links::bytes_view)>
    taker;
  std::vector<bool> fulls;
  std::vector<std::string> lines;
  std::unique_ptr<cluster::links::hub> hub; ///< last: ends before what it tells
};

/// Lets all know each other.
void introduce(const std::vector<test_node*>& all);

} // namespace troupe::test
