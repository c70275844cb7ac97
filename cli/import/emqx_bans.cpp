#include "cli/import/emqx_bans.hpp"

#include "auth/ban_file.hpp"
#include "base/wall_time.hpp"
#include "cli/import/emqx_values.hpp"
#include "net/drivers/settings.hpp"

#include <boost/json/serialize.hpp>

namespace troupe::cli {

namespace {

/// @param lines  in the format of a file of bans
void carry_ban_lines(import_draft& into, const std::string& file,
                     const std::string& lines) {
  auth::ban_table table{auth::ban_table::options{}};
  const auto read = auth::read_bans(lines, file, base::wall_ms(), table);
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

} // namespace

void import_emqx4_bans(import_draft& into, const emqx4_export& exported) {
  const auto now_s = static_cast<double>(base::wall_ms()) / 1'000;
  // EMQX reads milliseconds as seconds too, so such a ban never ends.
  constexpr double never_s = 1e11;
  std::string lines;
  for (const auto* row : exported.rows("blacklist")) {
    const auto until_s = number_of(*row, "until").value_or(never_s);
    if (until_s < now_s)
      continue;
    boost::json::object ban;
    if (const auto* who = row->if_contains("who");
        who != nullptr && who->is_object() && who->get_object().size() == 1) {
      const auto& member = *who->get_object().begin();
      ban["as"] = member.key();
      ban["who"] = banned_name(member.value());
    }
    ban["by"] = cell_of(*row, "by");
    ban["reason"] = cell_of(*row, "reason");
    ban["at"] = static_cast<std::int64_t>(
      std::clamp(number_of(*row, "at").value_or(0), 0.0, now_s));
    if (until_s < never_s)
      ban["until"] = static_cast<std::int64_t>(until_s);
    lines += boost::json::serialize(ban) + '\n';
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
