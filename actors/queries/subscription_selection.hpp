#pragma once
// Which subscriptions a list shows.

#include "protocol/control_packet.hpp"
#include "shard/records.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::actors {

/// A filter as its client has written it, with `$share/NAME/` or `$exclusive/`.
std::string whole_filter(std::string_view share_name, std::string_view filter);
/// The name that `whole_filter` takes for a stored subscription.
std::string_view share_name_of(const shard::subscription_record& stored);

/// Empty members match every subscription. The first four are about the
/// `whole_filter`.
struct subscription_selection {
  std::string topic{};  ///< exactly this
  std::string like{};   ///< a part of it
  std::string after{};  ///< it sorts after this text
  std::string before{}; ///< it sorts before this text
  std::string match{};  ///< a topic name that the filter matches
  std::string within{}; ///< a filter that matches the filter's text
  std::string share_name{};
  std::optional<std::uint8_t> qos{};

  bool takes_all() const noexcept;
  bool takes(std::string_view share, std::string_view filter,
             protocol::qos granted) const;
  bool takes(const shard::subscription_record& stored) const {
    return takes(share_name_of(stored), stored.filter,
                 stored.options.maximum_qos);
  }
};

} // namespace troupe::actors
