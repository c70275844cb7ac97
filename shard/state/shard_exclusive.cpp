// `$exclusive/` filters of a cluster. A client's session and the filter may be
// in two shards: that of the session knows what the client has asked for, and
// gives it back when the session ends; that of the filter knows who has it.

#include "shard/state/shard_state_machine.hpp"

#include <algorithm>

namespace troupe::shard {

namespace {

/// Of the rows for a filter, which no Client Identifier begins.
std::string beginning_for(const std::string& filter) {
  return std::string(1, '\0') + filter + '\0';
}

} // namespace

std::vector<std::string>
shard_state_machine::exclusive_behind(const std::string& beginning) const {
  std::vector<std::string> found;
  const auto& all = exclusive_.rows();
  for (auto at = all.lower_bound(beginning);
       at != all.end() && at->first.starts_with(beginning); ++at)
    if (at->second.row)
      found.push_back(at->first.substr(beginning.size()));
  return found;
}

void shard_state_machine::on(exclusive_command& x, time_point) {
  if (x.epoch != 0) {
    if (owned_row(x.client_id, x.epoch) == nullptr)
      return; // nobody waits for it any more
    const auto key = x.client_id + '\0' + x.filter;
    if (x.takes)
      exclusive_.change(key);
    else
      exclusive_.erase(key);
    auto what = x;
    what.epoch = 0;
    forward(shard_of(x.filter, options_.shards), std::move(what));
    return;
  }
  const auto beginning = beginning_for(x.filter);
  const auto has_it = exclusive_behind(beginning);
  const bool is_theirs = has_it.empty() || has_it.front() == x.client_id;
  if (x.takes && has_it.empty())
    exclusive_.change(beginning + x.client_id);
  else if (!x.takes && is_theirs)
    exclusive_.erase(beginning + x.client_id);
  effects_.exclusive_decided(x.who, x.token, x.filter, is_theirs);
}

void shard_state_machine::tell_exclusive(const std::string& client_id,
                                         const std::string& filter,
                                         bool takes) {
  forward(shard_of(filter, options_.shards),
          exclusive_command{client_id, 0, filter, takes, {}, 0});
}

void shard_state_machine::give_exclusive_back(
  const std::string& client_id, const std::vector<subscription_record>& but) {
  if (!options_.in_cluster)
    return;
  for (const auto& filter : exclusive_behind(client_id + '\0')) {
    if (std::any_of(but.begin(), but.end(), [&](const auto& x) {
          return x.exclusive && x.filter == filter;
        }))
      continue;
    exclusive_.erase(client_id + '\0' + filter);
    tell_exclusive(client_id, filter, false);
  }
}

void shard_state_machine::take_exclusive_along() {
  for (const auto& [key, x] : exclusive_.rows())
    if (const auto end = key.find('\0'); x.row && end != 0)
      tell_exclusive(key.substr(0, end), key.substr(end + 1), true);
}

} // namespace troupe::shard
