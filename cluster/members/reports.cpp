#include "cluster/members/reports.hpp"

#include "shard/record_error.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

namespace {

using std::chrono::milliseconds;

/// So long a replica may be behind and its lag is still told exactly.
constexpr std::size_t marks_max = 64;

std::int64_t as_signed(std::uint64_t x) { return static_cast<std::int64_t>(x); }
std::uint64_t as_bits(std::int64_t x) { return static_cast<std::uint64_t>(x); }

constexpr std::uint8_t leads = 1;
constexpr std::uint8_t votes = 2;

} // namespace

// A later version may add to the end of a replica's figures, whose size is in
// front of them, and behind all of them.
std::string encode(const node_report& x) {
  auto made = storage::key_of(as_bits(x.started_ms), as_bits(x.wall_ms),
                              static_cast<std::uint8_t>(x.version.size()));
  made += x.version.substr(0, 255);
  std::string all;
  for (const auto& one : x.replicas)
    all += storage::key_of(one.shard,
                           static_cast<std::uint8_t>((one.leads ? leads : 0)
                                                     | (one.votes ? votes : 0)),
                           one.voters, static_cast<std::uint64_t>(one.leader),
                           one.term, one.applied);
  const auto count = x.replicas.size();
  made += storage::key_of(
    static_cast<std::uint16_t>(count),
    static_cast<std::uint16_t>(count == 0 ? 0 : all.size() / count));
  made += all + storage::key_of(static_cast<std::uint16_t>(x.hears.size()));
  for (const auto one : x.hears)
    made += storage::key_of(static_cast<std::uint64_t>(one));
  made += storage::key_of(static_cast<std::uint32_t>(x.settings.size()));
  return made + x.settings;
}

node_report decode_report(links::bytes_view in) {
  std::string_view left{reinterpret_cast<const char*>(in.data()), in.size()};
  const auto cut = [&left](std::size_t size) {
    if (size > left.size())
      throw shard::record_error{"the report of a node has lost its end"};
    const auto part = left.substr(0, size);
    left.remove_prefix(size);
    return part;
  };
  const auto read = [](std::string_view& from, auto x) {
    x = storage::get<decltype(x)>(from);
    from.remove_prefix(sizeof x);
    return x;
  };
  node_report made;
  auto head = cut(17);
  made.started_ms = as_signed(read(head, std::uint64_t{}));
  made.wall_ms = as_signed(read(head, std::uint64_t{}));
  made.version = cut(read(head, std::uint8_t{}));
  auto sizes = cut(4);
  const auto count = read(sizes, std::uint16_t{});
  const auto size = read(sizes, std::uint16_t{});
  constexpr std::size_t least = 2 + 1 + 2 + 8 + 8 + 8;
  if (count != 0 && size < least)
    throw shard::record_error{"the report of a node is too short"};
  for (std::uint16_t i = 0; i < count; ++i) {
    auto one = cut(size);
    auto& x = made.replicas.emplace_back();
    x.shard = read(one, std::uint16_t{});
    const auto flags = read(one, std::uint8_t{});
    x.leads = (flags & leads) != 0;
    x.votes = (flags & votes) != 0;
    x.voters = read(one, std::uint16_t{});
    x.leader = links::node_id{read(one, std::uint64_t{})};
    x.term = read(one, std::uint64_t{});
    x.applied = read(one, std::uint64_t{});
  }
  auto others = cut(2);
  for (auto i = read(others, std::uint16_t{}); i > 0; --i) {
    auto one = cut(8);
    made.hears.push_back(links::node_id{read(one, std::uint64_t{})});
  }
  if (!left.empty()) { // earlier versions send no settings
    auto length = cut(4);
    made.settings = cut(read(length, std::uint32_t{}));
  }
  return made;
}

void reports::take(links::node_id from, node_report&& x, time_point now,
                   std::int64_t wall_ms) {
  for (const auto& one : x.replicas) {
    if (!one.leads)
      continue;
    auto& its = marks_[one.shard];
    // The first time counts at which a leader was there.
    while (!its.empty() && its.back().applied > one.applied)
      its.pop_back();
    if (its.empty() || its.back().applied < one.applied)
      its.push_back({now, one.applied});
    if (its.size() > marks_max)
      its.pop_front();
  }
  const milliseconds ahead{x.wall_ms - wall_ms};
  all_[from] = {std::move(x), now, ahead, false};
}

std::vector<links::node_id> reports::heard_of(time_point now) const {
  std::vector<links::node_id> made;
  for (const auto& [from, x] : all_)
    if (from != here_ && !x.gone && now - x.at < recent)
      made.push_back(from);
  return made;
}

void reports::forget(links::node_id from) {
  if (const auto found = all_.find(from); found != all_.end())
    found->second.gone = true;
}

void reports::describe(cluster_view& view, time_point now) const {
  std::map<std::uint16_t, cluster_view::shard> shards;
  // Two may believe to lead: the later term is right.
  for (const auto& [from, x] : all_)
    for (const auto& one : x.what.replicas) {
      auto& its = shards[one.shard];
      its.number = one.shard;
      if (one.leads && is_up(x, now) && one.term >= its.term) {
        its.leader = from;
        its.term = one.term;
        its.applied = one.applied;
      }
    }
  std::map<std::uint16_t, std::pair<std::size_t, std::size_t>> votes_of;
  for (const auto& [from, x] : all_)
    for (const auto& one : x.what.replicas) {
      auto& its = shards[one.shard];
      cluster_view::replica made;
      made.on = from;
      made.up = is_up(x, now);
      made.votes = one.votes;
      made.applied = one.applied;
      made.follows = made.up && its.leader != links::node_id::none
                     && one.leader == its.leader && one.term == its.term;
      made.behind = its.applied > one.applied ? its.applied - one.applied : 0;
      if (const auto marks = marks_.find(one.shard);
          made.behind != 0 && marks != marks_.end()) {
        const auto& all = marks->second;
        const auto next =
          std::find_if(all.begin(), all.end(),
                       [&](const mark& m) { return m.applied > one.applied; });
        if (next != all.end())
          made.late = std::chrono::duration_cast<milliseconds>(now - next->at);
      }
      auto& [following, of] = votes_of[one.shard];
      following += made.follows && made.votes ? 1 : 0;
      if (from == its.leader)
        of = one.voters;
      its.replicas.push_back(made);
    }
  for (auto& [number, x] : shards) {
    const auto [following, of] = votes_of[number];
    x.majority = x.leader != links::node_id::none && following * 2 > of;
    view.shards.push_back(std::move(x));
  }
  for (auto& x : view.nodes) {
    const auto found = all_.find(x.number);
    x.here = x.number == here_;
    x.silent = milliseconds{-1};
    if (found == all_.end())
      continue;
    x.says = found->second.what;
    x.up = is_up(found->second, now);
    x.clock_ahead = found->second.ahead;
    x.silent = std::chrono::duration_cast<milliseconds>(now - found->second.at);
  }
}

} // namespace troupe::cluster::members
