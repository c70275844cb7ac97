#include "shard/split/device_division.hpp"

#include "devices/row_keys.hpp"
#include "shard/devices/device_codec.hpp"

#include <algorithm>

namespace troupe::shard {

device_division::device_division(const shard_reader& in,
                                 const split_record& split, const row_sink& to)
  : in_(in),
    to_(to),
    keys_(split.topic_keys),
    shards_(split.shards),
    key_sequence_(split.is_lossless() ? split.sequence : 0) {
  const auto cut_ms = static_cast<std::int64_t>(split.position / 1'000);
  const auto count_key = [this, cut_ms](const devices::receipt& copy) {
    const auto& asked = copy.asked;
    keys_due_ms_ =
      std::max(keys_due_ms_, cut_ms + std::int64_t{asked.retention_s} * 1'000);
    ++shards_[asked.id.shard()]
        .counts[devices::row_key(devices::row_kind::receipt_count,
                                 asked.tenant)]
        .total;
  };
  scan(devices::row_prefix(devices::row_kind::receipt),
       [&](std::string_view /*key*/, std::string_view value) {
         copy_key(value, count_key);
       });
  scan(devices::row_prefix(devices::row_kind::device),
       [this](std::string_view /*key*/, std::string_view value) {
         count(decode_device_row<devices::device>(value));
       });
  scan(devices::row_prefix(devices::row_kind::execution),
       [this](std::string_view /*key*/, std::string_view value) {
         count(decode_device_row<devices::execution>(value));
       });
}

void device_division::scan(
  const std::string& prefix,
  const std::function<void(std::string_view, std::string_view)>& f) {
  const auto first = device_row_key(0, prefix);
  in_.scan(row_family::applied, first, first,
           [&](std::string_view key, std::string_view value) {
             f(key.substr(first.size() - prefix.size()), value);
             return true;
           });
}

void device_division::copy_key(
  std::string_view receipt,
  const std::function<void(const devices::receipt&)>& f) const {
  const auto old = decode_device_row<devices::receipt>(receipt);
  if (old.asked.fingerprint == 0)
    return;
  devices::receipt copy{old.asked};
  copy.asked.client_id.clear();
  copy.sequence = key_sequence_;
  copy.created_at_ms = old.created_at_ms;
  copy.timer_at_ms = keys_due_ms_;
  const auto own = shard_of_topic(old.topic, shards_.size(), keys_);
  for (std::size_t shard = 1; shard < shards_.size(); ++shard)
    if (shard == own || old.topic.empty()) {
      copy.asked.id = old.asked.id.in_shard(shard);
      f(copy);
    }
}

void device_division::add_key_timers() {
  const auto value = encode_timer({}, in_.times());
  const auto add_timer = [&](const devices::receipt& copy) {
    const auto& id = copy.asked.id;
    to_(row_family::timer,
        timer_row_key(id.shard(), {keys_due(), timer_kind::receipt, id.text()},
                      in_.times()),
        value);
  };
  scan(devices::row_prefix(devices::row_kind::receipt),
       [&](std::string_view /*key*/, std::string_view receipt) {
         copy_key(receipt, add_timer);
       });
}

void device_division::count(const devices::device& one) {
  auto& to = shards_[shard_of(one.name, shards_.size())];
  const auto counts = devices::counts_of(one);
  to.totals.counts += counts;
  for (const auto& key : devices::count_keys(one.settings))
    to.counts[key] += counts;
  if (counts.online == 0)
    return;
  auto& nodes = to.totals.nodes;
  const auto at = std::find_if(nodes.begin(), nodes.end(), [&](const auto& x) {
    return x.node == one.presence.node;
  });
  if (at == nodes.end())
    nodes.push_back({one.presence.node, 1});
  else
    ++at->online;
}

void device_division::count(const devices::execution& one) {
  auto& stages =
    shards_[shard_of(one.device, shards_.size())]
      .jobs[devices::row_key(devices::row_kind::job_progress, one.job)];
  stages.resize(std::max(stages.size(), one.stage + std::size_t{1}));
  auto& stage = stages[one.stage];
  ++stage.by_status.at(static_cast<std::size_t>(one.status));
  stage.retries += one.number - 1;
  stage.retrying += one.number > 1 && devices::is_open(one.status) ? 1 : 0;
}

std::string device_division::run() {
  scan({}, [this](std::string_view key, std::string_view value) {
    divide(key, value);
  });
  return first_totals_;
}

void device_division::add(std::size_t shard, std::string_view key,
                          std::string_view value) {
  to_(row_family::applied,
      device_row_key(static_cast<std::uint16_t>(shard), key), value);
}

void device_division::derive(
  std::string_view key,
  const std::function<std::optional<std::string>(derived&)>& make) {
  for (std::size_t shard = 0; shard < shards_.size(); ++shard)
    if (const auto value = make(shards_[shard]))
      add(shard, key, *value);
}

// There is no default, so a new kind of row does not compile until it is here.
void device_division::divide(std::string_view key, std::string_view value) {
  using kind = devices::row_kind;
  const auto count = shards_.size();
  const auto parts = key.substr(std::min<std::size_t>(2, key.size()));
  const auto of_first = shard_of(parts.substr(0, parts.find('\0')), count);
  switch (static_cast<kind>(key.at(0))) {
  case kind::device:
  case kind::shadow:
  case kind::execution:
  case kind::timeline:
    return add(of_first, key, value);
  case kind::group_index:
  case kind::kind_index:
  case kind::online_index:
  case kind::expiry_index:
  case kind::execution_index:
  case kind::roster_entry:
    return add(shard_of(devices::last_part(key), count), key, value);
  case kind::file_part:
    return add((of_first + std::stoul(std::string{devices::last_part(key)}))
                 % count,
               key, value);
  case kind::receipt: // It stays with its message.
    copy_key(value, [this](const devices::receipt& copy) {
      add(copy.asked.id.shard(),
          devices::row_key(kind::receipt, copy.asked.id.text()),
          encode_device_row(copy));
    });
    [[fallthrough]];
  case kind::receipt_index:
  case kind::waiting_receipts:
    return add(0, key, value);
  case kind::kind_policy:
  case kind::job_plan:
    return derive(key, [&](derived&) { return std::string{value}; });
  case kind::receipt_count:
    add(0, key, value);
    [[fallthrough]];
  case kind::group_counts:
  case kind::kind_counts:
  case kind::pair_counts:
    return derive(key, [&](derived& of) {
      const auto at = of.counts.find(key);
      return at == of.counts.end()
               ? std::nullopt
               : std::optional{encode_device_row(at->second)};
    });
  case kind::job_progress: // Its cursor is valid in any part of the index.
    return derive(key, [&](derived& of) {
      auto progress = decode_device_row<devices::job_progress>(value);
      progress.stages = of.jobs[std::string{key}];
      return encode_device_row(progress);
    });
  case kind::totals:
    return derive(key, [&](derived& of) {
      auto totals = decode_device_row<devices::device_totals>(value);
      totals.counts = of.totals.counts;
      totals.nodes = of.totals.nodes;
      if (&of == &shards_.front())
        return first_totals_ = encode_device_row(totals);
      totals.waiting_lists = 0;
      return encode_device_row(totals);
    });
  }
  throw record_error{"a device row is of an unknown kind"};
}

} // namespace troupe::shard
