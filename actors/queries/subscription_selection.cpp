#include "actors/queries/subscription_selection.hpp"

#include "protocol/topic.hpp"

namespace troupe::actors {

std::string whole_filter(std::string_view share_name, std::string_view filter) {
  std::string whole;
  if (!share_name.empty())
    whole.append(share_name == "$exclusive" ? "" : "$share/")
      .append(share_name)
      .push_back('/');
  return whole.append(filter);
}

std::string_view share_name_of(const shard::subscription_record& stored) {
  return stored.exclusive ? "$exclusive" : std::string_view{stored.share_name};
}

bool subscription_selection::takes_all() const noexcept {
  return topic.empty() && like.empty() && after.empty() && before.empty()
         && match.empty() && within.empty() && share_name.empty() && !qos;
}

bool subscription_selection::takes(std::string_view share,
                                   std::string_view filter,
                                   protocol::qos granted) const {
  const auto joined = share.empty() ? "" : whole_filter(share, filter);
  const auto whole = share.empty() ? filter : std::string_view{joined};
  return (!qos || *qos == static_cast<std::uint8_t>(granted))
         && (share_name.empty() || share == share_name)
         && (topic.empty() || whole == topic) && whole > after
         && (before.empty() || whole < before)
         && whole.find(like) != std::string_view::npos
         && (match.empty() || protocol::matches(filter, match))
         && (within.empty() || protocol::matches(within, filter));
}

} // namespace troupe::actors
