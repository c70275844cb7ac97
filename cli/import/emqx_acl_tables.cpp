#include "cli/import/emqx_acl_tables.hpp"

#include "cli/import/emqx_rules.hpp"
#include "cli/import/emqx_tables.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace troupe::cli {

namespace {

/// The rules of one client ID, of one user name, or of all clients.
struct stored_rules {
  int level = 2; ///< EMQX asks them in that order.
  erlang_term owner{erlang_term::kind::atom, "all", {}};
  std::vector<erlang_term> rules{}; ///< in the form of acl.conf
  bool has_condition = false;
  import_place at;

  stored_rules(const erlang_term& key, const erlang_term& list,
               import_place from)
    : at(std::move(from)) {
    using kind = erlang_term::kind;
    if (key.what != kind::number || key.text != "0") {
      const auto parts = expect_pair(key);
      if (parts[0].text != "1" && parts[0].text != "2")
        throw std::runtime_error(unknown_row_shape);
      level = parts[0].text == "1" ? 1 : 0;
      owner = {kind::tuple,
               {},
               {{kind::atom, level == 1 ? "username" : "clientid", {}},
                expect_term(parts[1], kind::text)}};
    }
    for (const auto& stored : expect_term(list, kind::list).items) {
      // Since 5.9, the second part is a condition.
      const auto& parts = stored.items;
      if (parts.size() != 3 && parts.size() != 4)
        throw std::runtime_error(unknown_row_shape);
      auto who = owner;
      if (parts.size() == 4 && !parts[1].is_atom("all")) {
        has_condition = true;
        who = {kind::tuple,
               {},
               {{kind::atom, "and", {}}, {kind::list, {}, {owner, parts[1]}}}};
      }
      rules.push_back({kind::tuple,
                       {},
                       {parts[0],
                        std::move(who),
                        parts[parts.size() - 2],
                        {kind::list, {}, {parts.back()}}}});
    }
  }

  bool allows() const {
    return std::ranges::any_of(
      rules, [](const auto& rule) { return rule.items[0].is_atom("allow"); });
  }
};

/// A list for acl.toml, and the clients of its namespace.
struct filed_rules {
  stored_rules list;
  std::optional<import_rule> members{};
};

/// The lists of the namespaces that have users, in the order of their levels.
std::vector<filed_rules>
rules_of_namespaces(const emqx_archive& archive,
                    const emqx_namespaces& namespaces) {
  const bool by_user = namespaces.key() == user_key::user_name;
  std::map<std::string, import_rule> members;
  for (const auto& [name, of] : namespaces.members())
    (by_user ? members[of].users : members[of].clients).push_back(name);
  std::vector<filed_rules> all;
  std::size_t names = 0;
  import_place at{archive.path() + ':' + emqx_namespace_acl_table};
  archive.read(emqx_namespace_acl_table, "who rules extra", [&](auto row) {
    ++at.line;
    const auto key = expect_pair(row[0]);
    filed_rules one{{key[1], row[1], at}};
    const auto found = members.find(key[0].text);
    if (found == members.end() || one.list.rules.empty())
      return;
    if (one.list.level != (by_user ? 1 : 0)) {
      one.members = found->second;
      names += found->second.users.size() + found->second.clients.size();
    } else if (const auto member =
                 namespaces.members().find(one.list.owner.items[1].text);
               member == namespaces.members().end()
               || member->second != found->first) {
      return;
    }
    if (names > 2'000'000)
      throw std::runtime_error("the ACL rules of the namespaces would name "
                               "over 2,000,000 users; write them by user name");
    all.push_back(std::move(one));
  });
  std::ranges::stable_sort(all, {}, [](const auto& x) { return x.list.level; });
  return all;
}

} // namespace

bool import_emqx_acl_tables(import_draft& into, const emqx_archive& archive,
                            const std::vector<emqx_listener>& listeners,
                            const emqx_namespaces& namespaces,
                            bool is_file_first) {
  const import_place table{archive.path() + ':' + emqx_acl_table};
  const auto each_list = [&](const auto& use) {
    auto at = table;
    archive.read(emqx_acl_table, "who rules", [&](auto row) {
      ++at.line;
      use(stored_rules{row[0], row[1], at});
    });
  };
  auto filed = rules_of_namespaces(archive, namespaces);
  const auto of_namespaces = filed.size();
  // The level nearest to the database that has a list for the file.
  int border = is_file_first || of_namespaces != 0 ? -1 : 3;
  bool allows_members = false;
  each_list([&](const stored_rules& list) {
    if (list.has_condition)
      border = is_file_first ? std::max(border, list.level)
                             : std::min(border, list.level);
    allows_members |=
      list.allows()
      && (list.level != (namespaces.key() == user_key::user_name ? 1 : 0)
          || namespaces.members().contains(list.owner.items[1].text));
  });
  // A client with rules in its namespace gets none of the global ones.
  for (std::size_t i = 0; allows_members && i != of_namespaces; ++i) {
    auto end = filed[i];
    const erlang_term all{erlang_term::kind::atom, "all", {}};
    end.list.rules = {
      {erlang_term::kind::tuple,
       {},
       {{erlang_term::kind::atom, "deny", {}}, end.list.owner, all, all}}};
    filed.push_back(std::move(end));
    into.leave_out(table, "a client with ACL rules in its namespace is denied "
                          "all else, so that it does not get the global ones");
  }
  const auto global_from = static_cast<std::ptrdiff_t>(filed.size());
  each_list([&](stored_rules list) {
    if (list.has_condition
        || (is_file_first ? list.level < border : list.level > border))
      return filed.push_back({std::move(list)});
    for (const auto& rule : list.rules)
      import_emqx_acl_row(into, rule, {&listeners}, list.at);
  });
  std::ranges::stable_sort(filed.begin() + global_from, filed.end(), {},
                           [](const auto& x) { return x.list.level; });
  for (const auto& [list, members] : filed)
    for (const auto& rule : list.rules)
      import_emqx_rule(
        into, rule,
        {.listeners = &listeners, .among = members ? &*members : nullptr},
        list.at);
  if (!filed.empty())
    into.leave_out(table,
                   "some ACL rules of the built-in database are in "
                   "acl.toml, because the database has no conditions or "
                   "namespaces here; change them there, not with the API");
  return !filed.empty();
}

} // namespace troupe::cli
