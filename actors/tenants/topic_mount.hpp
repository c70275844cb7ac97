#pragma once
// Adds a client's mountpoint to topics and filters, and removes it again.

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::actors {

/// The bytes that a topic or filter may have together with its mountpoint.
inline constexpr std::size_t mounted_topic_max = 0xFFFF;

/// Who asks a client something over HTTP is answered below this topic: its last
/// level is a secret between the two. So everybody may publish there, whatever
/// the rules and the mountpoint are, and nobody outside may subscribe to it.
inline constexpr std::string_view reply_topics = "$reply/";

/// The topic behind a valid `$delayed/{seconds}/`, and else the whole topic.
std::string_view without_delay(std::string_view topic) noexcept;

/// The prefix of a client's topics, with its exceptions for `reply_topics` and
/// `devices::things_prefix`. An empty prefix changes no topic.
class topic_mount {
public:
  struct client_kind {
    bool has_tenant;
    bool is_device; ///< It has logged in through the registry.
  };

  topic_mount() = default;
  explicit topic_mount(std::string prefix, client_kind kind = {})
    : prefix_(std::move(prefix)),
      kind_(kind) {}

  const std::string& prefix() const noexcept { return prefix_; }
  bool empty() const noexcept { return prefix_.empty(); }

  /// Adds the prefix without any exception, as for a Will.
  std::string prepend(std::string_view topic) const;
  /// Returns the filter as the broker knows it. The result may lie in `room`.
  std::string_view add(std::string_view filter, std::string& room) const;
  /// Returns the topic of a PUBLISH as the broker knows it.
  /// @param is_kept  The message is retained or delayed.
  std::string_view add_to_publication(std::string_view topic, bool is_kept,
                                      std::string& room) const;
  /// Whether a subscription to this filter lacks the prefix that `add` adds, if
  /// the device in it is registered at the time of the SUBSCRIBE.
  bool may_omit(std::string_view filter) const noexcept;

  /// The number of bytes that `remove` takes off the front of `topic`.
  std::size_t size_in(std::string_view topic) const noexcept {
    return topic.starts_with(prefix_) ? prefix_.size() : 0;
  }
  /// Returns the topic or filter as the client knows it.
  std::string_view remove(std::string_view topic) const noexcept {
    return topic.substr(size_in(topic));
  }
  /// Whether there is a prefix, and the topic lacks it.
  bool is_bypassed_by(std::string_view topic) const noexcept {
    return !topic.starts_with(prefix_);
  }
  /// A tenant's filter `NAME/#` also matches the topics `NAME` and `NAME/`,
  /// which are not the tenant's. The topics of its devices have no prefix.
  bool is_outside_tenant(std::string_view topic) const noexcept {
    return kind_.has_tenant && topic.size() <= prefix_.size()
           && !topic.starts_with('$');
  }

private:
  std::string prefix_;
  client_kind kind_{};
};

} // namespace troupe::actors
