#pragma once
// One session's subscriptions to `$stream/NAME`.

#include "actors/clients/client_info.hpp"
#include "actors/clients/session/session_view.hpp"
#include "protocol/control_packet.hpp"
#include "shard/records.hpp"

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

namespace troupe::actors {

class stream_subscription;

/// A message is the session's own once it has been sent, like a retained one,
/// so a cursor never waits for a PUBACK. Filters include the mountpoint.
/// Belongs to the session's reactor.
class stream_readers {
public:
  bool empty() const noexcept { return readers_.empty(); }
  std::size_t size() const noexcept { return readers_.size(); }
  stream_subscription* find(std::string_view filter) const;
  /// Appends the subscriptions to `all`.
  void describe(std::vector<subscription_info>& all) const;

  /// A refused filter has neither subscription.
  struct admission {
    protocol::reason_code answer;                   ///< for the SUBACK
    stream_subscription* continued = nullptr;       ///< It keeps its position.
    std::shared_ptr<stream_subscription> created{}; ///< for `add`
  };
  /// Decides about one filter of a SUBSCRIBE, and logs a refusal.
  admission admit(const session_view& owner, std::string_view as_sent,
                  shard::subscription_record granted,
                  protocol::user_properties_view properties);
  void add(std::shared_ptr<stream_subscription> reader) {
    readers_.push_back(std::move(reader));
  }
  /// Starts the subscriptions of the request that has just been answered.
  void begin(std::uint32_t token);
  void erase(std::string_view filter);
  void follow_split();

  /// Continues a subscription of an earlier connection.
  void restore(const session_view& owner,
               const shard::subscription_record& stored);
  /// Whether a cursor has moved since it was saved.
  bool has_progress() const noexcept;
  /// The messages in flight must have been given to the shard before.
  void save_cursors(const session_view& owner);

  /// Lets the subscriptions take turns, and then asks for their next pages.
  /// @param send_next  returns whether the subscription has passed a message.
  void deliver(const std::function<bool(stream_subscription&)>& send_next);

private:
  std::vector<std::shared_ptr<stream_subscription>> readers_;
};

} // namespace troupe::actors
