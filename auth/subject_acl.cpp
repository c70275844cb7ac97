#include "auth/subject_acl.hpp"

#include "auth/packed_rules.hpp"
#include "protocol/hash.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::auth {

namespace {

/// Copies the object if another table has it too.
template <class T>
T& unshared(std::shared_ptr<T>& object) {
  if (object.use_count() != 1)
    object = object ? std::make_shared<T>(*object) : std::make_shared<T>();
  return *object;
}

/// Grows by an eighth, because doubling would waste a third of the memory.
template <class T>
void make_room(std::vector<T>& list, std::size_t more) {
  if (list.size() + more > list.capacity())
    list.reserve(list.size() + list.size() / 8 + more);
}

} // namespace

const subject_acl::partition::slot*
subject_acl::partition::find(std::string_view name, std::uint32_t hash) const {
  if (slots.empty())
    return nullptr;
  // The hashes are spread evenly, so each is close to its proportional place.
  auto at = static_cast<std::size_t>(std::uint64_t{hash} * slots.size() >> 32U);
  while (at != 0 && slots[at].hash >= hash)
    --at;
  for (; at != slots.size() && slots[at].hash <= hash; ++at)
    if (slots[at].hash == hash
        && text(slots[at].offset, slots[at].name_size) == name)
      return &slots[at];
  return nullptr;
}

void subject_acl::partition::erase(slot removed) {
  indexed.erase(std::string{text(removed.offset, removed.name_size)});
  const auto first = bytes.begin() + removed.offset;
  bytes.erase(first, first + removed.size);
  std::erase_if(slots,
                [&](const slot& one) { return one.offset == removed.offset; });
  for (auto& one : slots)
    one.offset -=
      one.offset > removed.offset ? std::uint32_t{removed.size} : 0U;
}

void subject_acl::set(rule_subject of, const std::string& name,
                      std::vector<acl_rule> rules) {
  assert(name.empty() == (of == rule_subject::all) && name.size() <= 65'535);
  constexpr auto fan_out = name_table::fan_out;
  auto& table = tables_[static_cast<std::size_t>(of)];
  const auto hash = protocol::hash64(name);
  auto& part = unshared(
    unshared(table.groups[(hash >> 32U) % fan_out])[(hash >> 48U) % fan_out]);
  partition::slot added{static_cast<std::uint32_t>(hash),        0, 0, 0,
                        static_cast<std::uint16_t>(name.size()), 0};
  if (const auto* old = part.find(name, added.hash)) {
    --table.count.names;
    table.count.actions -= old->actions;
    part.erase(*old);
  }
  if (rules.empty())
    return;
  for (const auto& rule : rules)
    added.actions += rule.publish && rule.subscribe ? 2 : 1;
  added.has_allow = std::ranges::any_of(rules, &acl_rule::allow) ? 1U : 0U;
  ++table.count.names;
  table.count.actions += added.actions;
  added.offset = static_cast<std::uint32_t>(part.bytes.size());
  auto entry = name;
  if (rules.size() <= packed_rules_max)
    entry += pack_rules(rules);
  else
    part.indexed[name] =
      std::make_shared<const acl>(std::move(rules), decision::ignore);
  added.size = entry.size() & 0x7FFF'FFFFU;
  make_room(part.bytes, entry.size());
  make_room(part.slots, 1);
  part.bytes.insert(part.bytes.end(), entry.begin(), entry.end());
  part.slots.insert(std::partition_point(part.slots.begin(), part.slots.end(),
                                         [&](const partition::slot& one) {
                                           return one.hash < added.hash;
                                         }),
                    added);
}

bool subject_acl::empty() const noexcept {
  return std::all_of(tables_.begin(), tables_.end(),
                     [](const auto& table) { return table.count.names == 0; });
}

decision subject_acl::ask(rule_subject of, std::string_view name,
                          const identity& who, const request& what,
                          std::string* where, bool& has_allow) const {
  constexpr auto fan_out = name_table::fan_out;
  const auto& table = table_of(of);
  if (table.count.names == 0)
    return decision::ignore;
  const auto hash = protocol::hash64(name);
  const auto& group = table.groups[(hash >> 32U) % fan_out];
  const auto* part = group ? (*group)[(hash >> 48U) % fan_out].get() : nullptr;
  const auto* slot = part == nullptr
                       ? nullptr
                       : part->find(name, static_cast<std::uint32_t>(hash));
  if (slot == nullptr)
    return decision::ignore;
  has_allow = has_allow || slot->has_allow != 0;
  if (slot->size == slot->name_size) {
    const auto found = part->indexed.find(name)->second->decide(who, what);
    if (where != nullptr && found.rule != nullptr)
      *where = found.rule->where;
    return found.what;
  }
  const auto entry = part->text(slot->offset, slot->size);
  const auto found = decide_packed(entry.substr(name.size()), who, what);
  if (where != nullptr && found.what != decision::ignore)
    *where = place_of_rule(of, name, found.number);
  return found.what;
}

authorization_answer subject_acl::decide(const identity& who,
                                         const request& what,
                                         std::string* where) const {
  bool has_allow = false;
  auto found =
    ask(rule_subject::client, who.client_id, who, what, where, has_allow);
  if (found == decision::ignore && who.user_name)
    found =
      ask(rule_subject::user, *who.user_name, who, what, where, has_allow);
  authorization_answer answer{found};
  answer.has_own_allow = has_allow;
  if (found == decision::ignore)
    answer.what = ask(rule_subject::all, {}, who, what, where, has_allow);
  return answer;
}

authorization_answer subject_acl::authorize(const identity& who,
                                            const request& what,
                                            const answered&) {
  return decide(who, what, nullptr);
}

std::string subject_acl::rule_of(const identity& who,
                                 const request& what) const {
  std::string where;
  decide(who, what, &where);
  return where;
}

} // namespace troupe::auth
