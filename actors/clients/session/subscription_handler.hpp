#pragma once
// Handles the SUBSCRIBE and UNSUBSCRIBE packets of one session.

#include "actors/clients/session/stream_readers.hpp"
#include "actors/clients/session/subscription_owner.hpp"
#include "actors/clients/session/subscription_starts.hpp"
#include "actors/clients/session/subscriptions.hpp"
#include "protocol/auto_subscription.hpp"
#include "protocol/codec.hpp"

#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace troupe::actors {

/// Tells the shards that a client joins or leaves `group`.
/// @param waits  for all of them in a cluster, if not null.
/// @param is_ejected  it leaves because of a drain or the end of this node.
void tell_shards_of(client_reactor& on, client_ref member,
                    const shared_group& group, bool joins,
                    subscription_requests::request* waits,
                    bool is_ejected = false);

/// Checks each filter, changes the session's subscriptions, and keeps the
/// request until the shards have committed it. Then it answers the client.
/// Belongs to the session's reactor.
class subscription_handler {
public:
  subscription_handler(subscription_owner& owner, retained_reader& retained,
                       stream_readers& streams) noexcept
    : owner_(owner),
      retained_(retained),
      streams_(streams) {}

  // ---- the requests without an answer, see `subscription_requests` ---------

  const subscription_requests& pending() const noexcept { return requests_; }
  bool empty() const noexcept { return requests_.empty(); }
  bool any_forgets() const noexcept { return requests_.any_forgets(); }
  std::uint32_t oldest_token() const { return requests_.oldest_token(); }
  /// Null while all subscriptions are in force.
  subscription_starts* starts() noexcept { return starts_.get(); }

  // ---- from the connection -------------------------------------------------
  // Answers other than success end the connection with that Reason Code.

  /// In a cluster: adds the route of a filter of the client's next SUBSCRIBE,
  /// and keeps it until that packet is answered.
  void prepare_route(std::string_view filter);
  /// See `routing_reactor::move_route`.
  void move_routes();
  bool has_prepared_routes() const noexcept {
    return !prepared_routes_.empty();
  }
  /// @returns `server_unavailable` or `server_busy` if an ACL source failed.
  protocol::reason_code on_subscribe(const protocol::subscribe_packet& in);
  protocol::reason_code on_unsubscribe(const protocol::unsubscribe_packet& in);
  /// Handles further filters of the open request, and decodes nothing twice.
  /// @param in  the same packet, which may have moved in memory.
  protocol::reason_code resume_request(const protocol::frame& in);
  /// @param what  with the client's mountpoint and tenant.
  bool has_subscription(const protocol::subscription_filter& what);

  // ---- automatic subscriptions, which need no permission -------------------

  /// Opens their request, and adds their routes in a cluster.
  /// @param then  is called once: when they are in force, or by
  /// `end_automatic`.
  /// @returns the shards whose feeds must catch up before `apply_automatic`.
  std::set<std::uint16_t>
  begin_automatic(const std::vector<protocol::auto_subscription>& wanted,
                  std::function<void()> then);
  void apply_automatic(const std::vector<protocol::auto_subscription>& wanted);
  /// The connection ends while `any_automatic` holds.
  void end_automatic();

  // ---- rewritten subscriptions, see ADR 81 ---------------------------------

  /// Notes the sent filters of the subscriptions that the session has restored.
  /// @returns `may_have_former`.
  bool restore_sent(const std::vector<shard::subscription_record>& stored);
  bool may_have_former() const noexcept { return may_have_former_; }
  /// Removes the subscriptions whose sent filters all have another one by now.
  /// A shared one stays, because its group may have a backlog.
  void end_former();

  // ---- from the session and the shards -------------------------------------

