#pragma once
// Applies the limits of streams that no single shard can apply: that of a
// stream from before a split (ADR 69), a low disk, and a tenant's share.

#include "base/background_task.hpp"

namespace troupe::actors {
class node;
}

namespace troupe::admin {

/// Only the node that leads shard 0 acts. Acting twice or late removes nothing
/// that the limit would keep. The node outlives it.
class stream_trimmer {
public:
  void start(actors::node& node,
             std::function<void(const std::string& what)> on_error);
  void join() { task_.stop(); }

private:
  base::background_task task_;
};

} // namespace troupe::admin
