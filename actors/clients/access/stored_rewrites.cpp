#include "actors/clients/access/stored_rewrites.hpp"

#include "actors/tenants/topic_mount.hpp"

#include <algorithm>

namespace troupe::actors {

subscription_info
stored_rewrites::resumed(const shard::subscription_record& stored) const {
  auto one = info_of(stored);
  if (!stored.knows_sent && rules != nullptr)
    one.sent = rules->guess_sent(
      topic_mount{std::string{from.who.mountpoint}}.remove(one.filter), from);
  return one;
}

std::vector<stored_rewrites::change>
stored_rewrites::changes_of(const subscription_info& one) const {
  std::vector<change> all;
  if (one.sent ? one.sent->is_guess : rules == nullptr)
    return all;
  const topic_mount mount{std::string{from.who.mountpoint}};
  const auto own = mount.remove(one.filter);
  const auto compare = [&](std::string_view sent) {
    const auto made = rules != nullptr
                        ? rules->of_subscription(sent, from)
                        : base::result<std::string>{std::string{}};
    if (!made)
      return;
    if (const auto now = made->empty() ? sent : std::string_view{*made};
        now != own)
      all.push_back({std::string{sent}, mount.prepend(now)});
  };
  if (one.sent)
    std::ranges::for_each(one.sent->texts, compare);
  else
    compare(own);
  return all;
}

std::vector<subscription_info> stored_rewrites::moved(
  const std::vector<shard::subscription_record>& stored) const {
  std::vector<subscription_info> all;
  for (const auto& record : stored) {
    if (rules == nullptr && !record.sent)
      continue;
    auto one = resumed(record);
    for (auto& next : changes_of(one)) {
      one.filter = std::move(next.filter);
      one.sent = std::make_shared<const protocol::sent_filters>(
        protocol::sent_filters{{std::move(next.sent)}});
      all.push_back(one);
    }
  }
  return all;
}

} // namespace troupe::actors
