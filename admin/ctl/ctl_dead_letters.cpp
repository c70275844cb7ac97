#include "admin/ctl/ctl_dead_letters.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <cstdio>

namespace troupe::admin {

namespace json = boost::json;

std::string print_dead_letter_queues(const json::value& answer) {
  const auto& store = answer.as_object();
  server::table rows({"queue", "letters", "size", "oldest", "newest"});
  for (const auto& one : store.at("data").as_array()) {
    const auto& x = one.as_object();
    rows.add({server::text_in(x, "queue"), server::text_in(x, "count"),
              server::print_bytes(server::number_in(x, "bytes")),
              server::text_in(x, "oldest_at"),
              server::text_in(x, "newest_at")});
  }
  return rows.text() + "Dead letters take "
         + server::print_bytes(server::number_in(store, "bytes"))
         + (server::number_in(store, "max_bytes") == 0
              ? ""
              : " of "
                  + server::print_bytes(server::number_in(store, "max_bytes")))
         + (store.at("full") == true
              ? ". The store is full, so an action stalls when it produces "
                "another dead letter.\n"
              : ".\n");
}

std::string print_dead_letters(const json::value& answer) {
  server::table rows(
    {"id", "failed at", "rule", "receiver", "topic", "payload", "reason"});
  for (const auto& one : answer.at("data").as_array()) {
    const auto& x = one.as_object();
    rows.add({server::text_in(x, "id"), server::text_in(x, "failed_at"),
              server::text_in(x, "rule"), server::text_in(x, "receiver"),
              server::text_in(x, "topic"),
              server::shortened(server::text_in(x, "payload"), 40),
              server::text_in(x, "reason")});
  }
  const auto& meta = answer.at("meta").as_object();
  if (meta.at("hasnext") == false)
    return rows.text();
  return rows.text() + "The queue has " + server::text_in(meta, "count")
         + " dead letters. Show the next ones with --after "
         + server::text_in(meta, "cursor") + ".\n";
}

std::string print_replayed(const json::value& answer) {
  const auto& x = answer.as_object();
  auto text = "Dead letters replayed: " + server::text_in(x, "replayed") + '\n';
  if (server::number_in(x, "failed") != 0)
    text += "Failed again and still stored: " + server::text_in(x, "failed")
            + "\nLast error: "
            + server::printable(server::text_in(x, "last_error")) + '\n';
  return text;
}

std::string print_given_up(const json::value& answer) {
  const auto& x = answer.as_object();
  return "The message on " + server::text_in(x, "topic")
         + " becomes a dead letter instead of being sent to "
         + server::text_in(x, "receiver") + " again.\n";
}

std::string print_purged(const json::value& answer) {
  return "Dead letters purged: " + server::text_in(answer.as_object(), "purged")
         + '\n';
}

std::string print_skipped(const json::value& answer) {
  const auto& x = answer.as_object();
  return "Records skipped as dead letters: " + server::text_in(x, "skipped")
         + '\n'
         + (x.at("pending") == true
              ? "The skip continues in the broker: see troupe ctl rules list.\n"
              : "");
}

int replay_to_end(const ctl_exchange& ask, const json::object& with,
                  bool as_json) {
  auto asked = with;
  json::object total;
  do {
    const auto got = ask(asked);
    if (const auto* why = std::get_if<ctl_failure>(&got))
      return tell_failure(*why);
    auto step = std::get<json::value>(got).as_object();
    for (const auto* key : {"replayed", "failed"})
      step[key] = server::number_in(step, key) + server::number_in(total, key);
    if (server::text_in(step, "last_error").empty())
      step["last_error"] = server::text_in(total, "last_error");
    total = std::move(step);
    // Letters that have failed again are behind this id.
    asked["up_to"] = server::text_in(total, "up_to");
  } while (server::number_in(total, "remaining") != 0);
  const auto text = answer_text(total, as_json, print_replayed);
  std::fwrite(text.data(), 1, text.size(), stdout);
  return server::number_in(total, "failed") == 0 ? server::exit_success
                                                 : server::exit_failure;
}

} // namespace troupe::admin
