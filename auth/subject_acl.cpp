#include "auth/subject_acl.hpp"

#include "protocol/hash.hpp"

#include <iterator>

namespace troupe::auth {

namespace {

std::shared_ptr<const acl> acl_or_null(std::vector<acl_rule> rules) {
  if (rules.empty())
    return nullptr;
  return std::make_shared<const acl>(std::move(rules), decision::ignore);
}

} // namespace

std::size_t subject_acl::name_table::index_of(std::string_view name) noexcept {
  return (protocol::hash64(name) >> 32U) % (fan_out * fan_out);
}

const acl*
subject_acl::name_table::partition_of(std::string_view name) const noexcept {
  if (empty())
    return nullptr;
  const auto index = index_of(name);
  const auto& partitions = groups_[index / fan_out];
  return partitions ? (*partitions)[index % fan_out].get() : nullptr;
}

void subject_acl::name_table::replace(rules_by_name changed,
                                      names_member names) {
  std::map<std::size_t, rules_by_name> by_partition;
  while (!changed.empty()) {
    auto entry = changed.extract(changed.begin());
    auto& entries = by_partition[index_of(entry.key())];
    entries.insert(std::move(entry));
  }
  // Each group is copied once, because the partitions come in their order.
  std::shared_ptr<group> copy;
  for (auto& [index, entries] : by_partition) {
    auto& partitions = groups_[index / fan_out];
    if (!partitions || partitions != copy) {
      copy = partitions ? std::make_shared<group>(*partitions)
                        : std::make_shared<group>();
      partitions = copy;
    }
    auto& partition = (*copy)[index % fan_out];
    std::vector<acl_rule> rules;
    if (partition) {
      rule_count_ -= partition->rules().size();
      rules.reserve(partition->rules().size() + entries.size());
      for (const auto& rule : partition->rules())
        if (!entries.contains((rule.*names).front()))
          rules.push_back(rule);
    }
    for (auto& entry : entries)
      rules.insert(rules.end(), std::make_move_iterator(entry.second.begin()),
                   std::make_move_iterator(entry.second.end()));
    rule_count_ += rules.size();
    partition = acl_or_null(std::move(rules));
  }
}

subject_acl subject_acl::with(changes changed) const {
  auto next = *this;
  next.clients_.replace(std::move(changed.clients), &acl_rule::clients);
  next.users_.replace(std::move(changed.users), &acl_rule::users);
  if (changed.everybody)
    next.everybody_ = acl_or_null(std::move(*changed.everybody));
  return next;
}

bool subject_acl::empty() const noexcept {
  return clients_.empty() && users_.empty() && !everybody_;
}

acl::finding subject_acl::decide(const identity& who,
                                 const request& what) const {
  if (const auto* const rules = clients_.partition_of(who.client_id))
    if (const auto found = rules->decide(who, what); found.rule != nullptr)
      return found;
  if (const auto* const rules =
        who.user_name ? users_.partition_of(*who.user_name) : nullptr)
    if (const auto found = rules->decide(who, what); found.rule != nullptr)
      return found;
  return everybody_ ? everybody_->decide(who, what) : acl::finding{};
}

authorization_answer subject_acl::authorize(const identity& who,
                                            const request& what,
                                            const answered&) {
  return decide(who, what).what;
}

std::string subject_acl::rule_of(const identity& who,
                                 const request& what) const {
  const auto* const rule = decide(who, what).rule;
  return rule == nullptr ? std::string{} : rule->where;
}

} // namespace troupe::auth
