#include "cli/import/emqx_bans.hpp"

#include "auth/ban_file.hpp"
#include "base/wall_time.hpp"
#include "cli/import/emqx_tables.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/text.hpp"
#include "net/drivers/settings.hpp"

#include <boost/json/serialize.hpp>

#include <sstream>

namespace troupe::cli {

namespace {

/// @param lines  in the format of a file of bans
void carry_ban_lines(import_draft& into, const std::string& file,
                     const std::string& lines) {
  auth::ban_table table{auth::ban_table::options{}};
  const auto read =
    auth::read_bans(into.bans_text() + lines, file, base::wall_ms(), table);
  for (const auto& problem : read.problems)
    into.close_all(
      {file},
      "a ban cannot be carried over, so add it to the file of bans yourself: "
        + problem.text);
  into.set_bans(auth::to_text(*table.snapshot()));
}

/// An address is exported as an Erlang string, which is a list of numbers.
boost::json::value banned_name(const boost::json::value& who) {
  if (!who.is_array())
    return who;
  boost::json::string name;
  for (const auto& code : who.get_array())
    name.push_back(code.is_int64() ? static_cast<char>(code.get_int64()) : '?');
  return name;
}

/// @returns the line of a ban with its times, or nothing if it has ended.
std::string timed_ban_line(boost::json::object ban, std::optional<double> at_s,
                           std::optional<double> until_s) {
  const auto now_s = static_cast<double>(base::wall_ms()) / 1'000;
  // EMQX reads milliseconds as seconds too, so such a ban never ends.
  constexpr double never_s = 1e11;
  if (until_s && *until_s < now_s)
    return {};
  ban["at"] =
    static_cast<std::int64_t>(std::clamp(at_s.value_or(0), 0.0, now_s));
  if (until_s && *until_s < never_s)
    ban["until"] = static_cast<std::int64_t>(*until_s);
  return boost::json::serialize(ban) + '\n';
}

std::optional<double> seconds_of_term(const erlang_term& term) {
  return term.what == erlang_term::kind::number ? config::read_number(term.text)
                                                : std::nullopt;
}

/// An address is a tuple of four bytes, or of eight groups of 16 bits.
std::string address_of_term(const erlang_term& term) {
  const bool is_v4 = term.items.size() == 4;
  std::ostringstream text;
  for (const auto& part : term.items)
    text << (is_v4 ? std::dec : std::hex) << (is_v4 ? '.' : ':')
         << config::read_integer(part.text).value_or(-1);
  return text.str().erase(0, 1);
}

/// A network is `{First, Last, Bits}`, and an older pattern `{Compiled, Text}`.
std::string banned_name(std::string_view kind, const erlang_term& who) {
  if (kind == "peerhost" && who.what == erlang_term::kind::tuple)
    return address_of_term(who);
  if (kind == "peerhost_net" && who.items.size() == 3)
    return address_of_term(who.items[0]) + '/' + who.items[2].text;
  return expect_term(kind.ends_with("_re") && !who.items.empty()
                       ? expect_pair(who)[1]
                       : who,
                     erlang_term::kind::text)
    .text;
}

} // namespace

void import_emqx_ban_tables(import_draft& into, const emqx_archive& archive) {
  constexpr std::size_t lines_bytes_max = 256 << 20;
  if (!archive.tables().contains("emqx_banned"))
    into.close_all({archive.path()}, "the export lacks the table of bans; "
                                     "export all tables, and import again");
  std::string lines;
  // Patterns and networks have their own table since 5.6.
  for (const auto* table : {"emqx_banned", "emqx_banned_rules"})
    archive.read(table, "who by reason at until", [&](auto row) {
      const auto who = expect_pair(row[0]);
      lines += timed_ban_line({{"as", who[0].text},
                               {"who", banned_name(who[0].text, who[1])},
                               {"by", row[1].text},
                               {"reason", row[2].text}},
                              seconds_of_term(row[3]), seconds_of_term(row[4]));
      if (lines.size() > lines_bytes_max)
        throw std::runtime_error("the bans exceed 256 MB");
    });
  carry_ban_lines(into, archive.path(), lines);
}

void import_emqx4_bans(import_draft& into, const emqx4_export& exported) {
  std::string lines;
  for (const auto* row : exported.rows("blacklist")) {
    boost::json::object ban;
    if (const auto* who = row->if_contains("who");
        who != nullptr && who->is_object() && who->get_object().size() == 1) {
      const auto& member = *who->get_object().begin();
      ban["as"] = member.key();
      ban["who"] = banned_name(member.value());
    }
    ban["by"] = cell_of(*row, "by");
    ban["reason"] = cell_of(*row, "reason");
    lines += timed_ban_line(std::move(ban), number_of(*row, "at"),
                            number_of(*row, "until"));
  }
  carry_ban_lines(into, exported.file(), lines);
}

void import_emqx_ban_file(import_draft& into, const import_files& from,
                          const hocon_value& conf) {
  const auto* path = conf.find("banned", "bootstrap_file");
  if (!is_in_use(path))
    return;
  const auto file = from.find(path->text, *path->file);
  if (!file || file->is_blank())
    return into.close_all(
      place_of(*path),
      "the file of bans " + path->text
        + " is missing or empty; put it beside this file, and import again");
  std::vector<std::string_view> columns;
  std::string lines;
  for (const auto line : net::drivers::split(file->text, '\n')) {
    const auto cells = net::drivers::split(line, ',');
    if (columns.empty()) {
      columns = cells;
    } else if (!cells.empty()) {
      boost::json::object ban;
      for (std::size_t i = 0; i < std::min(cells.size(), columns.size()); ++i)
        if (!cells[i].empty())
          ban[columns[i]] = cells[i];
      lines += boost::json::serialize(ban) + '\n';
    }
  }
  carry_ban_lines(into, file->name, lines);
}

} // namespace troupe::cli
