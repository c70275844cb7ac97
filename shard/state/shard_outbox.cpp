#include "shard/state/shard_outbox.hpp"

#include "protocol/hash.hpp"

#include <algorithm>

namespace troupe::shard {

void shard_outbox::forward(std::uint16_t to, command&& what) {
  forward_command x;
  x.from = context_.options.shard;
  x.sequence = ++sequence_of(context_.applied.forwarded, to);
  x.what = std::make_shared<boxed_command>();
  x.what->what = std::move(what);
  count_row(x, 1);
  rows_.emplace(std::pair{to, x.sequence}, x);
  context_.effects.forward(to, std::move(x));
}

void shard_outbox::on(forwarded_command& x, time_point) {
  auto at = rows_.lower_bound({x.to, 0});
  while (at != rows_.end() && at->first.first == x.to
         && at->first.second <= x.sequence) {
    if (at->first.second <= sequence_of(written_, x.to))
      context_.note(changed_, at->first);
    count_row(at->second, -1);
    at = rows_.erase(at);
  }
}

void shard_outbox::count_row(const forward_command& x, int by) {
  if (const auto* fence = std::get_if<fence_command>(&x.what->what)) {
    const std::pair who{fence->former.life, connection_number(fence->former)};
    if ((fences_[who] += by) == 0)
      fences_.erase(who);
  }
  const auto* hold = std::get_if<hold_command>(&x.what->what);
  if (hold == nullptr)
    return;
  const auto at = holds_.try_emplace(protocol::hash64(hold->client_id)).first;
  at->second += by;
  if (at->second == 0)
    holds_.erase(at);
}

bool shard_outbox::has_holds_of(std::string_view client_id) const {
  return holds_.contains(protocol::hash64(client_id));
}

bool shard_outbox::has_forwarded(const std::vector<cursor>& up_to) const {
  return std::none_of(up_to.begin(), up_to.end(), [&](const cursor& x) {
    const auto first = rows_.lower_bound({x.shard, 0});
    return first != rows_.end() && first->first.first == x.shard
           && first->first.second <= x.sequence;
  });
}

void shard_outbox::load(std::uint16_t to, forward_command&& x) {
  const auto sequence = x.sequence;
  if (!rows_.contains({to, sequence}))
    count_row(x, 1);
  rows_.insert_or_assign({to, sequence}, std::move(x));
}

void shard_outbox::take_changes(row_writer& to) {
  for (const auto& key : std::exchange(changed_, {})) {
    const auto at = rows_.find(key);
    to.outbox(key.first, key.second, at == rows_.end() ? nullptr : &at->second);
  }
  for (auto at = rows_.begin(); at != rows_.end();) {
    const auto [target, sequence] = at->first;
    if (const auto written = sequence_of(written_, target); sequence <= written)
      at = rows_.upper_bound({target, written});
    else
      to.outbox(target, sequence, &(at++)->second);
  }
  written_ = context_.applied.forwarded;
}

} // namespace troupe::shard
