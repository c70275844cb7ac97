#include "admin/ctl/ctl_move.hpp"

#include "admin/ctl/ctl_files.hpp"
#include "admin/move/client_list.hpp"
#include "admin/move/move_operations.hpp"
#include "base/text_file.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <boost/algorithm/string/join.hpp>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <unistd.h>
#include <unordered_map>

namespace troupe::admin {

namespace {
namespace move_commands {

namespace json = boost::json;
using server::number_in;
using server::text_in;

constexpr std::size_t batch_size = 500;
constexpr std::size_t named_max = 10; ///< of the clients without a session
/// For more clients, a list of all subscriptions costs the other broker less.
constexpr std::size_t asked_singly_max = 200;

/// One run of a command for a list. Its methods throw `ctl_failure`.
class list_run {
public:
  list_run(const ctl_exchange& ask, json::object with, std::string_view action)
    : ask_{ask},
      with_{std::move(with)},
      file_{text_in(with_, "file")} {
    with_["action"] = action;
    std::string bytes;
    if (const auto failure =
          read_bytes_into(bytes, file_, std::size_t{1} << 28))
      throw ctl_failure{*failure};
    const auto decoded = base::decode_text(
      std::move(bytes), {text_in(with_, "encoding"), base::named_with::option});
    const auto name = std::filesystem::path{file_}.stem().string();
    auto list =
      decoded ? move::read_client_list(decoded->text, server::printable(name))
              : decoded.error();
    if (!list)
      throw ctl_failure{server::exit_configuration,
                        file_ + ": " + list.error().message};
    branches_ = std::move(*list);
    for (const auto& branch : branches_)
      for (const auto& id : branch.second)
        subscriptions_[id];
  }

  void read_subscriptions() {
    const auto add = [this](const json::value& rows) {
      for (const auto& row : rows.as_array())
        if (const auto at =
              subscriptions_.find(text_in(row.as_object(), "clientid"));
            at != subscriptions_.end())
          if (auto line = json::serialize(row) + '\n';
              at->second.find(line) == std::string::npos) // Pages may overlap.
            at->second += line;
      return !rows.as_array().empty();
    };
    if (subscriptions_.size() <= asked_singly_max) {
      json::object part;
      auto& ids = part["devices"].emplace_array();
      for (const auto& client : subscriptions_)
        ids.emplace_back(client.first);
      add(step("subscriptions", part));
      return;
    }
    for (int page = 1; add(step("subscriptions", {{"page", page}})); ++page)
      show("read page " + std::to_string(page)
           + " of the other broker's subscriptions");
  }

  /// Changes nothing.
  void check() {
    for (const auto& branch : branches_)
      for (std::size_t i = 0; i < branch.second.size(); i += batch_size)
        here_[branch.first] +=
          step("check", batch_at(branch.second, i)).to_number<std::uint64_t>();
  }

  /// Appends, because the other broker no longer has what earlier runs took.
  std::string save_subscriptions() const {
    auto path = text_in(with_, "save");
    if (path.empty())
      path = file_ + ".subscriptions.jsonl";
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> out(
      std::fopen(path.c_str(), "a"), std::fclose);
    for (const auto& branch : branches_)
      for (std::size_t i = 0; out && i < branch.second.size(); ++i)
        std::fputs(subscriptions_.at(branch.second[i]).c_str(), out.get());
    if (!out || std::fflush(out.get()) != 0 || std::ferror(out.get()) != 0
        || (::fsync(::fileno(out.get())) != 0 && errno != EINVAL))
      throw ctl_failure{server::exit_configuration,
                        path + " cannot be written: " + std::strerror(errno)
                          + "; name another file with --save"};
    return path;
  }