  /// Shards may not have all subscriptions of the resumed session yet.
  void doubt_holds() noexcept { doubts_holds_ = true; }
  /// Removes subscriptions that the ACL no longer allows.
  void revoke(std::span<const subscription_info> dropped);
  void handle(const exclusive_decided& x);
  void part_of_request_done(std::uint32_t token);
  /// The shard stores the messages behind `cursor`. This is a part of a
  /// request.
  void cursor_confirmed(std::uint32_t token, shard_position cursor);
  /// The subscription has found its first positions, or has failed to.
  /// @param place  of the filter in the request.
  void stream_opened(stream_subscription& reader, std::uint32_t token,
                     std::size_t place, protocol::reason_code why);
  void stream_deleted(const stream_subscription& reader);
  /// The connection has ended, so no request needs its routes any more.
  void close();

private:
  using pending_request = subscription_requests::request;

  client_reactor& here() const noexcept { return owner_.here(); }
  client_link& client() const noexcept { return owner_.view().client; }
  subscriptions& table() const noexcept { return owner_.view().filters; }
  bool is_durable() const noexcept { return owner_.view().is_durable; }

  /// Whether the disk and `mqtt.max_subscriptions` allow the subscription.
  bool has_room_for(const protocol::subscription_filter& what);
  /// @param sent  is empty unless a rule has changed the filter; so below.
  protocol::reason_code subscribe_one(const protocol::subscription_request& in,
                                      std::string_view sent,
                                      const protocol::subscribe_packet& packet,
                                      pending_request& request,
                                      bool needs_room = true);
  void subscribe_plain(const protocol::subscription_filter& parsed,
                       std::string_view sent,
                       const protocol::subscription_options& options,
                       std::uint32_t identifier, pending_request& request);
  /// Commits an unshared subscription of a durable session as it is now.
  /// @returns see `subscription_owner::keep_subscription`.
  std::uint32_t keep_plain(const subscriptions::plain& x, bool held_before,
                           pending_request& request);
  /// Lets the scan of `x` read the shard if that has got its first retained
  /// message since the SUBSCRIBE, and skip what follows the cursor.
  void update_scan(subscription_starts::start& x, shard_position cursor);
  void subscribe_group(const protocol::subscription_filter& parsed,
                       std::string_view sent, packed_options options,
                       std::uint32_t identifier, pending_request& request);
  /// Adds a filter to those that have led to a subscription.
  /// @returns whether that has changed them.
  bool note_sent(const protocol::subscription_filter& what,
                 std::string_view sent, bool existed);
  /// Whether there is such a subscription, and `sent` may have led to it.
  bool is_result_of(const protocol::subscription_filter& what,
                    std::string_view sent);
  /// Removes what earlier rules have made of the filter of an UNSUBSCRIBE.
  bool remove_former(std::string_view text, pending_request& request);
  protocol::reason_code
  subscribe_stream(std::string_view as_sent, shard::subscription_record granted,
                   protocol::user_properties_view properties,
                   pending_request& request);
  /// Tells a cluster that the client wants a filter for itself, or not any
  /// more.
  void ask_for_exclusive(std::string_view filter, bool takes,
                         std::uint32_t token);
  void give_exclusive_back(std::string_view filter);
  /// Of the subscription to a filter as the client says it; 0 without one.
  protocol::qos granted_for(std::string_view text);
  protocol::reason_code unsubscribe_one(std::string_view text,
                                        pending_request& request);
  protocol::reason_code remove(const protocol::subscription_filter& what,
                               pending_request& request);
  bool remove_stream(std::string_view filter, pending_request& request);
  /// A filter has its answer.
  /// @param first  filter of this part
  /// @returns whether the next one belongs to it.
  bool answer_filter(pending_request& request, protocol::reason_code answer,
                     std::size_t first);
  void finish(pending_request& request);
  void release_routes(std::vector<std::string>& filters);

  subscription_owner& owner_;
  retained_reader& retained_;
  stream_readers& streams_;
  std::vector<std::string> prepared_routes_;
  [[no_unique_address]] subscription_requests requests_;
  std::unique_ptr<subscription_starts> starts_;
  bool doubts_holds_ = false;
  bool may_have_former_ = false;
};

} // namespace troupe::actors
