#include "server/membership/standby_role.hpp"

#include "actors/shards/shared_state.hpp"
#include "cluster/members/site_record.hpp"

#include <chrono>
#include <cstdint>
#include <utility>

namespace troupe::server {

standby_role::standby_role(boost::asio::io_context& control,
                           actors::shared_state& node,
                           std::function<bool()> is_standby,
                           std::function<drain_request()> drain_settings)
  : node_(node),
    is_standby_(std::move(is_standby)),
    drain_settings_(std::move(drain_settings)),
    timer_(control),
    mover_(node) {
  if (is_standby_()) // No load balancer has to notice it first.
    change_role(true, drain_request{});
  step();
}

void standby_role::step() {
  using cluster::members::site_record;
  const bool is_standby = is_standby_();
  if (is_standby != progress_.draining())
    change_role(is_standby, drain_settings_());
  if (is_standby)
    move_clients();
  const auto stored = node_.records.find(site_record::key);
  const auto record =
    site_record::parse(stored ? stored->value : "").value_or(site_record{});
  auto& gate = node_.drain;
  gate.standby = is_standby;
  gate.standby_refuses = progress_.refuses_clients();
  // During a switchover, the target site leads shards before it is active.
  gate.standby_idle = progress_.state() == drain_state::finishing
                      && record.phase == cluster::members::switch_phase::none;
  timer_.expires_after(std::chrono::milliseconds{stored ? 100 : 1'000});
  timer_.async_wait([this](const boost::system::error_code& cancelled) {
    if (!cancelled && !node_.no_more_questions.load())
      step();
  });
}

void standby_role::change_role(bool is_standby, drain_request request) {
  const auto now = std::chrono::steady_clock::now();
  if (is_standby) {
    node_.drain.will_hold_s =
      static_cast<std::uint16_t>(request.will_hold.count());
    progress_.start(std::move(request), mover_.clients(), now);
  } else {
    progress_.cancel(now);
  }
  node_.log({.level = actors::log_level::info,
             .cause = "site",
             .text = is_standby ? "this node is in the standby site, so it "
                                  "sends its clients away and accepts none"
                                : "this node's site is active now, so it "
                                  "accepts clients"});
}

void standby_role::move_clients() {
  const auto now = std::chrono::steady_clock::now();
  const auto next = progress_.advance(mover_.clients(), now);
  if (next.disconnect != 0)
    progress_.moved(mover_.move(next.disconnect, next.force), now);
}

} // namespace troupe::server
