#include "actors/clients/session/subscription_requests.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

bool subscription_requests::any_forgets() const noexcept {
  return std::any_of(requests_.begin(), requests_.end(),
                     [](const request& x) { return x.forgets; });
}

bool subscription_requests::any_of_client() const noexcept {
  return std::any_of(requests_.begin(), requests_.end(),
                     [](const request& x) { return x.is_from_client; });
}

bool subscription_requests::any_automatic() const noexcept {
  return std::any_of(requests_.begin(), requests_.end(),
                     [](const request& x) { return x.is_automatic; });
}

subscription_requests::request& subscription_requests::automatic() noexcept {
  assert(any_automatic());
  return *std::find_if(requests_.begin(), requests_.end(),
                       [](const request& x) { return x.is_automatic; });
}

subscription_requests::request&
subscription_requests::open(std::uint32_t token, bool subscribe,
                            std::uint16_t packet_identifier,
                            std::size_t filters) {
  if (auto* found = open_ != 0 ? find(open_) : nullptr)
    return *found;
  auto& added = requests_.emplace_back();
  added.token = open_ = token;
  added.subscribe = subscribe;
  added.packet_identifier = packet_identifier;
  added.waiting = 1; // the pass over its filters
  added.reasons.reserve(filters);
  return added;
}

std::uint32_t subscription_requests::close() noexcept {
  return std::exchange(open_, 0);
}

subscription_requests::request*
subscription_requests::find(std::uint32_t token) noexcept {
  for (auto& x : requests_)
    if (x.token == token)
      return &x;
  return nullptr;
}

std::optional<subscription_requests::request>
subscription_requests::complete_part(std::uint32_t token) {
  auto* found = find(token);
  if (found == nullptr || --found->waiting != 0)
    return std::nullopt;
  std::optional<request> complete{std::move(*found)};
  requests_.erase(requests_.begin() + (found - requests_.data()));
  if (requests_.empty())
    requests_.shrink_to_fit();
  return complete;
}

void subscription_requests::add_claim(
  request& owner, std::string_view filter,
  const protocol::subscription_options& options, std::uint32_t identifier,
  std::string_view sent) {
  claims_.push_back({owner.token, owner.reasons.size(), std::string{filter},
                     options, identifier, std::string{sent}});
  ++owner.waiting;
}

std::optional<subscription_requests::claim>
subscription_requests::take_claim(std::uint32_t token,
                                  std::string_view filter) {
  const auto at =
    std::find_if(claims_.begin(), claims_.end(), [&](const claim& x) {
      return x.token == token && x.filter == filter;
    });
  if (at == claims_.end())
    return std::nullopt;
  std::optional<claim> taken{std::move(*at)};
  claims_.erase(at);
  return taken;
}

bool subscription_requests::has_claim(std::string_view filter) const noexcept {
  return std::any_of(claims_.begin(), claims_.end(),
                     [&](const claim& x) { return x.filter == filter; });
}

bool subscription_requests::withdraw_claims(std::string_view filter) noexcept {
  bool any = false;
  for (auto& x : claims_)
    if (x.filter == filter && !std::exchange(x.withdrawn, true))
      any = true;
  return any;
}

} // namespace troupe::actors
