#include "admin/ctl/ctl_subscribe.hpp"

#include "actors/node.hpp"
#include "actors/operations/client_subscriptions.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace json = boost::json;

namespace {

ctl_answer answer_of(actors::subscribed what, const std::string& id,
                     const std::string& filter, json::object&& done) {
  using actors::subscribed;
  switch (what) {
  case subscribed::no_client:
    return ctl_failure{server::exit_failure, "no client \""
                                               + server::printable(id)
                                               + "\" is connected"};
  case subscribed::no_subscription:
    return ctl_failure{server::exit_usage, "client \"" + server::printable(id)
                                             + "\" has not subscribed to \""
                                             + server::printable(filter) + '"'};
  case subscribed::refused:
    return ctl_failure{server::exit_usage,
                       '"' + server::printable(filter)
                         + "\" is no topic filter, or the client "
                           "may not subscribe to it"};
  case subscribed::busy:
    return ctl_failure{server::exit_unavailable,
                       "the client subscribes to something else just now: try "
                       "again"};
  case subscribed::done:
    break;
  }
  return std::move(done);
}

/// A digit; 0 if it is missing.
int digit_in(const json::object& with, std::string_view key) {
  const auto text = server::text_in(with, key);
  return text.size() == 1 && text[0] >= '0' && text[0] <= '2' ? text[0] - '0'
         : text.empty()                                       ? 0
                                                              : -1;
}

} // namespace

ctl_answer clients_subscribe(actors::node& of, const json::object& with) {
  const auto id = server::text_in(with, "id");
  const auto filter = server::text_in(with, "topic");
  const auto qos = digit_in(with, "qos");
  const auto handling = digit_in(with, "rh");
  if (qos < 0 || handling < 0)
    return ctl_failure{server::exit_usage, "--qos has to be 0, 1 or 2"};
  const bool no_local = server::text_in(with, "nl") == "1";
  const bool as_published = server::text_in(with, "rap") == "1";
  const auto done = actors::subscribe_for(
    of, id, filter,
    {.maximum_qos = static_cast<protocol::qos>(qos),
     .no_local = no_local,
     .retain_as_published = as_published,
     .handling = static_cast<protocol::retain_handling>(handling)});
  return answer_of(done, id, filter,
                   {{"clientid", id},
                    {"topic", filter},
                    {"node", of.options().name},
                    {"qos", qos},
                    {"nl", no_local ? 1 : 0},
                    {"rap", as_published ? 1 : 0},
                    {"rh", handling}});
}

ctl_answer clients_unsubscribe(actors::node& of, const json::object& with) {
  const auto id = server::text_in(with, "id");
  const auto filter = server::text_in(with, "topic");
  return answer_of(actors::unsubscribe_for(of, id, filter), id, filter,
                   {{"clientid", id}, {"topic", filter}, {"ended", true}});
}

std::string print_subscribed(const json::value& answer) {
  const auto& x = answer.as_object();
  return "client \"" + server::printable(server::text_in(x, "clientid"))
         + (x.contains("ended") ? "\" gets no more messages of \""
                                : "\" gets messages of \"")
         + server::printable(server::text_in(x, "topic")) + "\"\n";
}

} // namespace troupe::admin
