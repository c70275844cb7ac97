#include "actors/shards/backup/backup_port.hpp"

#include "actors/backup/captured_rows.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/backup/backup_cut.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "base/features/transfers.hpp"
#include "shard/record_error.hpp"

namespace troupe::actors {

shard::node_life backup_port::self() const noexcept {
  return owner_.here().shared().options.life;
}

// ---- the backup of this node -----------------------------------------------

void backup_port::capture(std::uint32_t node, reply_handler done) {
  if (node != source_)
    release();
  source_ = node;
  ask({.step = backup_step::capture}, std::move(done));
}

void backup_port::ask(backup_request request, reply_handler done) {
  request.life = self();
  request.id = request_.id + 1;
  request.capture =
    request.step == backup_step::capture ? request.id : request_.capture;
  request_ = std::move(request);
  done_ = std::move(done);
  send_request();
}

void backup_port::release() {
  ask({.step = backup_step::release}, {});
  source_ = 0;
}

void backup_port::send_request() {
  sent_at_ = owner_.here().now();
  if (source_ == 0)
    answer(request_, {.error = "had no leader that this node knew of"});
  else if (source_ == shard::node_of(self()))
    serve(backup_request{request_});
  else
    send_(source_, true, encode_backup_request(request_));
}

void backup_port::receive_reply(std::span<const std::uint8_t> bytes) {
  take(decode_backup_reply(bytes));
}

void backup_port::take(backup_reply&& reply) {
  if (done_ && reply.life == self() && reply.id == request_.id)
    std::exchange(done_, {})(std::move(reply));
}

void backup_port::tick() {
  const auto now = owner_.here().now();
  // A second capture could replace rows that have been confirmed.
  if (done_ && now - sent_at_ >= repeat_interval
      && (request_.step == backup_step::measure
          || request_.step == backup_step::read))
    send_request();
  if (held_ && now - held_->heard_at >= idle_timeout
      && backup_cut::running_on(owner_) != held_->life)
    drop_capture();
}

// ---- the local replica -----------------------------------------------------

void backup_port::receive_request(std::uint32_t from,
                                  std::span<const std::uint8_t> bytes) {
  const auto request = decode_backup_request(bytes);
  if (shard::node_of(request.life) != from)
    throw shard::record_error{"a backup request names another node"};
  serve(request);
}

void backup_port::serve(const backup_request& request) {
  if (request.step == backup_step::capture)
    return begin_capture(request);
  const bool is_held =
    held_ && held_->life == request.life && held_->id == request.capture;
  if (request.step == backup_step::release) {
    if (is_held)
      drop_capture();
    return;
  }
  if (!is_held)
    return answer(request, {.error = "had lost the captured rows"});
  held_->heard_at = owner_.here().now();
  if (request.step == backup_step::confirm)
    confirm(request);
  else if (std::exchange(held_->reading, request.id) != request.id)
    read_later(request);
}

void backup_port::begin_capture(const backup_request& request) {
  drop_capture();
  const auto index =
    owner_.has_replica() ? owner_.flush_applied() : std::nullopt;
  if (!index)
    return answer(request, {.error = "had no complete replica"});
  auto& state = owner_.disk().state();
  held_ = held_capture{request.life, request.id, *index,
                       std::make_shared<captured_rows>(state, owner_.number()),
                       owner_.here().now()};
  state.after_writes([rows = held_->rows] { rows->open(); });
  answer(request, {});
}

void backup_port::confirm(const backup_request& request) {
  owner_.read_index(
    [this, request, captured = held_->index,
     alive = std::weak_ptr{alive_}](std::optional<shard::log_index> index) {
      if (alive.expired())
        return;
      backup_reply reply;
      if (index != captured)
        reply.error = index ? "went on committing entries"
                            : "had not caught up with a leader";
      answer(request, std::move(reply));
    });
}

void backup_port::read_later(const backup_request& request) {
  auto& disk = owner_.disk();
  const bool compresses =
    request.life != self()
    && has_feature(owner_.here().shared(), base::features::compressed_rows);
  auto work = [this, request, compresses, on = &owner_.here(),
               rows = held_->rows, alive = std::weak_ptr{alive_}] {
    auto made = request.step == backup_step::measure
                  ? rows->measure()
                  : rows->read(request.family, request.first_key);
    made.life = request.life; // A reply without one cannot be decoded.
    if (compresses && !made.rows.empty())
      compress_rows(made);
    on->post([this, request, alive, reply = std::move(made)]() mutable {
      if (alive.expired() || owner_.ended())
        return;
      if (held_ && held_->reading == request.id)
        held_->reading = 0;
      answer(request, std::move(reply));
    });
  };
  if (request.step == backup_step::read)
    disk.run_later(std::move(work));
  else // The rows are opened behind the writes before them.
    disk.state().after_writes([&disk, later = std::move(work)]() mutable {
      disk.run_later(std::move(later));
    });
}

void backup_port::answer(const backup_request& request, backup_reply&& reply) {
  reply.life = request.life;
  reply.id = request.id;
  if (request.life == self())
    take(std::move(reply));
  else
    send_(shard::node_of(request.life), false, encode_backup_reply(reply));
}

void backup_port::drop_capture() {
  if (held_)
    owner_.disk().run_later([rows = std::move(held_->rows)] {});
  held_.reset();
}

} // namespace troupe::actors
