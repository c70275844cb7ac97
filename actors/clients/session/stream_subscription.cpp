#include "actors/clients/session/stream_subscription.hpp"

#include "actors/clients/session/session.hpp"
#include "actors/streams/stream_watch.hpp"
#include "protocol/codec.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::actors {

namespace {

/// How long a reader keeps its pages while others lack room.
constexpr std::chrono::milliseconds page_turn{100};
/// How long a reader keeps its pages without taking a message.
constexpr std::chrono::seconds unread_page_lifetime{2};
constexpr std::chrono::seconds idle_cursor_interval{30};

protocol::bytes_view stream_bytes(const std::string& text) noexcept {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

} // namespace

stream_subscription::stream_subscription(client_reactor& on,
                                         shard::client_ref owner,
                                         shard::subscription_record granted,
                                         stream_merger messages)
  : reactor_(on),
    owner_(owner),
    granted_(std::move(granted)),
    messages_(std::move(messages)),
    clock_(on.shared()),
    charge_(on.stream_waiters().pager().account()) {}

template <class F>
void stream_subscription::with_session(F&& f) {
  if (auto* owner = reactor_.clients().session_of(owner_))
    reactor_.clients().guarded(owner_, [&] { f(*owner); });
}

void stream_subscription::change(const protocol::subscription_options& options,
                                 std::uint32_t identifier) noexcept {
  granted_.options = options;
  granted_.identifier = identifier;
}

shard::subscription_record stream_subscription::take_record() {
  messages_.take_progress();
  auto record = granted_;
  record.stream_cursor =
    std::make_shared<const std::string>(encode_stream_cursor(cursor()));
  return record;
}

// ---- before the SUBACK ------------------------------------------------------

void stream_subscription::open(std::uint32_t token, std::size_t place) {
  using protocol::reason_code;
  struct opening {
    std::size_t unanswered = 0;
    reason_code reason = reason_code::success;
  };
  token_ = token;
  const auto sources = messages_.shards();
  const auto state = std::make_shared<opening>(opening{sources.size()});
  for (const auto number : sources)
    ask_shard_from(
      reactor_, number, shard::stream_read_query{messages_.selection()},
      freshness::current,
      [self = shared_from_this(), state, token, place,
       number](const shard_answer_ptr& found) {
        const auto* page = std::get_if<shard::stream_page>(found.get());
        const auto start = self->cursor().start;
        if (page == nullptr)
          state->reason = reason_code::unspecified_error;
        else if (!page->exists)
          state->reason = reason_code::topic_filter_invalid;
        else if (start == stream_earliest)
          self->messages_.begin_after_floor(number, page->floor);
        else
          self->messages_.begin_after(number,
                                      start == stream_latest
                                        ? page->last
                                        : self->clock_.position_before(start));
        if (--state->unanswered == 0)
          self->with_session([&](session& owner) {
            owner.ask(&subscription_handler::stream_opened, *self, token, place,
                      state->reason);
          });
      });
}

void stream_subscription::answered(std::uint32_t token) {
  if (token != token_)
    return;
  token_ = 0;
  fetch();
}

void stream_subscription::follow_split() {
  auto moved = cursor();
  // The new shards have no message up to the position in the only shard.
  moved.positions.resize(reactor_.dials().shards,
                         std::uint64_t{moved.positions.front()});
  requests_ = std::make_shared<char>();
  messages_ = make_stream_merger(reactor_.shared(), messages_.selection(),
                                 std::move(moved));
  charge_.set(0);
}

// ---- pages ------------------------------------------------------------------

void stream_subscription::fetch() {
  charge_.set(messages_.bytes());
  if (!is_reading() || paging_ == paging::dropped)
    return;
  auto requests = messages_.take_requests(true);
  // If the memory suffices only for some, no shard is left behind.
  std::ranges::sort(requests, {}, &stream_merger::request::after);
  for (const auto& one : requests)
    if (one.was_at_end)
      wait(one.shard, one.after);
    else
      read(one.shard, one.after, freshness::recent);
}

void stream_subscription::read(std::uint16_t shard, std::uint64_t after,
                               freshness wanted) {
  constexpr std::uint32_t page_messages = 256;
  auto done = [this, shard, after, wanted](const shard_answer_ptr& answer) {
    // The session may remove the subscription meanwhile.
    shared_from_this()->take_answer(shard, after, wanted, answer.get());
  };
  reactor_.stream_waiters().pager().read(
    shard,
    {shard::stream_read_query{messages_.selection(), after, page_messages},
     wanted, requests_, std::move(done)});
}

void stream_subscription::wait(std::uint16_t shard, std::uint64_t after) {
  reactor_.stream_waiters().add(
    shard, cursor().stream,
    {requests_, messages_.selection().filter, after,
     [this, shard](std::uint64_t position) { pass(shard, position); },
     [this, shard] {
       read(shard, cursor().positions[shard], freshness::recent);
     }});
}

void stream_subscription::pass(std::uint16_t shard, std::uint64_t position) {
  messages_.begin_after(shard, position);
  // A durable session stores the cursor now and then. After a crash, a very
  // old one would look as if retention had overtaken the reader.
  if (reactor_.now() - active_at_ < idle_cursor_interval)
    return;
  active_at_ = reactor_.now();
  shared_from_this()->with_session([](session& owner) { owner.pump(); });
}

void stream_subscription::take_answer(std::uint16_t shard, std::uint64_t after,
                                      freshness wanted, shard_answer* answer) {
  auto* const page = std::get_if<shard::stream_page>(answer);
  if (page == nullptr) {
    if (const auto* failure = std::get_if<query_failure>(answer))
      warn("stream.unreadable",
           "shard " + std::to_string(shard)
             + " cannot read the stream: " + failure->message);
    return wait(shard, after);
  }
  if (!page->exists && wanted != freshness::current) // The replica may lag.
    return read(shard, after, freshness::current);
  if (peek() == nullptr)
    has_pages_since_ = reactor_.now();
  const bool had_gap = cursor().has_gap;
  if (!page->exists) {
    is_deleted_ = true;
  } else if (messages_.add(shard, std::move(*page)) && !had_gap) {
    count(reactor_.numbers().stream_gaps);
    warn("stream.gap",
         "the stream's retention has removed messages that the client has not "
         "read; let it read faster, or raise the stream's limits");
  }
  charge_.set(messages_.bytes());
  if (peek() != nullptr && !std::exchange(is_reviewed_, true))
    reactor_.stream_waiters().pager().add_review(
      [weak = weak_from_this()](bool is_short) {
        const auto self = weak.lock();
        return self && self->review(is_short);
      });
  with_session([this](session& owner) {
    if (is_deleted_)
      owner.ask(&subscription_handler::stream_deleted, *this);
    else
      owner.pump();
  });
}

void stream_subscription::warn(std::string_view cause,
                               std::string_view text) const {
  if (const auto* reader = reactor_.clients().session_of(owner_))
    reactor_.log({.level = log_level::warning,
                  .cause = cause,
                  .text = text,
                  .client = reader->client_id(),
                  .topic = granted_.filter});
}

// ---- memory -----------------------------------------------------------------

void stream_subscription::set_demand(demand now) noexcept {
  demand_ = now;
  if (now == demand::ready && paging_ == paging::dropped)
    paging_ = paging::active;
}

bool stream_subscription::review(bool is_short) {
  const auto now = reactor_.now();
  const bool is_over =
    (is_short && now - has_pages_since_ >= page_turn)
    || now - std::max(has_pages_since_, active_at_) >= unread_page_lifetime;
  if (is_over && peek() != nullptr) {
    // The ACL's answer would be in vain without its message.
    if (demand_ == demand::awaits_acl)
      paging_ = paging::yielding;
    else
      drop_pages();
  }
  is_reviewed_ = peek() != nullptr;
  return is_reviewed_;
}

void stream_subscription::drop_pages() {
  count(reactor_.numbers().stream_evictions);
  requests_ = std::make_shared<char>();
  messages_.drop_pages();
  charge_.set(0);
  paging_ = paging::dropped;
}

// ---- messages ---------------------------------------------------------------

protocol::message_ptr stream_subscription::make_message() const {
  const auto& stored = *peek();
  protocol::byte_buffer added;
  protocol::append_user_property(
    added, "ts", std::to_string(clock_.time_of(stored.position)));
  if (!stored.publisher.empty())
    protocol::append_user_property(added, "key", stored.publisher);
  if (cursor().has_gap)
    protocol::append_user_property(added, "gap", "true");
  protocol::message_options made;
  made.topic = stored.topic;
  made.payload = stream_bytes(stored.payload);
  made.properties[0] = stream_bytes(stored.properties);
  made.properties[1] = added.view();
  made.qos = stored.qos;
  made.received_at = reactor_.shared().message_time(reactor_.now());
  return protocol::message::make(made);
}

void stream_subscription::pop(bool is_sent) {
  messages_.pop();
  if (is_sent)
    messages_.forget_gap();
  active_at_ = reactor_.now();
  if (paging_ == paging::yielding)
    drop_pages();
}

} // namespace troupe::actors
