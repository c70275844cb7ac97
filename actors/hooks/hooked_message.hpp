#pragma once
// A message that passes the hook `message.publish` of each server in turn.

#include "auth/hooks/hook_table.hpp"

#include <functional>

namespace troupe::actors {

class routing_reactor;
struct mqtt_options;

/// Between `start` and its callback, the object belongs to the servers'
/// threads.
class hooked_message : public auth::hooks::hook_call,
                       public std::enable_shared_from_this<hooked_message> {
public:
  enum class outcome : std::uint8_t { accepted, refused, failed };

  struct limits {
    const mqtt_options& mqtt;
    std::size_t mount_size = 0; ///< The topic keeps this many of its bytes.
    bool is_pinned = false;     ///< The topic and the QoS have to stay.
  };

  /// @param original  has its mountpoint and its origin, but no `$delayed/`.
  hooked_message(routing_reactor& on, protocol::message_ptr original,
                 const limits& allowed);

  /// @param then  is called once, in a later task of the reactor.
  void start(std::function<void(hooked_message&)> then);

  outcome result() const noexcept { return result_; }
  bool has_failed() const noexcept { return result_ == outcome::failed; }
  /// Whether it has failed only because a server is away or overloaded.
  bool is_undecided() const noexcept { return has_failed() && is_undecided_; }
  /// The message with the servers' changes.
  const protocol::message& message() const noexcept { return *request.message; }
  std::string_view unmounted_topic() const noexcept {
    return message().topic().substr(mount_size_);
  }

private:
  std::string objection(const auth::hooks::hook_reply& reply) const override;
  void finish(const auth::hooks::hook_reply& reply) override;
  std::string_view why_not_moved_to(std::string_view topic) const;
  void ask_next_server();
  /// Begins anew with the current servers. On the reactor's thread.
  void restart();
  void end(outcome with);

  routing_reactor& on_;
  std::shared_ptr<const auth::hooks::hook_table> table_;
  protocol::message_ptr original_;
  std::size_t next_server_ = 0;
  std::size_t mount_size_;
  std::size_t levels_max_;
  bool is_pinned_;
  bool is_undecided_ = false;
  bool is_too_large_ = false;
  outcome result_ = outcome::failed;
  std::string cause_; ///< names the server that has refused or failed
  std::function<void(hooked_message&)> then_;
};

/// Puts a message with its ID and time into a request.
void set_hook_message(routing_reactor& on, protocol::message_ptr message,
                      auth::hooks::hook_request& into);
/// Tells the servers that want to know that a message had no subscriber.
void notify_unwanted(routing_reactor& on, const protocol::message& message);

} // namespace troupe::actors
