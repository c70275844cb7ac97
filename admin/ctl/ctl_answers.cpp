#include "admin/ctl/ctl_answers.hpp"

#include "actors/observation/trace_event.hpp"
#include "admin/admin_service.hpp"
#include "admin/http_service.hpp"
#include "admin/operations/audit_log.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <memory>
#include <system_error>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// As one node asks another one.
std::string question_of(const ctl_request& asked, bool live,
                        const std::string& here) {
  auto with = asked.with;
  const auto by = server::text_in(with, "by") + " on node " + here;
  with.erase("by");
  if (live)
    with["live"] = "true";
  return json::serialize(json::object{
    {"command", asked.command->name}, {"with", std::move(with)}, {"by", by}});
}

ctl_answer answer_in(const std::string& text) {
  boost::system::error_code error;
  auto parsed = json::parse(text, error);
  auto* got = error ? nullptr : parsed.if_object();
  if (got != nullptr)
    if (auto* x = got->if_contains("answer"))
      return std::move(*x);
  const auto* why = got == nullptr ? nullptr : got->if_contains("error");
  if (why == nullptr || !why->is_object())
    return ctl_failure{server::exit_unavailable,
                       "its answer is not understood: is it of another "
                       "version?"};
  const auto& said = why->get_object();
  return ctl_failure{
    static_cast<server::exit_code>(server::number_in(said, "code")),
    server::text_in(said, "text")};
}

/// Keeps what a user of this machine changed; the HTTP API notes its own.
void note(admin_service& of, const ctl_request& asked,
          const ctl_answer& answer) {
  const auto by = server::text_in(asked.with, "by");
  if (!by.starts_with("uid "))
    return;
  auto with = asked.with;
  with.erase("by");
  for (const auto& x : asked.command->arguments)
    if (x.as == ctl_argument::kind::content)
      with.erase(x.key);
  with.erase("text"); // of files
  const bool done = std::holds_alternative<json::value>(answer);
  of.http().api().changes().add({{"at", actors::utc_of(base::wall_ms())},
                                 {"who", by},
                                 {"from", "troupe ctl"},
                                 {"method", "ctl"},
                                 {"path", asked.command->name},
                                 {"before", nullptr},
                                 {"after", without_secrets(with)},
                                 {"status", done ? 200 : 400}});
}

std::string by_in(std::string_view request) {
  boost::system::error_code error;
  const auto parsed = json::parse(request, error);
  const auto* got = error ? nullptr : parsed.if_object();
  const auto by = got == nullptr ? std::string{} : server::text_in(*got, "by");
  return by.empty() ? "another node" : by;
}

} // namespace

void ctl_answers::answer(std::string_view request, const std::string& by,
                         const reply& done) {
  const bool from_node = by.empty();
  auto read = read_ctl(request, from_node ? by_in(request) : by);
  if (auto* why = std::get_if<ctl_failure>(&read))
    return done(ctl_reply(std::move(*why)));
  auto& asked = std::get<ctl_request>(read);
  const auto told = [done](ctl_answer x) { done(ctl_reply(std::move(x))); };
  if (from_node) // it asks others itself
    return ask_here(asked, told);
  ask(std::move(asked), told);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): callers give both away
