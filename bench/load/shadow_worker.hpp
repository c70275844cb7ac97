#pragma once
// The mode shadows: registered devices update their own shadows.

#include "bench/load/worker.hpp"

#include <queue>

namespace troupe::bench {

/// Each device has one update in flight, and stays below the broker's default
/// rate limit. The latency is from the PUBLISH to its `accepted` answer. An
/// answer whose version does not follow the previous one is out of order.
class shadow_worker : public worker {
public:
  using worker::worker;

protected:
  void prepare() override;
  std::vector<std::string> next_filters(client& c) override;
  void start(instant at) override;
  instant advance(instant now) override;
  void delivered(client& c, const arrival& message) override;

private:
  struct device {
    std::string topic;
    instant sent_at{};
    std::uint64_t version = 0; ///< of the last answer; 0: there was none
    bool awaits_answer = false;
  };
  using due_update = std::pair<instant, std::uint32_t>;

  void send_update(client& c, instant now);

  std::vector<device> devices_; ///< by client
  std::priority_queue<due_update, std::vector<due_update>, std::greater<>> due_;
};

} // namespace troupe::bench
