#include "bench/load/shadow_worker.hpp"

#include <charconv>

namespace troupe::bench {

namespace {

/// The broker allows a device 20 requests a second.
constexpr std::chrono::microseconds shadow_update_interval{60'000};
/// A PUBACK may arrive after the answer, and so after the next update.
constexpr unsigned shadow_unacknowledged_max = 16;

/// @returns 0 if the answer has no version, which makes it a rejection.
std::uint64_t shadow_version_in(bytes_view answer) {
  constexpr std::string_view key = "\"version\":";
  const std::string_view text{reinterpret_cast<const char*>(answer.data()),
                              answer.size()};
  std::uint64_t version = 0;
  if (const auto at = text.rfind(key); at != std::string_view::npos)
    std::from_chars(text.data() + at + key.size(), text.data() + text.size(),
                    version);
  return version;
}

} // namespace

void shadow_worker::prepare() {
  const auto count =
    slice_of(options_.connections, number_, options_.threads).count;
  devices_.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i) {
    add_client().window =
      std::make_unique<send_window>(shadow_unacknowledged_max);
    devices_.push_back({"$aws/things/" + client_id(i) + "/shadow/update"});
  }
}

std::vector<std::string> shadow_worker::next_filters(client& c) {
  if (std::exchange(c.subscribed, 2U) != 0)
    return {};
  const auto& topic = devices_[c.index].topic;
  return {topic + "/accepted", topic + "/rejected"};
}

void shadow_worker::start(instant at) {
  const auto count = static_cast<std::uint32_t>(devices_.size());
  for (std::uint32_t i = 0; i < count; ++i)
    due_.emplace(at + shadow_update_interval * i / count, i);
}

instant shadow_worker::advance(instant now) {
  while (!due_.empty() && due_.top().first <= now) {
    auto& c = clients_[due_.top().second];
    due_.pop();
    if (c.state != client_state::connected)
      continue;
    if (c.window->can_open())
      send_update(c, now);
    else
      due_.emplace(now + shadow_update_interval, c.index);
  }
  return due_.empty() ? instant::max() : due_.top().first;
}

void shadow_worker::send_update(client& c, instant now) {
  constexpr std::string_view ending = R"("}}})";
  auto document = R"({"state":{"reported":{"online":true,"notes":1250,"count":)"
                  + std::to_string(count_.published) + R"(,"display":")";
  if (document.size() + ending.size() < options_.payload)
    document.resize(options_.payload - ending.size(), 'x');
  document += ending;
  auto& sender = devices_[c.index];
  append_publish(c.out, options_.version, c.window->open(), sender.topic,
                 document);
  loop_->queue(c);
  sender.sent_at = now;
  sender.awaits_answer = true;
  ++count_.published;
  ++count_.expected;
}

void shadow_worker::delivered(client& c, const arrival& message) {
  auto& sender = devices_[c.index];
  if (!std::exchange(sender.awaits_answer, false)) {
    ++count_.out_of_order; // One update has had two answers.
    return;
  }
  due_.emplace(sender.sent_at + shadow_update_interval, c.index);
  const auto version = shadow_version_in(message.content);
  if (version == 0) {
    ++count_.refused;
    return;
  }
  if (sender.version != 0 && version != sender.version + 1)
    ++count_.out_of_order;
  sender.version = version;
  ++count_.delivered;
  if (in_window(to_stamp(sender.sent_at)))
    latency_.record((message.at - sender.sent_at).count());
}

} // namespace troupe::bench