void ctl_answers::ask(ctl_request asked, listener done) {
  if (of_.stopping())
    return done(
      ctl_failure{server::exit_unavailable, "the broker is stopping"});
  const auto& what = *asked.command;
  const auto others = of_.cluster().others();
  const auto& here = of_.settings().node.name;
  if (!asked.node.empty()) {
    if (asked.node == here)
      return ask_here(asked, [done, here](ctl_answer x) {
        done(name_node(std::move(x), here));
      });
    if (std::find(others.begin(), others.end(), asked.node) == others.end()) {
      std::string names = here;
      for (const auto& x : others)
        names += ", " + x;
      return done(ctl_failure{
        server::exit_usage, "there is no node " + server::printable(asked.node)
                              + "; there are: " + names});
    }
    if (what.takes_long)
      return done(ctl_failure{server::exit_usage,
                              "this takes too long to be asked through another "
                              "node: run it where node "
                                + asked.node + " is"});
    return ask_others(
      asked, {asked.node}, false, [done](std::vector<ctl_part> all) {
        auto& x = all.front();
        done(x.came ? name_node(std::move(x.said), x.node)
                    : ctl_answer{ctl_failure{
                      server::exit_unavailable,
                      "node " + x.node + " gives no answer: " + x.why}});
      });
  }
  if (asked.all_nodes && what.spread == ctl_spread::one)
    return done(ctl_failure{server::exit_usage,
                            std::string{what.name}
                              + " is for one node: name it with --node"});
  const bool all = asked.all_nodes || (what.everywhere && !others.empty());
  if (!all || what.spread == ctl_spread::same)
    return ask_here(asked, done);
  if (what.spread == ctl_spread::finds) {
    ask_others(asked, others, true,
               [this, asked, done, here](std::vector<ctl_part> parts) {
                 const bool found =
                   std::any_of(parts.begin(), parts.end(), [](const auto& x) {
                     return x.came
                            && std::holds_alternative<json::value>(x.said);
                   });
                 if (found)
                   return done(find_in(std::move(parts)));
                 ask_here(asked, [parts, done, here](ctl_answer x) mutable {
                   parts.push_back({here, true, std::move(x)});
                   done(find_in(std::move(parts)));
                 });
               });
    return;
  }
  // Both at once; whoever is last puts them together.
  struct gathering {
    std::vector<ctl_part> all;
    int missing = 2;
  };
  const auto so_far = std::make_shared<gathering>();
  so_far->all.resize(1);
  const auto take = [so_far, done, how = what.spread] {
    if (--so_far->missing == 0)
      done(combine(how, std::move(so_far->all)));
  };
  ask_others(asked, others, true, [so_far, take](std::vector<ctl_part> parts) {
    so_far->all.insert(so_far->all.end(), std::move_iterator{parts.begin()},
                       std::move_iterator{parts.end()});
    take();
  });
  ask_here(asked, [so_far, take, here](ctl_answer x) {
    so_far->all.front() = {here, true, std::move(x)};
    take();
  });
}

void ctl_answers::ask_others(const ctl_request& asked,
                             const std::vector<std::string>& whom, bool live,
                             std::function<void(std::vector<ctl_part>)> done) {
  of_.cluster().ask(
    whom, question_of(asked, live, of_.settings().node.name),
    asked.command->changes ? patience_of_changes : patience,
    [done = std::move(done)](std::vector<server::membership::said> all) {
      std::vector<ctl_part> parts;
      for (auto& x : all) {
        auto& made = parts.emplace_back();
        made.node = std::move(x.node);
        made.came = x.came;
        if (x.came)
          made.said = answer_in(x.text);
        else
          made.why = std::move(x.text);
      }
      done(std::move(parts));
    });
}

ctl_answer ctl_answers::tell(const ctl_request& asked, ctl_answer&& answer) {
  if (const auto text = account_of(asked, answer); !text.empty()) {
    of_.log().audit(text);
    note(service_, asked, answer);
  }
  return std::move(answer);
}

void ctl_answers::ask_here(const ctl_request& asked, const listener& done) {
  if (of_.stopping())
    return done(
      ctl_failure{server::exit_unavailable, "the broker is stopping"});
  if (const auto* action = std::get_if<ctl_action>(&asked.command->answer))
    return done(tell(asked, (*action)(of_, asked.with)));
  if (const auto* action =
        std::get_if<ctl_admin_action>(&asked.command->answer))
    return done(tell(asked, (*action)(service_, asked.with)));
  const auto question = std::get<ctl_question>(asked.command->answer);
  const auto found = std::make_shared<ctl_answer>();
  try {
    workers_.run(
      [this, question, asked, found] {
        try {
          *found = tell(asked, question(of_.node(), asked.with));
        } catch (const std::exception& e) { // of the disk
          *found = tell(asked, ctl_failure{server::exit_storage, e.what()});
        }
      },
      [found, done] { done(std::move(*found)); });
  } catch (const std::system_error& e) {
    done(ctl_failure{server::exit_unavailable,
                     std::string{"there is no thread for it: "} + e.what()});
  }
}

} // namespace troupe::admin
