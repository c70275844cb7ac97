#pragma once
// The broker as a member of a cluster, if it is one.

#include "actors/options/node_options.hpp"
#include "base/result.hpp"
#include "cluster/members/cluster_view.hpp"
#include "cluster/members/promotion_preview.hpp"
#include "cluster/members/site_status.hpp"
#include "config/cluster_nodes.hpp"
#include "config/load.hpp"
#include "server/monitoring/log.hpp"
#include "server/process/start_wait.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::cluster::members {
class member;
} // namespace troupe::cluster::members

namespace troupe::storage {
class key_ring;
} // namespace troupe::storage

namespace troupe::server {

/// Nothing where `cluster.enable` is false. A program that was built without
/// Go (TROUPE_RAFT) refuses to be a member.
class membership {
public:
  /// Whether the files of `[cluster]` can be used.
  /// @throws std::runtime_error  naming the file or the setting.
  static void check(const config::settings& from);
  /// Promotes the data directory, or sets its data aside, if an earlier start
  /// has decided so. It is called before anything opens the databases.
  /// @throws std::exception  the next start has to go on with it.
  static void prepare_directory(const config::settings& from,
                                std::shared_ptr<const storage::key_ring> keys,
                                log_writer& log, start_wait& wait);

  /// Answers what another node asks, a line as of `troupe ctl`, on the thread
  /// that runs `control`.
  using answerer = std::function<void(
    const std::string& question, const std::function<void(std::string)>& done)>;

  /// Begins the cluster or finds it, where the data directory is no member's,
  /// which may take until the others are there; counts this start in it, and
  /// listens for them. To be called when the signals of the process are
  /// blocked.
  /// @param alone  what the node would start with if it were alone.
  /// @param on_failure  ends the process; see `members::member_options`.
  /// @param on_removed  ends the process of a node that was removed.
  /// @param log  outlives this.
  /// @param wait  is told what the start waits for. It outlives the start, and
  ///              is not asked after this.
  /// @throws std::runtime_error  what `check` does, or an address is taken.
  /// @throws storage::storage_error  the data is another node's.
  membership(const config::settings& from, const actors::node_options& alone,
             log_writer& log, start_wait& wait,
             boost::asio::io_context& control,
             std::function<void(std::string_view what)> on_failure,
             std::function<void(std::string_view why)> on_removed,
             answerer answers);
  ~membership(); ///< after the node
  membership(const membership&) = delete;
  membership& operator=(const membership&) = delete;

  /// Begins to answer the other nodes. With data from before the oldest
  /// version, it waits as `raise_policy` demands, and then raises the file
  /// `format`.
  /// @throws storage::storage_error  that file cannot be written.
  void join(actors::node_options& options);
  /// When the node has started: until the other nodes can rely on it, unless
  /// it has much data to copy from them.
  void wait_for_place() const;
  /// Before the listeners open: from now on, the node serves clients only while
  /// its site is active.
  void follow_site(actors::shared_state& node);
  /// After the node has stopped.
  void stop();
  /// @throws std::runtime_error  the files cannot be used; nothing has changed.
  void reload_certificates(const config::settings& from);

  /// Whether this node's site is not the active one. Any thread.
  bool is_standby() const noexcept;
  /// Whether this node does not vote yet in one of its shards. Any thread.
  bool is_refilling() const;
  /// The time since 1970 on which the clocks of a majority agree, if they do. A
  /// single node has its own. Any thread.
  std::optional<std::int64_t> wall_ms() const;

  // On the thread that runs `control`, while the node runs.

  /// To be called once a second; see `members::member`. Also warns about
  /// settings that differ between this node and another one.
  void look_around();
  /// Takes the configuration that a reload has put in force.
  void reloaded(const config::settings& configured);
  /// @param overridden  the keys that cluster-wide changes have set. The files
  ///                    of the nodes may differ in these.
  void changed(const config::settings& in_force,
               const std::vector<std::string>& overridden);
  /// Nothing: the node is alone.
  std::optional<cluster::members::cluster_view> view() const;
  /// It has no sites on a node that is alone.
  cluster::members::site_status sites() const;
  /// The cluster version that a program must support to open this member's
  /// data; 0 on a node that is alone.
  base::cluster_version data_version() const;
  /// From now on, programs without this version cannot open the data directory
  /// and are refused as peers.
  /// @throws std::runtime_error  the node is alone, or the write has failed.
  void raise_data_version(base::cluster_version version);
  /// The names of all other nodes.
  std::vector<std::string> others() const;
  struct said {
    std::string node;
    bool came = false;
    std::string text; ///< the answer, or why there is none
  };
  /// Asks these of `others`. `told` is called once, later, in their order.
  void ask(const std::vector<std::string>& nodes, const std::string& question,
           std::chrono::milliseconds patience,
           std::function<void(std::vector<said>)> told);

  // All throw std::runtime_error, which says why it is refused and what to do.
  // They wait for a majority, of which they know that it is there.

  void join_node(const config::cluster_node& x, const std::string& site);
  /// @returns false: it is on its way; to be called again.
  bool remove_node(const std::string& name);
  /// Until it starts again, the node is to lead no shard, or it is after all.
  /// @returns whether it leads none now.
  bool let_lead(const std::string& name, bool leads);

  /// Sets the replicas of each shard, 0 for all, and waits for the commit. The
  /// node must be in a cluster.
  base::result<void> set_replicas(std::uint32_t replicas);
  /// These two wait for one commit. The node must be in a cluster.
  base::result<void> switch_site(std::string_view target);
  base::result<void> cancel_site_switch();

  /// Previews or refuses the promotion of this node. If the request accepts the
  /// loss, the process restarts a few seconds later and carries it out. Any
  /// thread may call it, and it needs no quorum.
  base::result<cluster::members::promotion_preview>
  promote(const cluster::members::promotion_request& request);
  /// See `request_fail_back`. The node must be in a cluster. Any thread.
  base::result<std::string> fail_back();

private:
  struct state;
  cluster::members::member&
  its() const;                   ///< @throws std::runtime_error  it is alone
  std::unique_ptr<state> state_; ///< none: the node is alone
};

} // namespace troupe::server
