#pragma once
// The topics below `$aws/things/NAME/`. They decide which shards store a filter
// (ADR 34), so a change of their classification needs a cluster version.

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::devices {

inline constexpr std::string_view things_prefix = "$aws/things/";

/// Whether `text` matches `[A-Za-z0-9:_.@-]{1,128}`.
bool is_device_name(std::string_view text) noexcept;
/// Whether a device's name has `.` or `@`. Until a shard has the feature
/// `dotted_names`, it has to treat such a name as invalid.
bool is_dotted_name(std::string_view name) noexcept;
/// Whether `text` matches `[A-Za-z0-9:_-]{1,64}`, as the names of kinds and
/// shadows and the IDs of groups and jobs do.
bool is_identifier(std::string_view text) noexcept;

enum class topic_kind : std::uint8_t {
  none,     ///< It is not below `$aws/things/NAME/` with a valid name.
  ordinary, ///< It is outside `shadow/` and `jobs/`.
  answer,   ///< It ends like an answer or a notification.
  reserved, ///< It is neither an answer nor a request that can be answered.
  // The requests:
  shadow_update,
  shadow_get,
  shadow_delete,
  jobs_get,
  jobs_start_next,
  job_get, ///< The ID may be `$next`.
  job_update,
  job_invalid, ///< It is answered with `InvalidTopic`.
};

/// The views borrow from the topic.
struct device_topic {
  topic_kind kind = topic_kind::none;
  std::string_view device{};
  /// The name of a named shadow, or the ID of a job; otherwise empty.
  std::string_view subject{};

  bool is_request() const noexcept { return kind >= topic_kind::shadow_update; }
  bool is_shadow_request() const noexcept {
    return is_request() && kind <= topic_kind::shadow_delete;
  }
};

/// For a filter with wildcards, only `device` is meaningful.
device_topic parse_topic(std::string_view topic) noexcept;

/// The device whose shard publishes answers on exactly this topic. It is empty
/// for all other topics, and for filters with wildcards.
std::string_view answering_device(std::string_view filter) noexcept;

enum class answer_kind : std::uint8_t {
  accepted,
  rejected,
  delta,     ///< only for `shadow_update`
  documents, ///< only for `shadow_update`
  notify,
  notify_next,
};

/// A message that the shard publishes at QoS 1.
struct answer {
  answer_kind kind = answer_kind::accepted;
  std::string payload{};
  std::string offers{}; ///< of a job notification; see devices/job_offer.hpp
};

/// @param request  the request's topic, which notifications do not need.
std::string answer_topic(std::string_view device, std::string_view request,
                         answer_kind kind);
/// @param shadow  empty: the classic shadow.
/// @param kind    one of the three kinds of shadow request.
std::string shadow_topic(std::string_view device, std::string_view shadow,
                         topic_kind kind);

} // namespace troupe::devices
