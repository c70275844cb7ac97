#include "admin/ctl/ctl_answers.hpp"

#include "actors/node.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/node_services.hpp"
#include "base/wall_time.hpp"
#include "server/text/json_fields.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>

namespace troupe::admin {

namespace {
constexpr std::string_view ctl_publish_name = "publish";
constexpr std::size_t ctl_threads_max = 64;
constexpr std::size_t ctl_requests_max = 1'024;
} // namespace

ctl_answers::ctl_answers(operation_runner& runner,
                         boost::asio::io_context& control)
  : runner_(runner),
    control_(control),
    workers_(ctl_threads_max, ctl_requests_max) {}

void ctl_answers::answer(std::string_view request, const std::string& by,
                         const reply& done) {
  auto read = read_ctl(request);
  if (auto* why = std::get_if<ctl_failure>(&read))
    return done(ctl_reply(std::move(*why)));
  const auto accepted =
    workers_.submit([this, asked = std::move(std::get<ctl_request>(read)), by,
                     respond = done]() mutable {
      std::string text;
      try {
        text = ctl_reply(run(asked, by));
      } catch (const std::exception& failure) {
        text = ctl_reply(ctl_failure{server::exit_failure, failure.what()});
      }
      boost::asio::post(control_, [respond = std::move(respond),
                                   text = std::move(text)]() mutable {
        respond(std::move(text));
      });
    });
  if (!accepted)
    done(ctl_reply(to_failure(accepted.error())));
}

ctl_answer ctl_answers::run(const ctl_request& asked, const std::string& by) {
  const auto what = operation_of(asked);
  if (!what)
    return to_failure(what.error());
  auto result = !asked.node.empty() ? runner_.run_on(asked.node, *what, by)
                : asked.all_nodes   ? runner_.run_on_all(*what, by)
                                    : runner_.run(*what, by);
  boost::json::object audited;
  if (auto* fields = result ? result->if_object() : nullptr;
      fields != nullptr && fields->contains(audited_member)) {
    audited = fields->at(audited_member).as_object();
    fields->erase(audited_member);
  }
  if (result && asked.command->name == ctl_publish_name)
    audited["receipt"] = server::text_in(result->as_object(), "id");
  if (!what->log_line().empty())
    record(asked, by, static_cast<bool>(result), std::move(audited));
  if (result)
    return std::move(*result);
  // An unknown node is an error in the command line, never one in a file.
  const bool node_exists =
    asked.node.empty()
    || std::ranges::count(runner_.node_names(), asked.node) != 0;
  return to_failure(result.error(), node_exists ? asked.command->exit_if_invalid
                                                : server::exit_usage);
}

void ctl_answers::record(const ctl_request& asked, const std::string& by,
                         bool succeeded, boost::json::object audited) {
  auto with = asked.with;
  for (const auto& x : asked.command->arguments)
    if (x.as == ctl_argument::kind::content)
      with.erase(x.key);
  with.erase("text"); // the content of a file
  if (!asked.node.empty())
    with["node"] = asked.node;
  if (const auto* after = audited["after"].if_object())
    for (const auto& field : *after)
      with[field.key()] = field.value();
  boost::json::object entry{{"at", actors::utc_of(base::wall_ms())},
                            {"who", by},
                            {"from", "troupe ctl"},
                            {"method", "ctl"},
                            {"path", asked.command->name},
                            {"before", without_secrets(audited["before"])},
                            {"after", without_secrets(with)},
                            {"status", succeeded ? 200 : 400}};
  if (auto& after = entry.at("after");
      with.contains("devices") && with.at("devices").is_array()) {
    after.as_object().erase("devices");
    entry["devices"] = with.at("devices"); // where a search finds them
  }
  const bool is_command = asked.command->name == ctl_publish_name;
  if (is_command) {
    const auto put = [&entry](const char* key, const std::string& given) {
      if (!given.empty())
        entry[key] = given;
    };
    put("detail", server::text_in(with, "topic"));
    put("device", server::text_in(with, "receipt_for"));
    put("receipt", server::text_in(audited, "receipt"));
  }
  runner_.services().audit.add(
    std::move(entry), is_command ? audit_kind::command : audit_kind::change);
  runner_.services().audit.await_replication();
}

} // namespace troupe::admin
