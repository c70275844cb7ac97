#include "actors/clients/delivery/match_cache.hpp"

#include "actors/rules/rule_taps.hpp"
#include "actors/streams/stream_catalog.hpp"
#include "auth/hooks/hook_table.hpp"
#include "protocol/hash.hpp"

namespace troupe::actors {

namespace {

/// GCC does not inline the operator in a large translation unit.
bool is_same_topic(std::string_view a, std::string_view b) noexcept {
  return a.size() == b.size()
         && std::char_traits<char>::compare(a.data(), b.data(), a.size()) == 0;
}

} // namespace

const match_result& match_cache::match(std::string_view topic) {
  if (entries_.empty()) {
    look_up(topic, uncached_);
    return uncached_;
  }
  const auto version = index_.version();
  // A publisher mostly stays with its topic for a while.
  if (last_ != nullptr && last_->version == version
      && is_same_topic(last_->topic, topic)) {
    count(numbers_.match_cache_hits);
    return last_->result;
  }
  const auto hash = protocol::hash64(topic);
  auto& cached = entries_[hash % entries_.size()];
  last_ = &cached;
  if (cached.version == version && cached.hash == hash
      && is_same_topic(cached.topic, topic)) {
    count(numbers_.match_cache_hits);
    return cached.result;
  }
  look_up(topic, cached.result);
  cached.version = version;
  cached.hash = hash;
  cached.topic = topic;
  return cached.result;
}

void match_cache::look_up(std::string_view topic, match_result& result) {
  count(numbers_.match_cache_misses);
  result.clear();
  index_.match(topic, result);
  if (rules_ != nullptr)
    rules_->match(topic, result);
  if (hooks_ != nullptr && hooks_->needs_origin(topic))
    result.ruled = true;
  if (streams_ != nullptr && streams_->matches(topic))
    result.streamed = result.durable = true;
}

void match_cache::set_rules(const rule_taps* rules) {
  rules_ = rules;
  forget_all();
}

void match_cache::set_streams(const stream_catalog* streams) {
  streams_ = streams;
  forget_all();
}

void match_cache::set_hooks(const auth::hooks::hook_table* hooks) {
  if (hooks_ != hooks)
    forget_all();
  hooks_ = hooks;
}

void match_cache::resize(std::size_t size) {
  if (size == entries_.size())
    return;
  last_ = nullptr;
  entries_ = std::vector<entry>(size);
}

void match_cache::forget_all() {
  last_ = nullptr;
  for (auto& x : entries_)
    x.topic.clear(); // no message has an empty topic
}

} // namespace troupe::actors
