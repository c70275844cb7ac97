#include "actors/shards/shard_feed.hpp"

#include "actors/feed/feed_codec.hpp"

namespace troupe::actors {

void shard_feed::connect(std::size_t window_bytes,
                         std::function<void(feed_packet&&)> send) {
  source_.server().window().set_limit(window_bytes);
  send_ = std::move(send);
}

void shard_feed::state_loaded() {
  const auto index = replica_.applied();
  source_.state_loaded();
  consumer_.client().start_at(index);
  if (replica_.number() == shard::shared_records::shard)
    consumer_.replace_metadata(index, replica_.state().records().all());
  consumer_.replica_reached(index);
}

void shard_feed::follow(std::uint32_t leader, std::uint64_t term) {
  source_.server().set_serving(leader == self());
  consumer_.client().follow(leader, term);
  run_later(); // the log is about to repeat its own pending entry
}

void shard_feed::receive_request(std::uint32_t from,
                                 std::span<const std::uint8_t> bytes) {
  auto request = decode_feed_request(bytes);
  if (shard::node_of(request.life) != from)
    throw shard::record_error{"a feed request names another node"};
  source_.server().receive(std::move(request), replica_.here().now());
  run();
}

void shard_feed::receive_frame(std::span<const std::uint8_t> bytes) {
  auto frame = decode_feed_frame(bytes, *replica_.here().shared().times);
  source_.server().window().confirm(frame.confirmed);
  consumer_.client().receive(std::move(frame));
  run();
}

void shard_feed::link_came_up(std::uint32_t node) {
  source_.server().probe(node, replica_.here().now());
  if (consumer_.client().leader() == node)
    consumer_.client().probe();
  run();
}

void shard_feed::tick() {
  consumer_.tick();
  source_.server().tick(replica_.state().proposers(), replica_.here().now());
  run();
}

void shard_feed::run() {
  is_due_ = true;
  if (owner_.ended() || std::exchange(is_running_, true))
    return;
  while (std::exchange(is_due_, false)) {
    // First, so that a backlog of entries cannot use up every time slice.
    if (!consumer_.deliver())
      run_later();
    send_requests();
    source_.begin_reads([this] { run(); });
    advance_();
    send_frames();
  }
  is_running_ = false;
}

void shard_feed::run_later() {
  if (owner_.ended() || std::exchange(is_scheduled_, true))
    return;
  replica_.here().go_on_later(
    [this, alive = caf::strong_actor_ptr{owner_.ctrl()}] {
      is_scheduled_ = false;
      run();
    });
}

void shard_feed::send_requests() {
  const auto now = replica_.here().now();
  const auto leader = consumer_.client().leader();
  for (auto& request : consumer_.client().take_requests(now))
    if (leader == self())
      source_.server().receive(std::move(request), now);
    else
      send_({leader, true, false, encode_feed_request(request)});
}

void shard_feed::send_frames() {
  auto& here = replica_.here();
  source_.server().send(here.now());
  for (auto& frame : source_.server().take_frames())
    if (const auto node = shard::node_of(frame.life); node == self()) {
      consumer_.client().receive(std::move(frame));
      is_due_ = true;
    } else {
      send_({node, false, frame.is_bulk,
             encode_feed_frame(frame, *here.shared().times)});
    }
  // A stream that has just begun may have reads that waited for it.
  is_due_ = is_due_ || source_.server().has_reads();
}

} // namespace troupe::actors
