#include "shard/state/shared_records.hpp"

#include <utility>

namespace troupe::shard {

bool shared_records::is_packed(std::string_view key) noexcept {
  return key.starts_with("user/") || key.starts_with("rules/")
         || key.starts_with("clientid/");
}

shared_records::outcome shared_records::put(const put_record_command& x,
                                            std::uint64_t revision) {
  const auto* const old = find(x.key);
  const auto now = old == nullptr ? 0 : old->revision;
  if (x.expected != put_record_command::any && x.expected != now)
    return outcome::other;
  if (x.value ? old != nullptr && old->value == *x.value : old == nullptr)
    return outcome::same;
  if (x.value)
    load(std::string{x.key}, {revision, *x.value});
  else if (is_packed(x.key))
    packed_.erase(x.key);
  else if (all_.erase(x.key) != 0)
    logins_.note_erased(x.key);
  if (has_disk_)
    changed_.insert(x.key);
  return outcome::changed;
}

void shared_records::add_logins(const shared_record& added) {
  logins_.add(all_, added, has_disk_ ? &changed_ : nullptr);
}

void shared_records::load(std::string&& key, shared_record&& x) {
  if (is_packed(key))
    packed_.put({key, x.revision, x.value});
  else
    all_.insert_or_assign(std::move(key), std::move(x));
}

const shared_record* shared_records::find(std::string_view key) const {
  if (is_packed(key)) {
    const base::packed_map::cursor found{packed_, key};
    if (!found.is_at(key))
      return nullptr;
    unpacked_.revision = found->revision;
    unpacked_.value = found->value;
    return &unpacked_;
  }
  const auto at = all_.find(key);
  return at == all_.end() ? nullptr : &at->second;
}

} // namespace troupe::shard
