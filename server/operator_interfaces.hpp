#pragma once
// What the broker needs from the HTTP service and the socket of `troupe ctl`.

#include "base/result.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe::actors {
struct mqtt_options;
} // namespace troupe::actors

namespace troupe::config {
struct settings;
} // namespace troupe::config

namespace troupe::net {
class tls_context;
} // namespace troupe::net

namespace troupe::server {

class start_wait;

/// The broker calls these methods as it starts, reloads and stops. All but
/// `prepare_repair` and `join` run on the control thread.
class operator_interfaces {
public:
  using tls = std::shared_ptr<const net::tls_context>;
  struct address {
    std::string scheme; ///< `http`, `https` or `files`
    std::string text;
  };

  /// Reads the files of its own that `settings` name. Their contents take
  /// effect with the next `start` or `apply_reload`.
  /// @param reads_keys  false keeps the API keys of the file as they are.
  /// @throws std::runtime_error with a line for each error.
  virtual void read_files(const config::settings& settings,
                          bool reads_keys) = 0;
  /// Binds the sockets, and accepts no connection yet.
  /// @param https  null unless the API or the firmware files use HTTPS.
  /// @returns an error for each socket that cannot be bound.
  virtual std::vector<std::string> open(const tls& https) = 0;
  virtual std::vector<address> addresses() = 0;
  /// Until `start`, answers every request with what the node waits for.
  virtual void report_progress(const start_wait& wait) = 0;
  /// Begins to serve requests. The node has started.
  virtual void start() = 0;
  virtual void apply_reload(const actors::mqtt_options& mqtt,
                            const tls& https) = 0;
  /// Answers a request that another node forwards for one of its operators.
  virtual void answer_peer(const std::string& request,
                           const std::function<void(std::string)>& reply) = 0;
  /// Verifies a peer's copy of each shard here, and drains the node while no
  /// other one is repaired. After a success, the node must restart. It blocks
  /// while the control thread runs.
  virtual base::result<void> prepare_repair() = 0;
  /// Waits for the running requests. It blocks while the control thread runs.
  virtual void join() = 0;

protected:
  ~operator_interfaces() = default;
};

} // namespace troupe::server
