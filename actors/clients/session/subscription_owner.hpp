#pragma once
// What SUBSCRIBE and UNSUBSCRIBE need from a session.

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/session/retained_reader.hpp"
#include "actors/clients/session/session_view.hpp"
#include "actors/clients/session/subscription_requests.hpp"
#include "actors/runtime/pinned_actor.hpp"

namespace troupe::actors {

/// The base of `session`, and all that `subscription_handler` sees of it.
class subscription_owner : public pinned_on<client_reactor> {
public:
  using pinned_on::pinned_on;

  virtual session_view view() noexcept = 0;
  /// Names a request or a retained scan. The counter outlives them all, so a
  /// late answer of a shard never matches a newer request.
  std::uint32_t new_token() noexcept { return next_token_++; }
  /// Whether a packet of this type has to wait until earlier packets of the
  /// client have taken effect in the shards.
  virtual bool awaits_shards(protocol::packet_type next) const noexcept = 0;

  /// Tells the session's shard, and by it the topic shards. The request waits
  /// for their commits.
  /// @returns the token in their answers. It is the request's, unless the
  /// subscription gets new cursors.
  virtual std::uint32_t
  keep_subscription(const shard::subscription_record& what, bool subscribes,
                    bool held_before,
                    subscription_requests::request& request) = 0;
  /// Tells shards how far messages are done with.
  virtual void checkpoint() = 0;

  /// Adds a scan for retained messages to the request.
  /// @returns null if no shard has any.
  virtual retained_reader::scan*
  begin_retained(std::string_view filter, packed_options options,
                 std::uint32_t identifier,
                 subscription_requests::request& request) = 0;
  /// Adds a scan that the caller has begun to the request.
  virtual void await_retained(const retained_reader::scan& added,
                              subscription_requests::request& request) = 0;
  /// Asks the shards for the scan's next pages.
  virtual void read_retained(retained_reader::scan& x) = 0;
  /// A scan has ended or advanced: sends the messages that waited for it.
  virtual void retained_came() = 0;
  /// Room was made: sends what waits.
  virtual void pump() = 0;

private:
  std::uint32_t next_token_ = 1;
};

} // namespace troupe::actors
