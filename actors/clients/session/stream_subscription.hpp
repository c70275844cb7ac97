#pragma once
// A connected client's subscription to `$stream/NAME`.

#include "actors/queries/shard_query.hpp"
#include "actors/streams/stream_budget.hpp"
#include "actors/streams/stream_catalog.hpp"
#include "actors/streams/stream_merger.hpp"
#include "shard/records.hpp"

#include <memory>

namespace troupe::actors {

class client_reactor;

/// Reads the stream's shards page by page, and tells the session
/// when one has answered. Belongs to the session's reactor.
class stream_subscription
  : public std::enable_shared_from_this<stream_subscription> {
public:
  /// @param granted  has no cursor.
  stream_subscription(client_reactor& on, shard::client_ref owner,
                      shard::subscription_record granted,
                      stream_merger messages);

  const shard::subscription_record& granted() const noexcept {
    return granted_;
  }
  void change(const protocol::subscription_options& options,
              std::uint32_t identifier) noexcept;
  /// The filter of the topics, with the client's mountpoint.
  std::string_view topics() const noexcept {
    return messages_.selection().filter;
  }
  const stream_cursor& cursor() const noexcept { return messages_.cursor(); }
  /// Whether the cursor has changed since the last `take_record`.
  bool has_progress() const noexcept {
    return is_reading() && messages_.has_progress();
  }
  /// The subscription with its cursor, as a durable session stores it.
  shard::subscription_record take_record();

  /// Finds the first position in each shard. Until `answered` gets the token,
  /// the subscription reads nothing.
  /// @param place  is passed on to `subscription_handler::stream_opened`.
  void open(std::uint32_t token, std::size_t place);
  /// The request with this token has its answer.
  void answered(std::uint32_t token);
  bool is_reading() const noexcept { return token_ == 0; }
  /// Continues with the shards of a split, whose cut is known.
  void follow_split();
  bool is_deleted() const noexcept { return is_deleted_; }

  /// Whether the session could send a message now.
  enum class demand : std::uint8_t { ready, blocked, awaits_acl };
  void set_demand(demand now) noexcept;
  /// Asks for the pages that are used up. After it has given up its pages, it
  /// does so only once the session is ready.
  void fetch();
  /// Null if no message has arrived.
  const shard::stream_message* peek() const noexcept {
    return messages_.peek();
  }
  /// The message of `peek` with the user properties `ts`, `key` and `gap`.
  protocol::message_ptr make_message() const;
  /// Passes the message of `peek`.
  void pop(bool is_sent);

private:
  void read(std::uint16_t shard, std::uint64_t after, freshness wanted);
  void wait(std::uint16_t shard, std::uint64_t after);
  void take_answer(std::uint16_t shard, std::uint64_t after, freshness wanted,
                   shard_answer* answer);
  /// No message of the shard up to `position` is for this subscription.
  void pass(std::uint16_t shard, std::uint64_t position);
  /// See `stream_pager::review`.
  bool review(bool is_short);
  void drop_pages();
  /// Calls `f(session&)` unless the client has left.
  template <class F>
  void with_session(F&& f);
  void warn(std::string_view cause, std::string_view text) const;

  client_reactor& reactor_;
  shard::client_ref owner_;
  shard::subscription_record granted_;
  stream_merger messages_;
  stream_clock clock_;
  std::uint32_t token_ = 0; ///< of the SUBSCRIBE, until its SUBACK
  bool is_deleted_ = false;

  enum class paging : std::uint8_t {
    active,
    yielding, ///< It drops its pages after the message that the ACL judges.
    dropped,
  };
  paging paging_ = paging::active;
  demand demand_ = demand::ready;
  bool is_reviewed_ = false;
  stream_charge charge_;
  /// The requests for pages and the waits end with it.
  std::shared_ptr<const void> requests_ = std::make_shared<char>();
  protocol::time_point has_pages_since_{};
  protocol::time_point active_at_{}; ///< when it last passed a message
};

} // namespace troupe::actors
