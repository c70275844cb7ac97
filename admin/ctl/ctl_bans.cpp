#include "admin/ctl/ctl_bans.hpp"

#include "admin/ctl/ctl_files.hpp"
#include "admin/ctl/ctl_lists.hpp"
#include "auth/ban_file.hpp"
#include "base/wall_time.hpp"
#include "config/text.hpp"
#include "net/tcp.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <chrono>
#include <optional>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// EMQX's names.
json::object ban_object(const auth::ban& x) {
  json::object made{{"as", auth::to_string(x.as)},
                    {"who", x.who},
                    {"by", x.by},
                    {"reason", x.reason},
                    {"at", base::print_time(x.at_ms)},
                    {"until", x.until_ms == auth::ban::never
                                ? std::string{"infinity"}
                                : base::print_time(x.until_ms)}};
  if (!x.user_name.empty())
    made["username"] = x.user_name;
  if (!x.peerhost.empty())
    made["peerhost"] = x.peerhost;
  return made;
}

std::variant<auth::ban_kind, ctl_failure> kind_in(const json::object& with) {
  const auto text = server::text_in(with, "as");
  if (const auto kind = auth::ban_kind_from(text))
    return *kind;
  std::string names;
  for (const auto name : auth::ban_kind_names)
    names += (names.empty() ? "" : ", ") + std::string{name};
  return ctl_failure{server::exit_usage,
                     '"' + server::printable(text)
                       + "\" is nothing to ban by: KIND is one of " + names};
}

/// The last one that a time of four digits for the year can tell, in ms.
constexpr std::int64_t last_time = 253'402'300'799'999;

/// @param until  becomes what `--for` or `--until` say.
std::optional<ctl_failure> read_end(const json::object& with, std::int64_t now,
                                    std::int64_t& until) {
  const auto how_long = server::text_in(with, "for");
  const auto end = server::text_in(with, "until");
  until = auth::ban::never;
  if (!how_long.empty() && !end.empty())
    return ctl_failure{server::exit_usage,
                       "--for and --until exclude each other"};
  if (!how_long.empty()) {
    const auto time = config::read_duration(how_long);
    if (!time || time->count() <= 0 || time->count() > auth::ban::never - now)
      return ctl_failure{server::exit_usage,
                         "--for " + server::printable(how_long)
                           + ": has to be a duration such as 30s, "
                             "15m, 1h or 7d"};
    if (time->count() > last_time - now)
      return ctl_failure{server::exit_usage,
                         "--for " + server::printable(how_long)
                           + ": ends after the year 9999; leave it "
                             "out for a ban without an end"};
    until = now + time->count();
  }
  if (!end.empty() && end != "infinity") {
    const auto time = base::read_time(end);
    if (!time)
      return ctl_failure{server::exit_usage,
                         "--until " + server::printable(end)
                           + ": has to be a time such as "
                             "2026-07-01T12:00:00Z, or infinity"};
    if (*time <= now)
      return ctl_failure{server::exit_usage, "--until " + server::printable(end)
                                               + " is over already"};
    until = *time;
  }
  return std::nullopt;
}

std::optional<ctl_failure> save(server::broker& of) {
  const auto why = of.banned().write();
  if (why.empty())
    return std::nullopt;
  if (of.settings().cluster.enable)
    return ctl_failure{server::exit_unavailable, why};
  return ctl_failure{server::exit_storage,
                     "it is in force, but would not outlive a restart: " + why};
}

} // namespace

ctl_answer ban_list(server::broker& of, const json::object& with) {
  std::size_t limit = 0;
  if (auto wrong = read_limit(with, limit))
    return *wrong;
  const auto now = base::wall_ms();
  std::vector<const auth::ban*> all;
  const auto bans = of.banned().table().bans();
  bans->for_each([&](const auth::ban& x) {
    if (x.in_force(now))
      all.push_back(&x);
  });
  const auto by_name = [](const auth::ban* a, const auth::ban* b) {
    return std::tie(a->as, a->who, a->user_name, a->peerhost)
           < std::tie(b->as, b->who, b->user_name, b->peerhost);
  };
  const auto shown = std::min(limit, all.size());
  std::partial_sort(all.begin(),
                    all.begin() + static_cast<std::ptrdiff_t>(shown), all.end(),
                    by_name);
  json::array rows;
  for (std::size_t i = 0; i < shown; ++i)
    rows.push_back(ban_object(*all[i]));
  return list_answer(std::move(rows), all.size(), limit);
}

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

ctl_answer ban_add(server::broker& of, const json::object& with) {
  const auto kind = kind_in(with);
  if (const auto* why = std::get_if<ctl_failure>(&kind))
    return *why;
  auth::ban what;
  what.as = std::get<auth::ban_kind>(kind);
  what.who = server::text_in(with, "who");
  what.by = server::text_in(with, "by");
  what.reason = server::text_in(with, "reason");
  what.at_ms = base::wall_ms();
  if (auto wrong = read_end(with, what.at_ms, what.until_ms))
    return *wrong;
  if (auto wrong = of.banned().add(what); !wrong.empty())
    return ctl_failure{server::exit_usage,
                       '"' + server::printable(what.who) + "\": " + wrong};
  if (auto why = save(of))
    return *why;
  return ban_object(what);
}