  /// Counts each branch, and hands its clients over if there is a `report`.
  void go_through_branches(json::object* report) {
    for (const auto& [name, ids] : branches_) {
      step("begin",
           {{"branch", name}, {"listed", ids.size()}, {"here", here_[name]}});
      for (std::size_t i = 0; report && i < ids.size(); i += batch_size) {
        auto batch = batch_at(ids, i);
        batch["branch"] = name;
        add_to(*report, step("hand over", batch).as_object());
        show(name + ": " + std::to_string(std::min(i + batch_size, ids.size()))
             + " of " + std::to_string(ids.size()) + " clients");
      }
    }
  }

private:
  json::value step(std::string_view name, json::object fields) const {
    for (const auto& field : with_)
      fields[field.key()] = field.value();
    fields["step"] = name;
    auto answer = ask_(fields);
    if (auto* why = std::get_if<ctl_failure>(&answer)) {
      if (name == "hand over")
        why->text += "\nThe hand-over is incomplete. Run the command again "
                     "before the clients connect.";
      throw ctl_failure{*why};
    }
    return std::get<json::value>(std::move(answer));
  }

  json::object batch_at(const std::vector<std::string>& ids,
                        std::size_t first) const {
    json::object batch;
    auto& devices = batch["devices"].emplace_array();
    std::string rows;
    for (auto i = first; i < std::min(first + batch_size, ids.size()); ++i) {
      devices.emplace_back(ids[i]);
      rows += subscriptions_.at(ids[i]);
    }
    if (!rows.empty())
      rows.pop_back();
    std::ranges::replace(rows, '\n', ',');
    batch["text"] = '[' + rows + ']';
    return batch;
  }

  static void add_to(json::object& report, const json::object& batch) {
    for (auto& sum : report)
      if (sum.value().is_number())
        sum.value() =
          number_in(report, sum.key()) + number_in(batch, sum.key());
    for (const auto& id : batch.at("no_session_ids").as_array())
      if (auto& ids = report.at("no_session_ids").as_array();
          ids.size() < named_max)
        ids.push_back(id);
    for (const auto& one : batch.at("errors").as_array()) {
      show(text_in(one.as_object(), "clientid") + ": "
           + text_in(one.as_object(), "error"));
      report.at("errors").as_array().push_back(one);
    }
  }

  static void show(const std::string& line) {
    std::fputs((server::printable(line) + '\n').c_str(), stderr);
  }

