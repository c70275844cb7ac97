#include "tests/crash/volume/stream_checker.hpp"

#include <utility>

namespace troupe::volume {

std::uint64_t stream_checker::publish() {
  messages_.emplace_back();
  return messages_.size();
}

void stream_checker::acknowledge(std::uint64_t number) {
  auto& message = messages_.at(number - 1);
  message.acknowledged = true;
  ++totals_.acknowledged;
  if (!message.received)
    ++totals_.missing;
}

void stream_checker::receive(std::uint64_t number) {
  if (number == 0 || number > messages_.size()) {
    violate("message " + std::to_string(number) + " was never published");
    return;
  }
  auto& message = messages_[number - 1];
  if (message.received) {
    if (qos_ == 1) {
      ++totals_.repeated;
      return;
    }
    ++totals_.doubled;
    violate("message " + std::to_string(number) + " arrived twice at QoS 2");
    return;
  }
  message.received = true;
  if (message.acknowledged)
    --totals_.missing;
  if (number > highest_received_) {
    highest_received_ = number;
    return;
  }
  ++totals_.out_of_order;
  violate("message " + std::to_string(number) + " arrived after message "
          + std::to_string(highest_received_));
}

void stream_checker::violate(std::string text) {
  constexpr std::size_t kept = 12;
  if (violations_.size() < kept)
    violations_.push_back(std::move(text));
}

bool stream_checker::is_missing(std::uint64_t number) const {
  return number <= messages_.size() && messages_[number - 1].acknowledged
         && !messages_[number - 1].received;
}

void stream_checker::report_missing() {
  for (std::uint64_t number = 1; number <= messages_.size(); ++number) {
    if (!is_missing(number))
      continue;
    const auto first = number;
    while (is_missing(number + 1))
      ++number;
    violate("messages " + std::to_string(first) + " to "
            + std::to_string(number) + " were acknowledged and never arrived");
  }
}

} // namespace troupe::volume
