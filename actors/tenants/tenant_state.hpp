#pragma once
// A tenant's limits and traffic on one node.

#include "actors/tenants/tenant_storage.hpp"
#include "base/token_bucket.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace troupe::actors {

struct tenant_limits {
  std::optional<std::uint64_t> max_sessions{}; ///< in the whole cluster
  base::token_rate messages{};                 ///< on each node
  base::token_rate bytes{};                    ///< of PUBLISH packets
  std::uint64_t storage_percent = whole_share; ///< see `share_of`
};

enum class tenant_counter : std::uint8_t {
  messages_received,
  messages_sent,
  bytes_received,
  bytes_sent,
  connections_refused,
  rate_limited,
  storage_refused,
};
inline constexpr std::array<const char*, 7> tenant_counter_names{
  "messages_received",   "messages_sent", "bytes_received", "bytes_sent",
  "connections_refused", "rate_limited",  "storage_refused"};

struct tenant_stats {
  std::string name;
  std::uint64_t sessions = 0;    ///< in the whole cluster
  std::uint64_t connections = 0; ///< to this node
  std::optional<std::uint64_t> max_sessions{};
  std::array<std::uint64_t, tenant_counter_names.size()> counters{};
  tenant_storage_stats storage{};
};

/// Thread-safe.
class tenant_state {
public:
  using time_point = std::chrono::steady_clock::time_point;

  explicit tenant_state(std::string name) : name_(std::move(name)) {}

  const std::string& name() const noexcept { return name_; }
  /// False once the deletion of the tenant has begun.
  bool is_active() const noexcept { return incarnation() != 0; }
  /// Tells the tenant from earlier and later ones with its name, in this
  /// process. It is 0 unless the tenant is active.
  std::uint64_t incarnation() const noexcept { return incarnation_.load(); }
  /// Activates the tenant with these limits, or deactivates it with nullopt.
  void configure(const std::optional<tenant_limits>& limits, time_point now);

  /// Takes tokens for messages, even if the buckets have too few.
  /// @returns when the messages may be published. Each caller waits behind the
  ///          earlier ones, so the tenant's clients share the rate evenly.
  time_point charge(std::uint64_t messages, std::uint64_t bytes,
                    time_point now);
  /// Takes the tokens only if the buckets are not in debt.
  /// @returns `now` if it took them, or else when the debt is paid.
  time_point charge_if_ready(std::uint64_t messages, std::uint64_t bytes,
                             time_point now);
  /// @param reactor  spreads the counters over cache lines.
  void count(std::size_t reactor, tenant_counter which,
             std::uint64_t amount = 1) noexcept {
    counters_[reactor % counters_.size()]
      .values[static_cast<std::size_t>(which)]
      .fetch_add(amount, std::memory_order_relaxed);
  }

  /// Changes the number of the tenant's sessions in the cluster.
  void add_sessions(std::int64_t change);
  tenant_stats stats() const;

private:
  friend class tenant_member;
  struct alignas(64) counter_line {
    std::array<std::atomic<std::uint64_t>, tenant_counter_names.size()>
      values{};
  };

  std::array<counter_line, 8> counters_{};
  const std::string name_;
  std::atomic<std::uint64_t> incarnation_{0};
  std::atomic<bool> has_rates_{false};
  std::atomic<std::uint32_t> rates_revision_{0};
  mutable std::mutex mutex_; ///< guards all members below
  std::optional<std::uint64_t> max_sessions_;
  base::token_bucket messages_{{}, {}};
  base::token_bucket bytes_{{}, {}};
  std::int64_t sessions_ = 0;
  std::int64_t reserved_ = 0; ///< for claims that have no answer yet
  std::int64_t connections_ = 0;
};

/// One client's part in its tenant, from the login until the connection ends.
class tenant_member {
public:
  explicit tenant_member(std::shared_ptr<tenant_state> of)
    : tenant_(std::move(of)) {}
  tenant_member(const tenant_member&) = delete;
  tenant_member& operator=(const tenant_member&) = delete;
  ~tenant_member() { leave(); }

  tenant_state& tenant() const noexcept { return *tenant_; }

  enum class room : std::uint8_t { unlimited, reserved, none };
  /// Reserves a place for a new session until the claim is answered, so that
  /// simultaneous logins on this node cannot exceed `max_sessions`.
  room reserve_session();
  /// After `room::none`: reserves the place of a session that is being ended.
  void reserve_freed_place();
  /// No place has become free.
  void give_place_up();
  bool found_no_room() const noexcept { return room_ == room::none; }
  /// The claim was granted.
  /// @param is_stored  whether a shard has a row for the session and counts it.
  void connect(bool is_stored);
  /// Gives back all that this client counts for.
  void leave();

  /// When the client's next PUBLISH packet may be handled. Until `published`,
  /// it takes the packet's tokens only once, unless the rates have changed.
  tenant_state::time_point publish_due(std::size_t bytes,
                                       tenant_state::time_point now);
  void published() noexcept { publish_due_.reset(); }
  bool waits_for_old_rate() const noexcept {
    return publish_due_ && rates_revision_ != tenant_->rates_revision_.load();
  }

private:
  std::shared_ptr<tenant_state> tenant_;
  std::optional<tenant_state::time_point> publish_due_;
  std::uint32_t rates_revision_ = 0; ///< of `publish_due_`
  room room_ = room::unlimited;
  bool is_connected_ = false;
  bool counts_session_ = false;
};

} // namespace troupe::actors