std::string print_banned(const json::value& answer) {
  const auto& x = answer.as_object();
  const auto until = server::text_in(x, "until");
  return server::text_in(x, "as") + " \""
         + server::printable(server::text_in(x, "who")) + "\" is banned"
         + (until == "infinity" ? "\n" : " until " + until + '\n');
}

ctl_answer ban_delete(server::broker& of, const json::object& with) {
  const auto kind = kind_in(with);
  if (const auto* why = std::get_if<ctl_failure>(&kind))
    return *why;
  const auto as = std::get<auth::ban_kind>(kind);
  const auto who = server::text_in(with, "who");
  if (!of.banned().remove(as, who))
    return ctl_failure{server::exit_failure,
                       std::string{auth::to_string(as)} + " \""
                         + server::printable(who)
                         + "\" is not banned; troupe ctl ban list shows who "
                           "is"};
  if (auto why = save(of))
    return *why;
  return json::object{
    {"as", auth::to_string(as)}, {"who", who}, {"deleted", true}};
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

ctl_answer ban_import(server::broker& of, const json::object& with) {
  const auto now = base::wall_ms();
  auth::ban_table read{{}};
  const auto found = auth::read_bans(server::text_in(with, "text"),
                                     server::text_in(with, "file"), now, read);
  std::string wrong;
  constexpr std::size_t told = 100;
  for (std::size_t i = 0; i != std::min(told, found.problems.size()); ++i)
    wrong +=
      server::printable(found.problems[i].where + ": " + found.problems[i].text)
      + '\n';
  if (found.cut_off)
    wrong += "the last line is not complete\n";
  if (!wrong.empty())
    return ctl_failure{server::exit_configuration, wrong + "nobody was banned"};
  std::size_t count = 0;
  const auto import_all = [&](auto& to) {
    for (const auto& x : found.lifted) // those banned again behind it follow
      to.remove(x);
    read.snapshot()->for_each([&](auth::ban x) {
      if (x.by.empty())
        x.by = server::text_in(with, "by");
      if (x.at_ms == 0)
        x.at_ms = now;
      if (wrong.empty())
        wrong = to.add(std::move(x));
      count += wrong.empty() ? 1 : 0;
    });
  };
  if (of.settings().cluster.enable)
    import_all(of.banned());
  else // at once, however many there are
    of.banned().table().load(import_all);
  if (auto why = save(of))
    return *why;
  if (!wrong.empty())
    return ctl_failure{server::exit_failure,
                       std::to_string(count)
                         + " were banned, and then: " + wrong};
  return json::object{
    {"imported", count}, {"lifted", found.lifted.size()}, {"over", found.over}};
}

std::string print_imported_bans(const json::value& answer) {
  const auto over = answer.at("over").to_number<std::size_t>();
  const auto lifted = answer.at("lifted").to_number<std::size_t>();
  return "bans added: "
         + std::to_string(answer.at("imported").to_number<std::size_t>())
         + (lifted == 0 ? "" : "; lifted: " + std::to_string(lifted))
         + (over == 0 ? "\n"
                      : "; left out, since their end has passed: "
                          + std::to_string(over) + '\n');
}

// ---- locks after wrong passwords --------------------------------------------

ctl_answer ban_unlock(server::broker& of, const json::object& with) {
  const auto address = server::text_in(with, "address");
  const auto user = server::text_in(with, "user");
  const bool v6 = address.find(':') != std::string::npos;
  const auto at =
    net::endpoint::parse(v6 ? '[' + address + "]:0" : address + ":0");
  if (!at && address != "unix")
    return ctl_failure{server::exit_usage,
                       '"' + server::printable(address)
                         + "\" is no address, such as 192.0.2.7; clients of "
                           "Unix sockets have the address unix"};
  const auto named =
    user.empty() ? std::nullopt : std::optional<std::string_view>{user};
  if (!of.banned().unlock(at, named))
    return ctl_failure{
      server::exit_failure,
      user.empty() ? server::printable(address)
                       + " is not locked as a whole; a user of it may be: name "
                         "it with --user"
                   : "user \"" + server::printable(user)
                       + "\" is not locked at " + server::printable(address)
                       + "; the whole address may be: leave --user out"};
  if (of.settings().cluster.enable)
    if (auto why = save(of))
      return *why;
  json::object made{{"address", address}, {"unlocked", true}};
  if (!user.empty())
    made["user"] = user;
  return made;
}

std::string print_unlocked(const json::value& answer) {
  const auto& x = answer.as_object();
  const auto address = server::printable(server::text_in(x, "address"));
  return x.contains("user")
           ? "user \"" + server::printable(server::text_in(x, "user"))
               + "\" may log in from " + address + " again\n"
           : address + " may log in again\n";
}

} // namespace troupe::admin
