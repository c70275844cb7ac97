#pragma once
// The settings of a single Redis server, of Sentinel and of Redis Cluster.

#include "net/drivers/endpoint.hpp"
#include "net/drivers/tls.hpp"

#include <mutex>

namespace troupe::net::drivers {

/// The declarations, with a connector's prefix `parameters.` or without it.
/// Those of Sentinel and Cluster have no default, so that the stored
/// definition of a single server lacks them.
constexpr auto redis_settings(bool of_connector) {
  auto all = std::to_array<setting>({
    {"parameters.redis_type", setting::kind::text,
     "A single server, the primary that Sentinel names, or Redis Cluster.",
     R"("single")", false, "single|sentinel|cluster"},
    {"parameters.server", setting::kind::text,
     "HOST or HOST:PORT of a single server."},
    {"parameters.servers", setting::kind::text,
     "The Sentinels, or some nodes of the cluster, separated by commas."},
    {"parameters.sentinel", setting::kind::text,
     "The name under which the Sentinels monitor the primary."},
    {"parameters.sentinel_username", setting::kind::text,
     "The user name for the Sentinels, if it is not the default user."},
    {"parameters.sentinel_password", setting::kind::secret,
     "The password for the Sentinels, if they need one."},
    {"parameters.database", setting::kind::integer,
     "The number of the database. A cluster has only 0.", "0"},
    {"parameters.username", setting::kind::text,
     "The user name, if it is not the default user."},
    {"parameters.password", setting::kind::secret,
     "The password of that user."},
  });
  if (!of_connector)
    for (auto& one : all)
      one.name.remove_prefix(std::string_view{"parameters."}.size());
  return all;
}

struct redis_account {
  std::string username{};
  std::string password{};
  std::int64_t database = 0;
};

/// The servers that a new connection asks where the data is. All connections of
/// one definition share them. Thread-safe.
class redis_seeds {
public:
  explicit redis_seeds(std::vector<endpoint> configured)
    : configured_{std::move(configured)} {}

  /// The server that answered last, the configured ones, and the learned ones.
  std::vector<endpoint> in_order() const;
  void answered(const endpoint& server);
  /// Replaces the learned nodes, which outlive a configured one that fails.
  void learn(std::vector<endpoint> nodes);

private:
  const std::vector<endpoint> configured_;
  mutable std::mutex mutex_; ///< guards all below
  std::optional<endpoint> last_;
  std::vector<endpoint> learned_;
};

struct redis_options {
  enum class topology : std::uint8_t { single, sentinel, cluster };

  /// Reads `tls_settings`, and `redis_settings` with `prefix` before their
  /// names. Those of another topology are ignored.
  /// @throws bad_setting
  redis_options(const boost::json::object& checked, const std::string& prefix);

  std::vector<std::string> secrets() const {
    return {account.password, sentinel_account.password};
  }

  topology type = topology::single;
  std::shared_ptr<redis_seeds> seeds;
  redis_account account;
  std::string primary_name; ///< as the Sentinels know it
  redis_account sentinel_account;
  tls_options tls; ///< also for the Sentinels
};

} // namespace troupe::net::drivers
