#include "actors/operations/operations.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/operations/outside_hooks.hpp"
#include "actors/operations/outside_messages.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/operations/shard_walk.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/reactor_calls.hpp"
#include "shard/state/retained_scan.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

using protocol::reason_code;

/// So many connections of a reactor are looked at in one turn.
constexpr std::size_t clients_at_once = 2'048;

} // namespace

// ---- asking ----------------------------------------------------------------

void operations::on_clients(
  const std::function<void(reactor&, connection&)>& f) const {
  std::atomic<bool> more{true};
  for (std::size_t from = 0; more.exchange(false); from += clients_at_once)
    run_on_all(shared_, [&](reactor& on) {
      if (on.clients().for_each_connection(from, clients_at_once,
                                           [&](connection& x) {
                                             if (sees(x.tenant_name()))
                                               f(on, x);
                                           }))
        more = true;
    });
}

std::optional<client_event>
operations::ask(std::size_t on,
                std::function<void(routing_reactor&, client_ref)> begin,
                std::chrono::milliseconds timeout) const {
  return std::move(send_requests(shared_, {{on, std::move(begin)}},
                                 wait_limit::or_shutdown(timeout))
                     .front());
}

bool operations::apply(std::size_t on, std::uint16_t shard,
                       std::vector<shard::command> commands) const {
  return propose_and_wait(shared_, {{on, shard, std::move(commands)}},
                          wait_limit::or_shutdown(patience));
}

bool operations::may_have_clients(std::uint32_t node_number) const {
  // The caller has waited for the silent node already.
  constexpr std::chrono::milliseconds timeout{300};
  const auto all = shard_queries{shared_, {freshness::recent, timeout}}.ask_all(
    status_query{});
  return std::any_of(all.begin(), all.end(), [&](const auto& status) {
    return !status
           || std::ranges::count(status->client_nodes, node_number) != 0;
  });
}

// ---- retained messages -----------------------------------------------------

operations::retained_found operations::retained(const std::string& filter,
                                                std::size_t most,
                                                std::size_t skip,
                                                const std::string& after) {
  constexpr std::size_t page_size = 200;
  retained_found all;
  std::vector<std::uint16_t> shards;
  shard::for_each_shard_of(filter, shared_.shard_count(),
                           shared_.layout.map().keys,
                           [&](std::uint16_t x) { shards.push_back(x); });
  using topic_walk = shard_walk<protocol::message_ptr>;
  topic_walk walk{
    shards, after.empty() ? std::uint16_t{0} : shared_.shard_of_topic(after),
    shard::retained_key(after), shared_.layout.sequence() != 0};
  const auto read = [&](topic_walk::source& from) -> base::result<void> {
    const auto limit =
      std::min(page_size,
               walk.page_rows(skip - all.skipped + most + 1 - all.rows.size()));
    auto said = ask(0, [filter, limit, key = from.after, shard = from.shard](
                         routing_reactor& on, client_ref who) {
      shard::retained_read what;
      what.filter = filter;
      what.who = who;
      what.after = key;
      what.limit = limit;
      on.outboxes().to_shard(shard, std::move(what));
    });
    auto* page = said ? std::get_if<retained_page_ptr>(&*said) : nullptr;
    if (page == nullptr)
      return base::error{base::error_kind::unavailable, {}};
    for (const auto& x : (*page)->rows)
      from.rows.emplace_back(shard::retained_key(x.message->topic()),
                             x.message);
    from.after = (*page)->next;
    return {};
  };
  all.late = !walk.run(read, [&](protocol::message_ptr&& message) {
    if (all.skipped < skip)
      ++all.skipped;
    else
      all.rows.push_back(std::move(message));
    return all.rows.size() <= most;
  });
  all.more = all.rows.size() > most;
  if (all.more)
    all.rows.resize(most);
  return all;
}

operations::outcome operations::remove_retained(const std::string& topic) {
  const auto before = retained(topic, 1);
  if (before.late)
    return outcome::late;
  if (before.rows.empty())
    return outcome::none;
  const shard::command removal = shard::remove_retained_command{topic};
  return apply(0, shared_.shard_of_topic(topic), {removal}) ? outcome::done
                                                            : outcome::late;
}

// ---- groups ----------------------------------------------------------------

bool operations::declare_group(const shard::filter_name& name, bool declared) {
  std::vector<std::uint16_t> shards;
  shard::for_each_shard_of(name.filter, shared_.shard_count(),
                           shared_.layout.map().keys,
                           [&](std::uint16_t x) { shards.push_back(x); });
  shard::hold_command hold;
  hold.client_id = std::string{shard::declared_holder};
  hold.subscription.share_name = name.share_name;
  hold.subscription.filter = name.filter;
  hold.subscription.options.maximum_qos = protocol::qos::exactly_once;
  hold.holds = declared;
  return std::all_of(shards.begin(), shards.end(), [&](std::uint16_t shard) {
    return apply(0, shard, {shard::command{hold}});
  });
}

// ---- publishing ------------------------------------------------------------

operations::published operations::publish(const publication& what) {
  struct counted {
    std::atomic<std::size_t> filters{0};
    std::atomic<bool> committed{false};
    std::atomic<std::size_t> limit{0};
    std::string refusal; ///< written before the answer is sent
  };
  const auto noted = std::make_shared<counted>();
  const auto said = ask(0, [&on = *shared_.reactors.front(), what, noted,
                            delay = what.delay_seconds](routing_reactor&,
                                                        client_ref who) {
    if (what.payload.size() > on.mqtt().max_packet_size) {
      noted->limit = on.mqtt().max_packet_size;
      on.router().to_client(who,
                            publish_acked{0, reason_code::packet_too_large});
      return;
    }
    // As of a client's, see `client_publisher::publish`.
    protocol::message_options made;
    made.topic = what.topic;
    made.payload = {reinterpret_cast<const std::uint8_t*>(what.payload.data()),
                    what.payload.size()};
    made.qos = what.qos;
    made.retain = what.retain;
    if (on.mqtt().message_expiry_interval != 0xFFFF'FFFF)
      made.message_expiry_interval = on.mqtt().message_expiry_interval;
    on.shared().stamp(made, on.exact_now());
    const auto item = std::make_shared<outside_batch::item>();
    item->message = protocol::message::make(made);
    item->tracking = what.tracking;
    const auto go_on = [&on, who, noted, delay, item] {
      if (item->reason == reason_code::success)
        if (auto refusal = refusal_by_validation(on, *item->message)) {
          item->refusal = std::move(refusal->text);
          item->reason = reason_code::payload_format_invalid;
        }
      if (item->reason != reason_code::success) {
        noted->refusal = item->refusal;
        on.router().to_client(who, publish_acked{0, item->reason});
        return;
      }
      const auto done = publish_outside(on, std::move(item->message), delay,
                                        who, 0, false, false, item->tracking);
      noted->filters = done.filters;
      noted->committed = done.committed;
      if (done.reason)
        on.router().to_client(who, publish_acked{0, *done.reason});
    };
    if (!hook_outside(on, *item, false, go_on))
      go_on();
  });
  published found;
  found.filters = noted->filters;
  found.committed = noted->committed;
  found.payload_max = noted->limit;
  const auto* acked = said ? std::get_if<publish_acked>(&*said) : nullptr;
  found.late = acked == nullptr || shared_.superseded.load();
  if (!found.late) {
    found.reason = acked->reason;
    found.refusal = noted->refusal;
    found.committed = found.committed || acked->is_stored;
  }
  return found;
}

} // namespace troupe::actors
