#include "actors/clients/housekeeper.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/stalled_requests.hpp"
#include "actors/clients/groups/member_watch.hpp"
#include "actors/clients/login/connect_queue.hpp"
#include "actors/clients/login/shard_probes.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/observation/reactor_load.hpp"
#include "actors/quotas/disk_status.hpp"

namespace troupe::actors {

namespace {

/// A client that has waited for its slot may have gone elsewhere, like one
/// whose claim has come back as late. So it takes the same checks.
void claim_after_wait(client_reactor& on, client_ref who) {
  on.post([&on, who] {
    if (auto* x = on.clients().connection_of(who))
      x->guarded([x] { x->handle(claim_late{}); });
  });
}

} // namespace

housekeeper::housekeeper(client_reactor& on)
  : on_(on),
    connects_(std::make_unique<connect_queue>(
      on.dials().shards, [&on](client_ref who) { claim_after_wait(on, who); })),
    stalled_(std::make_unique<stalled_requests>()),
    probes_(std::make_unique<shard_probes>(on)),
    load_(std::make_unique<reactor_load>()),
    load_with_reads_(std::make_unique<reactor_load>()) {}

housekeeper::~housekeeper() = default;

void housekeeper::start() {
  on_.wheel().arm(*this, on_.now() + std::chrono::seconds{1});
}

void housekeeper::on_timer() {
  for (const auto who : std::exchange(to_checkpoint_, {}))
    if (auto* x = on_.clients().session_of(who))
      on_.clients().guarded(who, [&] {
        x->checkpoint();
        x->end_former_subscriptions();
      });
  for (const auto who : std::exchange(to_resend_, {}))
    if (auto* x = on_.clients().session_of(who))
      on_.clients().guarded(who, [&] { x->resend_overdue(); });
  std::erase_if(to_release_, [&](client_ref who) {
    auto* x = on_.clients().connection_of(who);
    return x == nullptr || x->release_buffers();
  });
  if (to_release_.empty() && to_release_.capacity() > 1'024)
    to_release_.shrink_to_fit();
  if (on_.shared().clustered() && !on_.shared().stopping.load()) {
    connects_->tick();
    close_stalled();
  }
  on_.members().look();
  on_.give_memory_back();
  measure_load();
  start();
}

void housekeeper::measure_load() {
  auto& numbers = on_.numbers();
  reactor_load::totals totals{on_.now(), on_.counters().turn_nanoseconds.load(),
                              numbers.shard_messages.load()
                                + numbers.unlogged_relayed.load()};
  load_->sample(totals);
  numbers.busy_permille.store(load_->busy_permille());
  // A shard applies nothing while it waits for an entry's rows.
  if (const auto* disk = on_.shared().disk; disk != nullptr && on_.index() == 0)
    totals.busy_ns += disk->reading_ns(0);
  load_with_reads_->sample(totals);
  numbers.shard_permille.store(load_with_reads_->busy_permille());
  numbers.message_ns.store(load_with_reads_->message_ns());
}

void housekeeper::close_stalled() {
  static constexpr kick no_answer{
    protocol::reason_code::server_busy, false,
    "a shard has not answered the client's request for a minute"};
  auto& clients = on_.clients();
  const auto note = [this](connection& client) {
    if (const auto awaited = client.awaited_answer())
      stalled_->add(client.self(), *awaited);
  };
  auto slot = stalled_->next_step(probes_->passes());
  while (clients.for_each_connection(slot, 1, note))
    slot += stalled_requests::steps_per_round;
  const auto found =
    stalled_->check(probes_->is_any_stuck(), [&](client_ref who) {
      const auto* client = clients.connection_of(who);
      return client != nullptr ? client->awaited_answer() : std::nullopt;
    });
  for (const auto who : found.stalled) {
    count(on_.numbers().requests_stalled);
    on_.log({.level = log_level::warning,
             .cause = "cluster.request_stalled",
             .text = no_answer.cause,
             .client = clients.connection_of(who)->identity().client_id});
    clients.send(who, no_answer);
  }
  if (found.needs_probes)
    probes_->advance();
  else
    probes_->stop();
}

} // namespace troupe::actors
