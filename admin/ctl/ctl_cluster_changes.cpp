// Nodes that come and go, as operators ask for it.

#include "admin/ctl/ctl_cluster.hpp"
#include "config/cluster_nodes.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <chrono>
#include <cstdio>
#include <stdexcept>
#include <thread>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// Each change begins at once and may take its time: the same request asks how
/// far it is.
template <class F>
ctl_answer attempt(F&& f) {
  try {
    return f();
  } catch (const std::exception& e) {
    return ctl_failure{server::exit_failure, e.what()};
  }
}

json::value answer_of(bool done, const std::string& text) {
  return json::object{{"done", done}, {"text", text}};
}

} // namespace

ctl_answer cluster_join(server::broker& of, const json::object& with) {
  const auto text = server::text_in(with, "number") + ' '
                    + server::text_in(with, "name") + ' '
                    + server::text_in(with, "address");
  const auto x = config::read_cluster_node(text);
  if (!x)
    return ctl_failure{server::exit_usage,
                       server::printable(text)
                         + " is no node: give its number (1 to 4095), its "
                           "name and its address, such as 4 d 192.0.2.4:7883"};
  return attempt([&] {
    of.cluster().join_node(*x);
    return answer_of(
      true, "node " + x->name
              + " may join. Start it with an empty data directory, and with "
                "cluster.nodes that names the others first and then "
              + text + "; troupe ctl cluster status shows how far it is");
  });
}

ctl_answer cluster_remove(server::broker& of, const json::object& with) {
  const auto name = server::text_in(with, "name");
  return attempt([&] {
    return of.cluster().remove_node(name)
             ? answer_of(true, "node " + server::printable(name)
                                 + " is removed: its process ends, and the "
                                   "others refuse it from now on")
             : answer_of(false, "node " + server::printable(name)
                                  + " is leaving: troupe ctl cluster status "
                                    "lists it until no shard has a replica "
                                    "there");
  });
}

ctl_answer cluster_transfer(server::broker& of, const json::object& with) {
  const auto name = server::text_in(with, "name");
  const bool back = !server::text_in(with, "back").empty();
  return attempt([&] {
    const bool done = of.cluster().let_lead(name, back);
    if (back)
      return answer_of(true, "node " + server::printable(name)
                               + " may lead shards again");
    return answer_of(
      done, "node " + server::printable(name)
              + (done ? " leads no shard, and will not until it has started "
                        "again: it can be stopped"
                      : " still leads shards, until another node has all that "
                        "it has: see troupe ctl cluster status"));
  });
}

int see_to_end(const ctl_exchange& ask, const json::object& with,
               bool as_json) {
  constexpr std::chrono::seconds patience{20};
  const auto until = std::chrono::steady_clock::now() + patience;
  while (true) {
    const auto answer = ask(with);
    if (const auto* why = std::get_if<ctl_failure>(&answer))
      return tell_failure(*why);
    const auto& got = std::get<json::value>(answer);
    const auto* its = got.if_object();
    const auto* done = its == nullptr ? nullptr : its->if_contains("done");
    const bool ended = done != nullptr && *done == true;
    if (!ended && std::chrono::steady_clock::now() < until) {
      std::this_thread::sleep_for(std::chrono::milliseconds{250});
      continue;
    }
    const auto text =
      as_json ? json::serialize(got) + '\n' : print_cluster_change(got);
    std::fputs(text.c_str(), stdout);
    return ended ? server::exit_success : server::exit_unavailable;
  }
}

std::string print_cluster_change(const json::value& answer) {
  return server::text_in(answer.as_object(), "text") + '\n';
}

} // namespace troupe::admin
