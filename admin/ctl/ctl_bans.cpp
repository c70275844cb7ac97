#include "admin/ctl/ctl_bans.hpp"

#include "admin/ctl/ctl_files.hpp"
#include "admin/ctl/ctl_lists.hpp"
#include "auth/ban_file.hpp"
#include "base/wall_time.hpp"
#include "config/text.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <chrono>
#include <optional>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// The last one that a time of four digits for the year can tell, in ms.
constexpr std::int64_t last_time = 253'402'300'799'999;

/// @param until  becomes what `--for` or `--until` say.
std::optional<base::error> read_end(const json::object& with, std::int64_t now,
                                    std::int64_t& until) {
  const auto how_long = server::text_in(with, "for");
  const auto end = server::text_in(with, "until");
  until = auth::ban::never;
  if (!how_long.empty() && !end.empty())
    return base::error{base::error_kind::invalid,
                       "--for and --until exclude each other"};
  if (!how_long.empty()) {
    const auto time = config::read_duration(how_long);
    if (!time || time->count() <= 0 || time->count() > auth::ban::never - now)
      return base::error{base::error_kind::invalid,
                         "--for " + server::printable(how_long)
                           + ": has to be a duration such as 30s, "
                             "15m, 1h or 7d"};
    if (time->count() > last_time - now)
      return base::error{base::error_kind::invalid,
                         "--for " + server::printable(how_long)
                           + ": ends after the year 9999; leave it "
                             "out for a ban without an end"};
    until = now + time->count();
  }
  if (!end.empty() && end != "infinity") {
    const auto time = base::read_time(end);
    if (!time)
      return base::error{base::error_kind::invalid,
                         "--until " + server::printable(end)
                           + ": has to be a time such as "
                             "2026-07-01T12:00:00Z, or infinity"};
    if (*time <= now)
      return base::error{base::error_kind::invalid, "--until "
                                                      + server::printable(end)
                                                      + " is in the past"};
    until = *time;
  }
  return std::nullopt;
}

} // namespace

std::string print_bans(const json::value& answer) {
  server::table rows({"kind", "who", "until", "by", "reason"});
  for (const auto& one : answer.at("data").as_array()) {
    const auto& x = one.as_object();
    const auto user = server::text_in(x, "username");
    const auto host = server::text_in(x, "peerhost");
    auto who = server::text_in(x, "who");
    if (!user.empty())
      who += " as " + user;
    if (!host.empty())
      who += " from " + host;
    rows.add({server::text_in(x, "as"), std::move(who),
              server::text_in(x, "until"), server::text_in(x, "by"),
              server::text_in(x, "reason")});
  }
  return print_list(rows, answer);
}

base::result<ops::add_ban> read_ban(const json::object& with) {
  std::int64_t until_ms = 0;
  if (auto wrong = read_end(with, base::wall_ms(), until_ms))
    return std::move(*wrong);
  return ops::add_ban{server::text_in(with, "as"), server::text_in(with, "who"),
                      server::text_in(with, "reason"),
                      until_ms == auth::ban::never ? std::nullopt
                                                   : std::optional{until_ms}};
}

std::string print_banned(const json::value& answer) {
  const auto& x = answer.as_object();
  const auto until = server::text_in(x, "until");
  return server::text_in(x, "as") + " \""
         + server::printable(server::text_in(x, "who")) + "\" is banned"
         + (until == "infinity" ? "\n" : " until " + until + '\n');
}

std::string print_unbanned(const json::value& answer) {
  const auto& x = answer.as_object();
  return server::text_in(x, "as") + " \""
         + server::printable(server::text_in(x, "who"))
         + "\" may connect again\n";
}

// ---- many at once -----------------------------------------------------------

std::optional<ctl_failure> prepare_ban_import(json::object& with) {
  return read_file_into(with, std::size_t{48} << 20); // as JSON it is longer
}

std::string print_imported_bans(const json::value& answer) {
  const auto over = answer.at("over").to_number<std::size_t>();
  const auto lifted = answer.at("lifted").to_number<std::size_t>();
  return "bans added: "
         + std::to_string(answer.at("imported").to_number<std::size_t>())
         + (lifted == 0 ? "" : "; lifted: " + std::to_string(lifted))
         + (over == 0 ? "\n"
                      : "; skipped because they have expired: "
                          + std::to_string(over) + '\n');
}

// ---- locks after wrong passwords --------------------------------------------

std::string print_unlocked(const json::value& answer) {
  const auto& x = answer.as_object();
  const auto address = server::printable(server::text_in(x, "address"));
  return x.contains("user")
           ? "user \"" + server::printable(server::text_in(x, "user"))
               + "\" may log in from " + address + " again\n"
           : address + " may log in again\n";
}

} // namespace troupe::admin
