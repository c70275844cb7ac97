#include "actors/clients/groups/witness_choice.hpp"

#include "actors/clients/groups/suspect_table.hpp"
#include "protocol/copy_bundle.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <unordered_set>
#include <vector>

namespace troupe::actors {

namespace {

/// Bounds the work for a queue that has no limit.
constexpr std::size_t witness_search_max = 10'000;

/// Takes the unsent messages in their order.
struct witness_search {
  const witness_scope& scope;
  const protocol::topic_keys& keys;
  std::vector<witness> found{};
  std::unordered_set<std::uint64_t> topics{};
  std::unordered_set<std::uint64_t> publishers{};
  bool has_plain_own = false; ///< a message that must keep its place

  void add(witness next, bool can_be_sent) {
    const auto& x = *next.what;
    const auto topic = keys.hash_of(x.message->topic());
    next.origin = topic ^ (x.message->publisher() * 0x9E37'79B9'7F4A'7C15);
    const bool is_suspect = topics.empty();
    const bool is_first_of_topic = topics.insert(topic).second;
    const bool is_first_of_publisher =
      publishers.insert(x.message->publisher()).second;
    const bool may_pass = x.group == nullptr
                            ? !has_plain_own
                            : is_first_of_publisher || !scope.hashes_publishers;
    has_plain_own =
      has_plain_own
      || (x.group == nullptr && x.qos != protocol::qos::at_most_once
          && !has_odd_text(*x.message, scope.gets_properties));
    if (!is_suspect && is_first_of_topic
        && (may_pass || !shard::holds(shard::rule::witnesses_keep_order))
        && can_be_sent && x.qos != protocol::qos::at_most_once
        && !protocol::is_bundle(x)
        && (scope.group == nullptr || x.group == scope.group)
        && (!scope.needs_group || x.group != nullptr)
        && found.size() < witnesses_max)
      found.push_back(next);
  }
};

} // namespace

std::optional<witness> choose_witness(protocol::client_session& delivery,
                                      const witness_scope& scope,
                                      const protocol::topic_keys& keys,
                                      std::span<const std::uint64_t> failed) {
  using in_flight = protocol::client_session::in_flight;
  witness_search search{scope, keys};
  delivery.for_each_in_flight([&](in_flight& x) {
    if (x.now == in_flight::state::waiting)
      search.add({&x.what, x.packet_identifier}, !x.is_new);
  });
  witness next;
  const bool has_identifier = delivery.in_flight_count() < 65'535;
  delivery.for_each_queued([&](protocol::outbound& x) {
    if (next.queue_index == witness_search_max)
      return;
    next.what = &x;
    search.add(next, has_identifier);
    ++next.queue_index;
    if (x.position && x.group == nullptr
        && x.qos == protocol::qos::at_most_once)
      next.follows_stored_qos0 = true;
  });
  const auto& found = search.found;
  if (found.empty())
    return std::nullopt;
  const auto last_failure = [failed](const witness& x) {
    const auto at = std::find(failed.begin(), failed.end(), x.origin);
    return at == failed.end() ? -1 : at - failed.begin();
  };
  return *std::min_element(found.begin(), found.end(),
                           [&](const witness& a, const witness& b) {
                             return last_failure(a) < last_failure(b);
                           });
}

} // namespace troupe::actors
