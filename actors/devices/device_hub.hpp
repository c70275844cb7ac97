#pragma once
// What all threads of a node share about devices.

#include "actors/devices/device_catalog.hpp"
#include "actors/devices/offer_check.hpp"
#include "actors/devices/presence_log.hpp"
#include "actors/devices/refusal_log.hpp"
#include "actors/devices/renewal_inbox.hpp"
#include "actors/devices/request_limiter.hpp"
#include "devices/counters.hpp"

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace troupe::auth {
class authenticator;
} // namespace troupe::auth

namespace troupe::actors {

/// Thread-safe. `shared_state` owns it.
class device_hub {
public:
  explicit device_hub(const devices::device_options& options)
    : limiter(options) {}

  device_catalog catalog;
  presence_log presence;
  refusal_log refusals;
  renewal_inbox renewals;
  request_limiter limiter;
  offer_terms_cache offers;
  /// The registry's authenticator. It is set before the node starts.
  std::shared_ptr<auth::authenticator> logins;
  /// As `auth.explicit_head_office`, for the threads that are no reactors.
  std::atomic<bool> explicit_head_office{false};

  /// Removes the devices that do not meet an SQL condition. The error is
  /// `invalid` if the condition cannot be evaluated. It blocks.
  using filter = base::result<void> (*)(device_shared& node,
                                        const std::string& where,
                                        std::vector<devices::device>& rows);
  /// SQL belongs to a higher layer, which sets this after the node has started.
  std::atomic<filter> condition_filter{nullptr};

  void count(devices::counter which, std::uint64_t by = 1) noexcept {
    counters_[static_cast<std::size_t>(which)].fetch_add(
      by, std::memory_order_relaxed);
  }
  std::uint64_t counted(devices::counter which) const noexcept {
    return counters_[static_cast<std::size_t>(which)].load(
      std::memory_order_relaxed);
  }

  /// The devices of the whole cluster, as of about a second ago.
  devices::device_counts totals() const {
    const std::lock_guard lock(mutex_);
    return totals_;
  }
  void set_totals(const devices::device_counts& counts) {
    const std::lock_guard lock(mutex_);
    totals_ = counts;
  }

  /// The base URL under which devices download files; empty: there is none.
  std::string file_url() const {
    const std::lock_guard lock(mutex_);
    return file_url_;
  }
  void set_file_url(std::string url) {
    const std::lock_guard lock(mutex_);
    file_url_ = std::move(url);
  }

private:
  std::array<std::atomic<std::uint64_t>, devices::counter_descriptions.size()>
    counters_{};
  mutable std::mutex mutex_; ///< guards the members below
  devices::device_counts totals_;
  std::string file_url_;
};

} // namespace troupe::actors
