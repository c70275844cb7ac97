#include "admin/ctl/ctl_split.hpp"

#include "admin/operations/errors.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/algorithm/string/split.hpp>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <iostream>
#include <thread>
#include <unistd.h>

namespace troupe::admin {

namespace json = boost::json;

namespace {

int show_split_answer(const json::value& answer, bool as_json) {
  std::fputs(answer_text(answer, as_json, print_split).c_str(), stdout);
  std::fflush(stdout);
  return server::exit_success;
}

/// Reports each step on standard error.
int await_split(const ctl_exchange& ask, ctl_answer answer, bool as_json) {
  const auto deadline =
    std::chrono::steady_clock::now() + std::chrono::minutes{10};
  for (std::string shown;; answer = ask({})) {
    if (const auto* why = std::get_if<ctl_failure>(&answer))
      return tell_failure(*why);
    const auto& status = std::get<json::value>(answer);
    if (status.at("state") == "split")
      return show_split_answer(status, as_json);
    if (std::chrono::steady_clock::now() > deadline)
      return tell_failure({server::exit_unavailable,
                           "the split is not complete yet, and goes on by "
                           "itself: see troupe ctl cluster status"});
    if (auto text = print_split(status); !as_json && text != shown) {
      std::fputs(text.c_str(), stderr);
      shown = std::move(text);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
  }
}

} // namespace

base::result<operation> translate_split(const json::object& with) {
  if (!with.contains("shards") && !with.empty())
    return ops::invalid("name the number of shards, as in troupe ctl cluster "
                        "split 16");
  if (with.empty())
    return operation{ops::show_split{}};
  std::int64_t shards = 0;
  if (!field_codec::decode(with.at("shards"), shards))
    return ops::invalid(ops::in_quotes(server::text_in(with, "shards"))
                        + " is not a number of shards, such as 16");
  std::vector<std::string> keys;
  if (const auto lines = server::text_in(with, "topic_keys"); !lines.empty())
    boost::split(keys, lines, [](char c) { return c == '\n'; });
  if (with.contains("yes"))
    return operation{ops::split_shard{shards, std::move(keys)}};
  return operation{ops::preview_split{shards, std::move(keys)}};
}

int follow_split(const ctl_exchange& ask, const json::object& with,
                 bool as_json) {
  auto answer = ask(with);
  if (with.contains("yes") || std::holds_alternative<ctl_failure>(answer))
    return await_split(ask, std::move(answer), as_json);
  show_split_answer(std::get<json::value>(answer), as_json);
  if (with.empty() || as_json)
    return server::exit_success;
  if (::isatty(STDIN_FILENO) == 0) {
    std::puts("Nothing was changed. Repeat the command with --yes to split.");
    return server::exit_success;
  }
  std::fputs("Type yes to split the shard: ", stderr);
  if (std::string line; !std::getline(std::cin, line) || line != "yes")
    return tell_failure({server::exit_failure, "nothing was changed"});
  auto confirmed = with;
  confirmed["yes"] = "true";
  return await_split(ask, ask(confirmed), as_json);
}

std::string print_split(const json::value& answer) {
  const auto& reply = answer.as_object();
  auto text = server::printable(server::text_in(reply, "text"));
  const auto add_list = [&](const char* key, const char* title) {
    if (const auto* list = reply.if_contains(key)) {
      text += title;
      for (const auto& item : list->as_array())
        text += "\n- " + server::printable(item.as_string().c_str());
    }
  };
  if (const auto* affected = reply.if_contains("affected")) {
    text += ".\nAffected are:";
    for (const auto& kind : affected->as_object()) {
      std::string name{kind.key()};
      std::replace(name.begin(), name.end(), '_', ' ');
      text +=
        "\n- " + server::printable(name) + ": " + json::serialize(kind.value());
    }
    text += "\nThese numbers include all tenants.";
  }
  add_list("loses_order", "\nThese can arrive out of order afterwards:");
  add_list("changes", "\nThis also changes:");
  return text + '\n';
}

} // namespace troupe::admin
