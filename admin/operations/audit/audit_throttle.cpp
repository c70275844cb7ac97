#include "admin/operations/audit/audit_throttle.hpp"

namespace troupe::admin {

namespace {

/// An unauthenticated client can claim any name.
bool has_verified_name(const audit_event& event) {
  return event.kind != audit_kind::login_failed
         && event.kind != audit_kind::unauthorized;
}

std::string client_of(const audit_event& event) {
  return has_verified_name(event) ? event.who + ' ' + event.from : event.from;
}

} // namespace

audit_throttle::signature
audit_throttle::signature_of(const audit_event& event) {
  return {event.who,    event.from,   event.method, event.path,
          event.status, event.detail, event.topics};
}

std::optional<audit_event> audit_throttle::admit(audit_event event,
                                                 clock::time_point now) {
  const auto limit = limits_of(event.kind);
  auto& open =
    open_[std::tuple{event.kind, event.tenant,
                     has_verified_name(event) && is_person(event.who)}];
  const auto count_as_repeat = [&] {
    const auto found = open.by_signature.find(signature_of(event));
    if (found != open.by_signature.end())
      ++found->second.repeats.count;
    return found != open.by_signature.end();
  };
  if (count_as_repeat())
    return std::nullopt;
  const bool is_full = open.by_signature.size() >= limit.total;
  const auto client = open.per_client.find(client_of(event));
  if (is_full
      || (client != open.per_client.end()
          && client->second >= limit.per_client)) {
    event.method = event.path = "*";
    event.detail.clear();
    event.topics.clear();
    if (!has_verified_name(event))
      event.who = "*";
    if (count_as_repeat())
      return std::nullopt;
  }
  if (is_full) {
    event.who = event.from = "*";
    if (count_as_repeat())
      return std::nullopt;
  }
  ++open.per_client[client_of(event)];
  open_event opened{event, now + limit.period};
  opened.repeats.count = 0;
  open.by_signature.emplace(signature_of(event), std::move(opened));
  return event;
}

std::vector<audit_event> audit_throttle::expire(clock::time_point now) {
  std::vector<audit_event> due;
  for (auto& [key, open] : open_)
    for (auto at = open.by_signature.begin(); at != open.by_signature.end();) {
      auto& event = at->second;
      if (now < event.until) {
        ++at;
      } else if (event.repeats.count != 0) {
        due.push_back(event.repeats);
        event.repeats.count = 0;
        event.until = now + limits_of(event.repeats.kind).period;
        ++at;
      } else {
        const auto client = open.per_client.find(client_of(event.repeats));
        if (--client->second == 0)
          open.per_client.erase(client);
        at = open.by_signature.erase(at);
      }
    }
  return due;
}

std::vector<audit_event> audit_throttle::flush() {
  std::vector<audit_event> due;
  for (auto& [key, open] : open_) {
    for (auto& entry : open.by_signature)
      if (entry.second.repeats.count != 0)
        due.push_back(std::move(entry.second.repeats));
    open = {};
  }
  return due;
}

} // namespace troupe::admin
