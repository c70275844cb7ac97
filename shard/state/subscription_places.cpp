#include "shard/state/subscription_places.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

std::string subscription_places::key_of(const subscription_record& x) {
  std::string key;
  key.reserve(x.share_name.size() + 1 + x.filter.size());
  return key.append(x.share_name).append(1, '\0').append(x.filter);
}

subscription_places::list::iterator
subscription_places::find(std::uint64_t session, list& in,
                          const subscription_record& what) {
  if (in.size() <= few)
    return std::find_if(in.begin(), in.end(), [&](const auto& x) {
      return x.share_name == what.share_name && x.filter == what.filter;
    });
  if (session_ != session || places_.size() != in.size()) {
    session_ = session;
    places_.clear();
    places_.reserve(in.size());
    for (std::uint32_t i = 0; i < in.size(); ++i)
      places_.emplace(key_of(in[i]), i);
  }
  const auto at = places_.find(key_of(what));
  return at == places_.end() ? in.end() : in.begin() + at->second;
}

void subscription_places::add(std::uint64_t session, list& to,
                              const subscription_record& what) {
  if (session_ == session && places_.size() == to.size())
    places_.emplace(key_of(what), static_cast<std::uint32_t>(to.size()));
  to.push_back(what);
}

void subscription_places::erase(std::uint64_t session, list& from,
                                list::iterator at) {
  const bool known = session_ == session && places_.size() == from.size();
  if (known)
    places_.erase(key_of(*at));
  if (at != std::prev(from.end())) {
    *at = std::move(from.back());
    if (known)
      places_[key_of(*at)] = static_cast<std::uint32_t>(at - from.begin());
  }
  from.pop_back();
}

void subscription_places::forget() noexcept {
  session_ = 0;
  places_ = {};
}

} // namespace troupe::shard