  const ctl_exchange& ask_;
  json::object with_;
  std::string file_;
  move::client_list branches_;
  /// For each client of the list, as lines of JSON.
  std::unordered_map<std::string, std::string> subscriptions_;
  std::map<std::string, std::uint64_t> here_; ///< by branch
};

std::string print_report(const json::value& answer) {
  const auto& report = answer.as_object();
  auto text = "Sessions moved: " + text_in(report, "moved") + ", with "
              + text_in(report, "messages")
              + " messages. Moved before: " + text_in(report, "already")
              + ". Without a session: " + text_in(report, "no_session")
              + ". Failed: " + text_in(report, "failed") + ".\n";
  if (const auto ids = server::texts_in(report, "no_session_ids"); !ids.empty())
    text += "Neither broker has a session for these client IDs, so check their "
            "spelling: "
            + server::printable(boost::algorithm::join(ids, ", "))
            + (number_in(report, "no_session") > ids.size() ? ", and more.\n"
                                                            : ".\n");
  if (number_in(report, "dead_letters") != 0)
    text += "Dead letters: " + text_in(report, "dead_letters")
            + "; see troupe ctl dead-letters show sessions.\n";
  if (report.contains("saved"))
    text += "The subscriptions are saved in "
            + server::printable(text_in(report, "saved")) + ".\n";
  return text;
}

std::string print_branches(const json::value& answer) {
  server::table rows({"branch", "devices", "here", "other broker", "failed",
                      "last action", "updated"});
  for (const auto& one : answer.at("branches").as_array()) {
    std::vector<std::string> cells;
    for (const auto& field : one.as_object())
      cells.push_back(text_in(one.as_object(), field.key()));
    rows.add(std::move(cells));
  }
  const auto& all = answer.as_object();
  return rows.text() + text_in(all, "here") + " of " + text_in(all, "devices")
         + " devices are on this broker.\n";
}

void write_reply(const json::value& answer, bool as_json,
                 std::string (*print)(const json::value&)) {
  const auto text = as_json
                      ? server::printable_json(json::serialize(answer)) + '\n'
                      : print(answer);
  std::fputs(text.c_str(), stdout);
}

template <bool Takes>
int hand_over_list(const ctl_exchange& ask, const json::object& with,
                   bool as_json) try {
  list_run run{ask, with, Takes ? "take" : "back"};
  json::object report{{"moved", 0},
                      {"already", 0},
                      {"no_session", 0},
                      {"failed", 0},
                      {"messages", 0},
                      {"dead_letters", 0},
                      {"errors", json::array{}},
                      {"no_session_ids", json::array{}}};
  if (Takes)
    run.read_subscriptions();
  run.check();
  if (Takes)
    report["saved"] = run.save_subscriptions();
  run.go_through_branches(&report);
  write_reply(report, as_json, print_report);
  if (number_in(report, "failed") == 0)
    return server::exit_success;
  return tell_failure({server::exit_failure,
                       "some sessions have not moved; remove the causes, and "
                       "run the command again before these clients connect"});
} catch (const ctl_failure& why) {
  return tell_failure(why);
}

int show_branches(const ctl_exchange& ask, const json::object& with,
                  bool as_json) try {
  if (with.contains("forget")) {
    const auto gone = ask({{"step", "forget"}, {"branch", with.at("forget")}});
    if (const auto* why = std::get_if<ctl_failure>(&gone))
      return tell_failure(*why);
  }
  if (with.contains("file")) {
    list_run run{ask, with, "count"};
    run.check();
    run.go_through_branches(nullptr);
  }
  const auto answer = ask({});
  if (const auto* why = std::get_if<ctl_failure>(&answer))
    return tell_failure(*why);
  write_reply(std::get<json::value>(answer), as_json, print_branches);
  return server::exit_success;
} catch (const ctl_failure& why) {
  return tell_failure(why);
}

base::result<operation> translate_step(const json::object& with) {
  const auto step = text_in(with, "step");
  const auto& handler = step == "subscriptions"
                          ? runs<ops::list_remote_subscriptions>
                        : step == "check"     ? runs<ops::check_moved_devices>
                        : step == "begin"     ? runs<ops::begin_branch>
                        : step == "forget"    ? runs<ops::forget_branch>
                        : step == "hand over" ? runs<ops::hand_over>
                                              : runs<ops::show_move>;
  return handler.translate(with);
}

constexpr ctl_argument take_arguments[] = {
  {"FILE", "file", "A CSV file with the column clientid, and perhaps branch"},
  {"--namespace", "tenant",
   "The tenant that all clients of the list belong to"},
  encoding_option,
  {"--any-node", "any_node",
   "Use only move.server, even if EMQX is a cluster, which may then drop a "
   "message that is published during the hand-over",
   ctl_argument::kind::flag},
  {"--save", "save",
   "The file to which the subscriptions are appended; by default "
   "FILE.subscriptions.jsonl"}};
constexpr ctl_argument status_arguments[] = {
  {"[FILE]", "file", "Count the branches of this list again first"},
  {"--forget", "forget", "Remove this branch from the status first"},
  encoding_option};
constexpr ctl_handler handover_steps{&ops::hand_over::traits, &translate_step};

constexpr ctl_command all[] = {
  checks_file({"move take",
               "Move the listed clients' sessions here from the other broker",
               take_arguments, handover_steps, print_report, nullptr,
               hand_over_list<true>}),
  checks_file({"move back",
               "Move the listed clients' sessions back to the other broker",
               std::span{take_arguments}.first(4), handover_steps, print_report,
               nullptr, hand_over_list<false>}),
  {"move status",
   "Show how many devices of each branch are on which broker",
   status_arguments,
   {&ops::show_move::traits, &translate_step},
   print_branches,
   nullptr,
   show_branches},
};

} // namespace move_commands
} // namespace

std::span<const ctl_command> ctl_move_commands() { return move_commands::all; }

} // namespace troupe::admin
