#include "server/access/account_tables.hpp"

#include "server/text/text.hpp"

namespace troupe::server {

boost::json::array rules_in(std::string_view record) {
  boost::system::error_code error;
  auto read = boost::json::parse(record, error);
  return error || !read.is_array() ? boost::json::array{}
                                   : std::move(read.as_array());
}

void account_tables::change(std::string_view key, std::string_view value) {
  for (const auto kind : {user_kind::user_name, user_kind::client_id})
    if (key.starts_with(record_prefix(kind)))
      change_user(users_[static_cast<std::size_t>(kind)],
                  key.substr(record_prefix(kind).size()), value);
  for (const auto of :
       {rule_subject::client, rule_subject::user, rule_subject::all})
    if (key.starts_with(record_prefix(of)))
      change_rules(of, std::string{key.substr(record_prefix(of).size())},
                   value);
}

void account_tables::change_user(user_parts& users, std::string_view name,
                                 std::string_view line) {
  const auto index = auth::user_table::part_of(name, users.parts.size());
  auto& edit = users.edits[index];
  if (users.parts[index] && users.parts[index]->find(name)) {
    only_adds_users_ = false;
    edit.removed.emplace(name);
  }
  if (!line.empty())
    edit.added.append(line) += '\n';
}

void account_tables::change_rules(rule_subject of, const std::string& name,
                                  std::string_view text) {
  only_adds_users_ = false;
  auto read = rules_of_json(rules_in(text), of, name);
  if (!read.problem.empty())
    log_.warning("access", "the built-in ACL rules of " + printable(name) + ": "
                             + read.problem);
  if (!next_rules_)
    next_rules_ = rules_ ? std::make_shared<auth::subject_acl>(*rules_)
                         : std::make_shared<auth::subject_acl>();
  next_rules_->set(of, name, std::move(read.rules));
}

bool account_tables::finish() {
  for (auto& users : users_)
    if (!users.edits.empty())
      finish_users(users);
  if (auto next = std::exchange(next_rules_, nullptr))
    rules_ = next->empty() ? nullptr : std::move(next);
  return std::exchange(only_adds_users_, true);
}

void account_tables::finish_users(user_parts& users) {
  while (!users.edits.empty()) {
    const auto next = users.edits.extract(users.edits.begin());
    auto& part = users.parts[next.key()];
    auto& edit = next.mapped();
    if (part)
      part->each([&edit](const std::string& name, const auto& user) {
        if (!edit.removed.contains(name))
          edit.added.append(user.line) += '\n';
      });
    part = edit.added.empty() ? nullptr : part_of(std::move(edit.added));
  }
  users.all =
    auth::user_table::joined({users.parts.begin(), users.parts.end()});
  if (users.all->size() == 0)
    users.all = nullptr;
}

std::shared_ptr<const auth::user_table>
account_tables::part_of(std::string&& text) const {
  auto read = auth::user_table::parse(text);
  if (read)
    return std::move(read).value();
  log_.warning("access", std::to_string(read.error().count)
                           + " users of the cluster cannot be read here, and "
                             "cannot log in: "
                           + read.error().listed.front().text);
  // Of another version of this program, perhaps: those that it can read.
  std::string good;
  for (std::size_t at = 0; at < text.size();) {
    const auto end = text.find('\n', at) + 1;
    const auto line = text.substr(at, end - at);
    if (auth::user_table::parse(line))
      good += line;
    at = end;
  }
  return auth::user_table::parse(std::move(good)).value();
}

} // namespace troupe::server
