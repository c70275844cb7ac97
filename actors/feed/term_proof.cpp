#include "actors/feed/term_proof.hpp"

#include "shard/rules.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void term_proof::begin_term(std::uint64_t term) {
  term_ = term;
  is_voter_ = asks_all_ = false;
  others_.clear();
  round_ = proven_ = wanted_ = round_at_tick_ = 0;
}

void term_proof::set_voters(std::span<const shard::node_id> nodes) {
  const auto is_listed = [&](std::uint32_t node) {
    return std::ranges::contains(nodes, shard::node_id{node});
  };
  is_voter_ = is_listed(self_);
  std::erase_if(others_, [&](const voter& x) { return !is_listed(x.node); });
  for (const auto id : nodes)
    if (const auto node = static_cast<std::uint32_t>(id);
        node != self_
        && std::none_of(others_.begin(), others_.end(),
                        [node](const voter& x) { return x.node == node; }))
      others_.push_back({node, 0, 0});
  count_confirmations();
}

void term_proof::set_distant(std::span<const shard::node_id> nodes) {
  distant_.assign(nodes.begin(), nodes.end());
}

bool term_proof::is_voter(std::uint32_t node) const noexcept {
  return node == self_
           ? is_voter_
           : std::any_of(others_.begin(), others_.end(),
                         [node](const voter& x) { return x.node == node; });
}

bool term_proof::is_distant(std::uint32_t node) const noexcept {
  return std::ranges::contains(distant_, shard::node_id{node});
}

std::size_t term_proof::needed() const noexcept {
  const std::size_t own = is_voter_ ? 1 : 0;
  return (others_.size() + own) / 2 + 1 - own;
}

bool term_proof::is_proven(std::uint64_t round) const noexcept {
  return round <= proven_ || needed() == 0
         || !shard::holds(shard::rule::terms_are_proven);
}

bool term_proof::is_proven_by(std::uint32_t node,
                              std::uint64_t term) const noexcept {
  return term == term_ && needed() == 1
         && std::any_of(others_.begin(), others_.end(),
                        [node](const voter& x) { return x.node == node; });
}

void term_proof::confirm(std::uint32_t node, std::uint64_t term,
                         std::uint64_t round) {
  if (term != term_ || round > round_)
    return;
  auto at = std::find_if(others_.begin(), others_.end(),
                         [node](const voter& x) { return x.node == node; });
  if (at == others_.end() || round <= at->confirmed)
    return;
  at->confirmed = round;
  for (; at != others_.begin() && (at - 1)->confirmed < round; --at)
    std::iter_swap(at, at - 1);
  count_confirmations();
}

void term_proof::count_confirmations() {
  if (const auto count = needed(); count != 0 && count <= others_.size())
    proven_ = std::max(proven_, others_[count - 1].confirmed);
}

void term_proof::note_asked(std::uint32_t node, std::uint64_t round) noexcept {
  for (auto& x : others_)
    if (x.node == node)
      x.asked = std::max(x.asked, round);
}

std::vector<std::uint32_t>
term_proof::take_voters_to_ask(std::span<const std::uint32_t> reachable) {
  std::vector<std::uint32_t> nodes;
  const bool asks_all = std::exchange(asks_all_, false);
  if (!is_awaited())
    return nodes;
  const auto is_asked = [&](const voter& x) {
    return x.confirmed >= wanted_ || (x.asked >= wanted_ && !asks_all);
  };
  auto expected = static_cast<std::size_t>(
    std::count_if(others_.begin(), others_.end(), [&](const voter& x) {
      return x.confirmed >= wanted_ || (is_asked(x) && !is_distant(x.node));
    }));
  for (auto& x : others_)
    if ((asks_all || expected < needed()) && !is_asked(x)
        && std::ranges::contains(reachable, x.node)) {
      x.asked = round_;
      nodes.push_back(x.node);
      expected += is_distant(x.node) ? 0U : 1U;
    }
  return nodes;
}

void term_proof::tick() noexcept {
  // A voter that was asked may have died or paused since it last answered.
  // After a tick without a round, so may the one that would be asked next.
  asks_all_ = is_awaited() || round_at_tick_ == round_;
  wanted_ = std::max(wanted_, std::exchange(round_at_tick_, round_));
}

} // namespace troupe::actors
