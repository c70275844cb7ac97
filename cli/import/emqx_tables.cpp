#include "cli/import/emqx_tables.hpp"

#include <algorithm>
#include <array>
#include <stdexcept>

namespace troupe::cli {

namespace {

/// What to do about a table, by a part of its name; empty if it is read.
constexpr auto table_advice =
  std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"scram", "give its users passwords with troupe passwd"},
     {emqx_user_table, ""},
     {emqx_acl_table, ""},
     {emqx_namespace_table, ""},
     {"emqx_banned", ""},
     {"emqx_admin", "create dashboard users with troupe ctl user create"},
     {"emqx_app", "create API keys with troupe ctl api-key create"},
     {"emqx_psk", "put the keys into ssl_options.psk_file of a listener"},
     {"emqx_retainer", "publish the retained messages again"},
     {"", "it has no counterpart in this broker"}});

} // namespace

const erlang_term& expect_term(const erlang_term& term,
                               erlang_term::kind what) {
  if (term.what != what)
    throw std::runtime_error(unknown_row_shape);
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): a table owns it.
  return term;
}

std::span<const erlang_term, 2> expect_pair(const erlang_term& term) {
  if (expect_term(term, erlang_term::kind::tuple).items.size() != 2)
    throw std::runtime_error(unknown_row_shape);
  return std::span<const erlang_term, 2>{term.items};
}

void import_emqx_users(import_draft& into, const emqx_archive& archive,
                       const emqx_database& database,
                       emqx_namespaces& namespaces) {
  constexpr std::size_t notes_max = 20;
  constexpr auto text = erlang_term::kind::text;
  auto file = archive.path() + ':' + emqx_namespace_user_table;
  std::size_t rows = 0;
  std::size_t of_others = 0;
  std::size_t unusable = 0;
  const auto add = [&](std::span<const erlang_term> row) {
    auth::imported_user user;
    user.line = ++rows;
    // The key is `{Chain, Name}`, after the namespace in the table of those.
    const auto& key = expect_term(row[0], erlang_term::kind::tuple).items;
    if (key.size() != row.size() - 2)
      throw std::runtime_error(unknown_row_shape);
    const auto id = std::span{key}.last(2);
    if (id[0].text != database.chain) {
      ++of_others;
      return;
    }
    user.who.name = expect_term(id[1], text).text;
    user.who.superuser = row[3].is_atom("true");
    auto problem = auth::set_emqx_credential(
      user, database.hashes, expect_term(row[1], text).text,
      database.hashes.is_unsalted ? "" : expect_term(row[2], text).text);
    if (problem.empty())
      problem = namespaces.place(user.who, database.key,
                                 key.size() == 3 ? key[0].text : "");
    if (!problem.empty() && ++unusable <= notes_max)
      into.leave_out({file, rows},
                     "the user " + user.who.name + " is left out: " + problem);
    if (!problem.empty() || !into.add_user(std::move(user), file, database.key))
      into.mark_incomplete_logins();
  };
  archive.read(emqx_namespace_user_table,
               "user_id password_hash salt is_superuser extra", add);
  file = archive.path() + ':' + emqx_user_table;
  rows = 0;
  archive.read(emqx_user_table, "user_id password_hash salt is_superuser", add);
  if (unusable > notes_max)
    into.leave_out({file}, std::to_string(unusable - notes_max)
                             + " more users have errors and are left out");
  if (of_others != 0)
    into.leave_out({file}, "the users of other chains than " + database.chain
                             + " are left out: " + std::to_string(of_others));
}

void note_other_emqx_tables(import_draft& into, const emqx_archive& archive) {
  for (const auto& name : archive.namespaces())
    into.leave_out({archive.path()},
                   "the own settings of the namespace " + name
                     + ", such as its rules and connectors, are left out; "
                       "create them again as the head office");
  for (const auto& table : archive.tables()) {
    const auto* const advice = std::find_if(
      table_advice.begin(), table_advice.end(), [&table](const auto& x) {
        return table.first.find(x.first) != std::string::npos;
      });
    if (table.second && !advice->second.empty())
      into.leave_out({archive.path()},
                     "the table " + table.first
                       + " is left out: " + std::string{advice->second});
  }
}

} // namespace troupe::cli
