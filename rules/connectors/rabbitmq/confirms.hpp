#pragma once
// What RabbitMQ has said of the messages of a batch, in whatever order.

#include "rules/connectors/connector.hpp"

#include <algorithm>
#include <utility>

namespace troupe::rules::connectors {

class confirms {
public:
  /// @param first_tag  the delivery tag of the first of `count` messages.
  confirms(std::uint64_t first_tag, std::size_t count)
    : first_tag_{first_tag},
      acknowledged_(count) {}

  /// @param multiple  also all before it that are open.
  void acknowledge(std::uint64_t tag, bool multiple) {
    if (tag < first_tag_)
      return;
    const auto index = tag - first_tag_;
    if (multiple)
      taken_ = std::clamp<std::size_t>(index + 1, taken_, acknowledged_.size());
    else if (index < acknowledged_.size())
      acknowledged_[index] = true;
    while (!settled() && acknowledged_[taken_])
      ++taken_;
  }

  /// It is not taken, even if it is acknowledged later, as one that was
  /// returned is. Those after it no longer matter.
  void refuse(std::uint64_t tag, bool multiple, const failure& why) {
    const auto index = multiple ? taken_ : tag - first_tag_;
    if (index < taken_ || index >= acknowledged_.size())
      return;
    acknowledged_.resize(index);
    refusal_ = why;
  }

  /// So many of the first messages are in their queues.
  std::size_t taken() const { return taken_; }
  /// Whether there is nothing more to wait for.
  bool settled() const { return taken_ == acknowledged_.size(); }
  /// Of the first message that was refused.
  const std::optional<failure>& refusal() const { return refusal_; }

private:
  std::uint64_t first_tag_;
  std::vector<bool> acknowledged_; ///< up to the first that was refused
  std::size_t taken_ = 0;
  std::optional<failure> refusal_;
};

} // namespace troupe::rules::connectors
