#include "actors/clients/housekeeper.hpp"

#include "actors/clients/connection.hpp"
#include "actors/clients/session.hpp"
#include "actors/shards/proposal_pacer.hpp"

namespace troupe::actors {

void housekeeper::start() {
  on_.wheel().arm(*this, on_.now() + std::chrono::seconds{1});
}

void housekeeper::on_timer() {
  for (const auto who : std::exchange(to_checkpoint_, {}))
    if (auto* x = on_.clients().session_of(who))
      on_.clients().guarded(who, [&] { x->checkpoint(); });
  std::erase_if(to_release_, [&](client_ref who) {
    auto* x = on_.clients().connection_of(who);
    return x == nullptr || x->release_buffers();
  });
  if (to_release_.empty() && to_release_.capacity() > 1'024)
    to_release_.shrink_to_fit();
  if (on_.shared().clustered())
    close_stalled();
  if (!on_.shared().options.world.drive)
    on_.pacer().align(std::chrono::system_clock::now().time_since_epoch(),
                      std::chrono::steady_clock::now());
  on_.give_memory_back();
  start();
}

void housekeeper::close_stalled() {
  static constexpr kick no_answer{
    protocol::reason_code::server_busy, false,
    "a shard has not answered the client's request for a minute"};
  const auto check = [this](connection& client) {
    const auto awaited = client.awaited_answer();
    if (!awaited
        || !stalled_.is_stalled(shard::connection_number(client.self()),
                                *awaited))
      return;
    count(on_.numbers().requests_stalled);
    on_.log({.level = log_level::warning,
             .cause = "cluster.request_stalled",
             .text = no_answer.cause,
             .client = client.identity().client_id});
    on_.clients().send(client.self(), no_answer);
  };
  auto slot = stalled_.next_step();
  while (on_.clients().for_each_connection(slot, 1, check))
    slot += stalled_requests::steps_per_round;
}

} // namespace troupe::actors
