#include "actors/clients/session/subscription_starts.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

void subscription_starts::add(std::uint32_t token, start&& added) {
  assert(added.node != nullptr && added.awaited != 0);
  const auto& node = *added.node;
  // What it replaces may not have begun either.
  if (const auto* earlier = find(node);
      earlier != nullptr && earlier->confirmed.empty())
    added.former = earlier->former;
  remove(node);
  by_token_.emplace(token, std::move(added));
  tokens_.emplace(&node, token);
}

subscription_starts::start*
subscription_starts::find(std::uint32_t token) noexcept {
  const auto found = by_token_.find(token);
  return found == by_token_.end() ? nullptr : &found->second;
}

subscription_starts::start*
subscription_starts::find(const filter_node& node) noexcept {
  const auto found = tokens_.find(&node);
  return found == tokens_.end() ? nullptr : find(found->second);
}

void subscription_starts::remove(const filter_node& node) noexcept {
  if (auto* const found = find(node))
    found->node = nullptr;
  tokens_.erase(&node);
}

std::uint32_t subscription_starts::note_answer(std::uint32_t token) noexcept {
  auto* const found = find(token);
  if (found == nullptr)
    return token;
  const auto request = found->request;
  if (--found->awaited == 0) {
    tokens_.erase(found->node);
    by_token_.erase(token);
  }
  return request;
}

std::optional<subscription_starts::terms>
subscription_starts::in_force(const filter_node& node, terms current,
                              std::uint16_t shard) noexcept {
  const auto* const found = find(node);
  if (found == nullptr
      || (found->has_one_shard
            ? !found->confirmed.empty()
            : std::ranges::contains(found->confirmed, shard)))
    return current;
  return found->former;
}

} // namespace troupe::actors
