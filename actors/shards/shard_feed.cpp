#include "actors/shards/shard_feed.hpp"

#include "actors/clients/groups/consumer_relief.hpp"
#include "actors/feed/feed_codec.hpp"
#include "actors/shards/clock_exchange.hpp"
#include "actors/shards/proposal_pacer.hpp"
#include "base/features/logins.hpp"
#include "shard/shares.hpp"

namespace troupe::actors {

void shard_feed::connect(std::size_t window_bytes,
                         std::function<void(feed_packet&&)> send) {
  window_bytes_ = window_bytes;
  send_ = std::move(send);
  set_source(source_);
}

void shard_feed::set_source(feed_source* source) {
  source_ = source;
  share_budgets();
}

void shard_feed::share_budgets() {
  const std::size_t shards = access_.here().dials().shards;
  consumer_.share_among(shards);
  if (source_ != nullptr)
    source_->server().set_limit(shard::node_share(window_bytes_, shards));
}

bool shard_feed::is_attached(shard::node_life life) const {
  return source_ != nullptr && source_->server().is_attached(life);
}

shard::log_index shard_feed::confirmed() const {
  return source_ == nullptr ? 0 : source_->server().window().confirmed();
}

void shard_feed::state_loaded(shard::log_index index) {
  access_.here().shared().locations.set_local(access_.number(), index != 0);
  source_->state_loaded();
  consumer_.client().start_at(index);
  if (access_.number() == shard::shared_records::shard)
    consumer_.replace_metadata(index, access_.state().records().all(),
                               access_.state().records().packed());
  consumer_.replica_reached(index);
}

void shard_feed::follow(std::uint32_t leader, std::uint64_t term) {
  access_.here().shared().locations.set_leader(access_.number(), leader);
  if (source_ != nullptr)
    source_->server().set_serving(leader == self(), term);
  consumer_.client().follow(leader, term);
  if (leader != 0)
    consumer_.claims().claimant().repeat_all();
  run_later(); // the log is about to repeat its own pending entry
}

void shard_feed::receive_request(std::uint32_t from,
                                 std::span<const std::uint8_t> bytes) {
  auto request = decode_feed_request(bytes);
  if (shard::node_of(request.life) != from)
    throw shard::record_error{"a feed request names another node"};
  hear_time(access_.here(), request.time_us, false);
  if (source_ == nullptr) // the next leader tells the sender of itself
    return;
  source_->server().receive(std::move(request), access_.here().now());
  run();
}

void shard_feed::receive_publications(std::uint32_t from,
                                      std::span<const std::uint8_t> bytes) {
  auto batch = decode_publication_batch(bytes, *access_.here().shared().times);
  if (shard::node_of(batch.life) != from)
    throw shard::record_error{"a batch of publications names another node"};
  if (source_ == nullptr) // the next leader tells the sender of itself
    return;
  source_->server().receive(std::move(batch));
  run();
}

void shard_feed::receive_frame(std::span<const std::uint8_t> bytes) {
  auto frame = decode_feed_frame(bytes, *access_.here().shared().times);
  if (source_ != nullptr)
    source_->server().window().confirm(frame.confirmed);
  take(std::move(frame));
  run();
}

void shard_feed::take(feed_frame&& frame) {
  hear_time(access_.here(), frame.time_us, true);
  set_congested(frame.is_congested);
  consumer_.publisher().prefer_log(frame.prefers_log);
  if (!frame.closed)
    consumer_.set_claim_share(frame.claim_share);
  congested_until_ = access_.here().now() + feed_frame::congestion_duration;
  consumer_.client().receive(std::move(frame));
}

void shard_feed::set_congested(bool is_congested) {
  if (std::exchange(is_congested_, is_congested) != is_congested)
    count(access_.here().numbers().congested_shards,
          std::int64_t{is_congested ? 1 : -1});
}

void shard_feed::link_came_up(std::uint32_t node) {
  if (source_ != nullptr)
    source_->server().probe(node, access_.here().now());
  if (consumer_.client().leader() == node) {
    consumer_.client().probe();
    consumer_.publisher().probe();
  }
  run();
}

void shard_feed::set_standby(const std::set<std::uint32_t>& nodes) {
  if (source_ != nullptr)
    source_->server().relay().set_standby(nodes);
}

void shard_feed::tick(const std::set<std::uint32_t>& refusing,
                      std::span<const shard::node_id> distant) {
  access_.clock().follow_drift(access_.here().shared().message_clock.lead());
  share_budgets();
  consumer_.tick();
  if (access_.here().now() >= congested_until_)
    set_congested(false);
  if (source_ != nullptr) {
    source_->announce_totals(true);
    source_->server().relay().set_refusing(refusing);
    source_->server().proof().set_distant(distant);
    review_nodes(refusing);
    source_->server().tick(access_.state().proposers(), access_.here().now());
  }
  run();
}

void shard_feed::review_nodes(const std::set<std::uint32_t>& refusing) {
  auto& here = access_.here();
  auto& server = source_->server();
  // A node that wakes from a pause finds the time in its socket.
  if (access_.number() == 0 && here.now() >= tell_time_at_) {
    tell_time_at_ = here.now() + std::chrono::milliseconds{500};
    server.owe_frames();
  }
  server.review_distances();
  source_->budget().review(here.dials().shards,
                           here.pacer().base(access_.number()), here.now());
  const auto has_no_clients = [&](std::uint32_t node) {
    return refusing.contains(node) || server.relay().is_standby(node);
  };
  server.watch().set_nodes(access_.state().proposers(), here.now());
  for (const auto node :
       server.watch().review(source_->relay().is_current(), *here.shared().late,
                             has_no_clients, here.now())) {
    count(here.numbers().feed_order_waivers);
    const auto text = "node " + consumer_.name_of_node(node)
                      + " takes its messages late, so publishers do not wait "
                        "for it; its subscribers may get different topics out "
                        "of order (cluster.order_wait)";
    here.log(
      {.level = log_level::info, .cause = "cluster.late_node", .text = text});
  }
}

void shard_feed::run() {
  is_due_ = true;
  if (owner_.ended() || std::exchange(is_running_, true))
    return;
  while (std::exchange(is_due_, false)) {
    // First, so that a backlog of entries cannot use up every time slice.
    if (!consumer_.deliver())
      run_later();
    consumer_.admit_claims();
    send_requests();
    send_publications();
    if (source_ != nullptr) {
      source_->relay().run();
      source_->begin_reads();
    }
    advance_();
    if (source_ != nullptr)
      send_frames();
  }
  is_running_ = false;
}

void shard_feed::run_later() {
  if (owner_.ended() || std::exchange(is_scheduled_, true))
    return;
  access_.here().go_on_later(
    [this, alive = caf::strong_actor_ptr{owner_.ctrl()}] {
      is_scheduled_ = false;
      run();
    });
}

void shard_feed::send_requests() {
  const auto now = access_.here().now();
  const auto leader = consumer_.client().leader();
  for (auto& request : consumer_.client().take_requests(now)) {
    // What the request confirms must be ahead of later messages everywhere.
    access_.here().outboxes().send_deliveries();
    request.term = access_.log().term();
    request.time_us = time_for_peers(access_);
    if (leader != self())
      send({leader, feed_packet::kind::request, false,
            encode_feed_request(request)});
    else if (source_ != nullptr)
      source_->server().receive(std::move(request), now);
  }
}

void shard_feed::send_held() {
  if (holds_publications_)
    run();
}

void shard_feed::send_publications() {
  auto& here = access_.here();
  holds_publications_ =
    consumer_.publisher().is_busy() && !here.shared().stopping.load()
    && !here.pacer().may_relay(access_.number(), here.now());
  if (holds_publications_)
    return;
  const auto& client = consumer_.client();
  while (auto batch = consumer_.publisher().next_batch(client.open_stream())) {
    batch->term = access_.log().term();
    if (client.leader() != self())
      send({client.leader(), feed_packet::kind::publications, batch->is_bulk,
            encode_publication_batch(*batch, *access_.here().shared().times)});
    else if (source_ != nullptr)
      source_->server().receive(std::move(*batch));
  }
}

void shard_feed::send(feed_packet&& packet) {
  auto& numbers = access_.here().numbers();
  count(packet.is == feed_packet::kind::frame ? numbers.feed_frames_sent
                                              : numbers.feed_requests_sent);
  count(numbers.feed_bytes_sent,
        static_cast<std::uint64_t>(packet.bytes.size()));
  send_(std::move(packet));
}

void shard_feed::send_frames() {
  auto& here = access_.here();
  source_->announce_totals(false);
  if (source_->server().is_serving())
    source_->server().review_congestion(
      here.is_storage_behind() || here.relief().pauses_publishers(),
      access_.state().proposers(), here.now());
  // This node goes first, so that no acknowledgement has to wait for it.
  source_->server().send_locally(here.now());
  if (pass_frames() && consumer_.deliver())
    send_requests();
  if (source_ == nullptr)
    return;
  source_->server().send(here.now());
  pass_frames();
  // A stream that has just begun may have reads that waited for it. During a
  // division all reads wait, and its end runs the feed.
  if (source_->server().has_reads() && !access_.state().awaits_division())
    is_due_ = true;
}

bool shard_feed::pass_frames() {
  bool has_own = false;
  for (auto& frame : source_->server().take_frames()) {
    frame.time_us = time_for_peers(access_);
    const auto node = shard::node_of(frame.life);
    if (access_.state().cluster_version() >= base::features::claim_shares.since)
      frame.claim_share = source_->budget().share_of(node);
    if (node == self()) {
      take(std::move(frame));
      is_due_ = has_own = true;
    } else {
      send({node, feed_packet::kind::frame, frame.is_bulk,
            encode_feed_frame(frame, *access_.here().shared().times)});
    }
  }
  return has_own;
}

} // namespace troupe::actors
