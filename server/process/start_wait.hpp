#pragma once
// What a start waits for, in words.

#include "base/result.hpp"
#include "cluster/members/promotion_preview.hpp"

#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace troupe::server {

/// Another node of the cluster, as one that starts sees it.
struct node_in_reach {
  std::string name;
  bool reached = false;
  std::string why; ///< it is not reached; may be empty
};

/// `waiting for a quorum: connected to a; cannot reach b (REASON)`
/// @param voters  of which it needs a majority; this node is one of them.
std::string waits_for(const std::vector<node_in_reach>& nodes,
                      std::size_t voters);

/// Is told by whoever waits, and asked by others meanwhile. Thread-safe.
class start_wait {
public:
  /// @param from  makes the text whenever somebody asks, on any thread, until
  ///              it is replaced.
  void set(std::function<std::string()> from) {
    const std::lock_guard lock(mutex_);
    from_ = std::move(from);
  }
  void set(std::string text) {
    set([text = std::move(text)] { return text; });
  }
  /// Empty: nothing that is known to take long.
  std::string text() const {
    const std::lock_guard lock(mutex_);
    return from_ ? from_() : std::string{};
  }

  /// A fault that keeps the start from ending until an operator acts.
  struct alarm {
    std::string name;
    std::string message;
    std::vector<std::pair<std::string, std::string>> details;
    std::int64_t activated_ms = 0; ///< since 1970
  };
  void raise(alarm fault) {
    const std::lock_guard lock(mutex_);
    alarms_.push_back(std::move(fault));
  }
  void clear(const std::string& name) {
    const std::lock_guard lock(mutex_);
    std::erase_if(alarms_, [&](const alarm& x) { return x.name == name; });
  }
  std::vector<alarm> alarms() const {
    const std::lock_guard lock(mutex_);
    return alarms_;
  }

  /// A standby node that restarts without the active site never ends its start,
  /// and has to be promoted meanwhile. See `membership::promote`.
  using promoter =
    std::function<base::result<cluster::members::promotion_preview>(
      const cluster::members::promotion_request&)>;
  void offer_promotion(promoter promote) {
    const std::lock_guard lock(mutex_);
    promote_ = std::move(promote);
  }
  /// Empty until the node has its links.
  promoter promotion() const {
    const std::lock_guard lock(mutex_);
    return promote_;
  }

  /// A superseded node never ends its start. See `membership::fail_back`.
  using rejoiner = std::function<base::result<std::string>()>;
  void offer_fail_back(rejoiner rejoin) {
    const std::lock_guard lock(mutex_);
    rejoin_ = std::move(rejoin);
  }
  /// Empty until the node has its links.
  rejoiner fail_back() const {
    const std::lock_guard lock(mutex_);
    return rejoin_;
  }

private:
  mutable std::mutex mutex_;
  std::function<std::string()> from_;
  std::vector<alarm> alarms_;
  promoter promote_;
  rejoiner rejoin_;
};

} // namespace troupe::server
