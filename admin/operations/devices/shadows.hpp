#pragma once
// Operations on the shadows of devices.
//
// The reply of a request is `{"code":200,"document":"…"}`. The document is the
// text that a device would get, because parsing it would change its numbers.
// An accepted change also has the `audited_member`.

#include "admin/operations/operation.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe::admin::ops {

struct show_shadow {
  static constexpr operation_traits traits{.name = "shadow show",
                                           .scope = operation_scope::shared};
  std::string device{};
  std::string name{};   ///< empty: the classic shadow
  std::string tenant{}; ///< if not empty, only its devices are found
  /// A refusal is a reply with its code, instead of an error.
  bool replies_with_refusal = false;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_shadow, (),
                      (device, name, tenant, replies_with_refusal))

/// The fields of this and the next operation are as in `show_shadow`.
struct update_shadow {
  static constexpr operation_traits traits{.name = "shadow update",
                                           .changes = true};
  std::string device{};
  std::string name{};
  std::string tenant{};
  bool replies_with_refusal = false;
  std::string request{}; ///< JSON, as a device sends it
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(update_shadow, (),
                      (device, name, tenant, replies_with_refusal, request))

struct delete_shadow {
  static constexpr operation_traits traits{.name = "shadow delete",
                                           .changes = true};
  std::string device{};
  std::string name{};
  std::string tenant{};
  bool replies_with_refusal = false;
  std::optional<std::uint64_t> version{}; ///< that the shadow must have
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_shadow, (),
                      (device, name, tenant, replies_with_refusal, version))

/// Replies with `{"data":[…]}`, the names of a device's named shadows.
struct list_shadows {
  static constexpr operation_traits traits{.name = "shadow list",
                                           .scope = operation_scope::shared};
  std::string device{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_shadows, (), (device, tenant))

/// Whether the topic, or the one after its `$delayed/SECONDS/`, would be that
/// of a request or an answer if the name in it were registered.
bool may_be_device_topic(actors::node& node, std::string_view topic);
/// Fails with `invalid` if such a topic belongs to a registered device. It
/// blocks.
base::result<void>
check_no_device_topic(actors::node& node,
                      const std::vector<std::string>& topics);

} // namespace troupe::admin::ops
