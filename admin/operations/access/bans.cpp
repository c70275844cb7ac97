#include "admin/operations/access/bans.hpp"

#include "admin/operations/errors.hpp"
#include "admin/operations/node_replies.hpp"
#include "admin/operations/operation_table.hpp"
#include "auth/ban_file.hpp"
#include "base/first_rows.hpp"
#include "base/wall_time.hpp"
#include "net/tcp.hpp"
#include "server/broker.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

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

std::string ban_key(const auth::ban& x) {
  return static_cast<char>(x.as) + x.who + '\0' + x.user_name + '\0'
         + x.peerhost;
}

namespace {

base::result<auth::ban_kind> ban_kind_of(const std::string& text) {
  if (const auto kind = auth::ban_kind_from(text))
    return *kind;
  return invalid(fmt::format("{} is not a kind of ban: KIND is one of {}",
                             in_quotes(text),
                             fmt::join(auth::ban_kind_names, ", ")));
}

base::result<void> save_bans(server::broker& broker) {
  const auto why = broker.banned().write();
  if (why.empty())
    return {};
  if (broker.settings().cluster.enable)
    return unavailable(why);
  return base::error{
    base::error_kind::internal,
    "the change is in force, but could not be stored and is lost at a restart: "
      + why};
}

} // namespace

operation_result list_bans::run(const operation_context& context) const {
  const auto now = base::wall_ms();
  const auto bans = context.node.admission().bans();
  base::first_rows<const auth::ban*> first{{}, std::max<std::size_t>(limit, 1)};
  std::size_t count = 0;
  bans->for_each([&](const auth::ban& ban) {
    if (!ban.in_force(now))
      return;
    ++count;
    if (auto* row = first.at(ban_key(ban)))
      *row = &ban;
  });
  json::array rows;
  for (const auto& entry : first.rows())
    rows.push_back(ban_object(*entry.second));
  return list_reply(std::move(rows), count, limit);
}

operation_result add_ban::run(const control_context& context) const {
  const auto kind = ban_kind_of(as);
  if (!kind)
    return kind.error();
  auth::ban ban;
  ban.as = *kind;
  ban.who = who;
  ban.by = context.caller;
  ban.reason = reason;
  ban.at_ms = base::wall_ms();
  ban.until_ms = until_ms.value_or(auth::ban::never);
  if (ban.until_ms <= ban.at_ms)
    return invalid("the end of the ban, " + base::print_time(ban.until_ms)
                   + ", is in the past");
  if (const auto wrong = context.broker.banned().add(ban); !wrong.empty())
    return invalid(in_quotes(who) + ": " + wrong);
  if (const auto saved = save_bans(context.broker); !saved)
    return saved.error();
  return json::value(ban_object(ban));
}

std::string add_ban::log_text() const {
  return log_word(as) + ' ' + log_word(who)
         + (until_ms ? " --until " + base::print_time(*until_ms) : "")
         + (reason.empty() ? "" : " --reason " + log_word(reason));
}

operation_result delete_ban::run(const control_context& context) const {
  const auto kind = ban_kind_of(as);
  if (!kind)
    return kind.error();
  if (!context.broker.banned().remove(*kind, who))
    return not_found(std::string{auth::to_string(*kind)} + ' ' + in_quotes(who)
                     + " is not banned; troupe ctl ban list shows all bans");
  if (const auto saved = save_bans(context.broker); !saved)
    return saved.error();
  return json::value{
    {"as", auth::to_string(*kind)}, {"who", who}, {"deleted", true}};
}

std::string delete_ban::log_text() const {
  return log_word(as) + ' ' + log_word(who);
}

operation_result import_bans::run(const control_context& context) const {
  auto& broker = context.broker;
  const auto now = base::wall_ms();
  auth::ban_table read{{}};
  const auto found = auth::read_bans(text, file, now, read);
  std::string wrong;
  constexpr std::size_t problems_max = 100;
  for (std::size_t i = 0; i != std::min(problems_max, found.problems.size());
       ++i)
    wrong +=
      server::printable(found.problems[i].where + ": " + found.problems[i].text)
      + '\n';
  if (found.cut_off)
    wrong += "the last line is not complete\n";
  if (!wrong.empty())
    return invalid(wrong + "no ban was added");
  std::size_t count = 0;
  const auto import_all = [&](auto& to) {
    // A ban that the file adds again after lifting it is in the snapshot.
    for (const auto& ban : found.lifted)
      to.remove(ban);
    read.snapshot()->for_each([&](auth::ban ban) {
      if (ban.by.empty())
        ban.by = context.caller;
      if (ban.at_ms == 0)
        ban.at_ms = now;
      if (wrong.empty())
        wrong = to.add(std::move(ban));
      count += wrong.empty() ? 1 : 0;
    });
  };
  if (broker.settings().cluster.enable)
    import_all(broker.banned());
  else // at once, however many there are
    broker.banned().table().load(import_all);
  if (const auto saved = save_bans(broker); !saved)
    return saved.error();
  if (!wrong.empty())
    return conflict(std::to_string(count)
                    + " bans were added before this error: " + wrong);
  return json::value{
    {"imported", count}, {"lifted", found.lifted.size()}, {"over", found.over}};
}

operation_result unlock_address::run(const control_context& context) const {
  const bool v6 = address.find(':') != std::string::npos;
  const auto at =
    net::endpoint::parse(v6 ? '[' + address + "]:0" : address + ":0");
  if (!at && address != "unix")
    return invalid(in_quotes(address)
                   + " is not an IP address such as 192.0.2.7; clients of Unix "
                     "sockets have the address unix");
  const auto named =
    user.empty() ? std::nullopt : std::optional<std::string_view>{user};
  if (!context.broker.banned().unlock(at, named))
    return not_found(user.empty()
                       ? server::printable(address)
                           + " is not locked; if only one user is locked at "
                             "this address, name the user with --user"
                       : "user " + in_quotes(user) + " is not locked at "
                           + server::printable(address)
                           + "; if the whole address is locked, omit --user");
  if (context.broker.settings().cluster.enable)
    if (const auto saved = save_bans(context.broker); !saved)
      return saved.error();
  json::object reply{{"address", address}, {"unlocked", true}};
  if (!user.empty())
    reply["user"] = user;
  return json::value(std::move(reply));
}

operation_list ban_operations() {
  return entries_of<list_bans, add_ban, delete_ban, import_bans,
                    unlock_address>;
}

} // namespace troupe::admin::ops
