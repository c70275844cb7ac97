#include "admin/ctl/ctl_move_run.hpp"

#include "admin/ctl/ctl_files.hpp"
#include "base/text_file.hpp"
#include "base/wall_time.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <unistd.h>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace move_runs {

using server::number_in;
using server::text_in;

constexpr std::size_t batch_size = 500;
/// For more clients, a list of all subscriptions costs the other broker less.
constexpr std::size_t asked_singly_max = 200;
constexpr std::uint64_t listing_age_max_ms = 3'600'000;
constexpr auto checked_suffix = ".checked.json";

void show(const std::string& line) {
  std::fputs((server::printable(line) + '\n').c_str(), stderr);
}

void count(json::object& report, std::string_view name, std::uint64_t more) {
  const auto before = number_in(report, name);
  report[name] = before + more;
}

void add_error(json::object& report, const json::object& error) {
  show(text_in(error, "clientid") + ": " + text_in(error, "error"));
  report.at("errors").as_array().push_back(error);
}

void add_batch(json::object& report, const json::object& batch) {
  for (const auto& sum : batch)
    if (sum.value().is_number())
      count(report, sum.key(), number_in(batch, sum.key()));
  for (const auto& one : batch.at("errors").as_array())
    add_error(report, one.as_object());
}

} // namespace move_runs
} // namespace

move_run::move_run(const ctl_exchange& ask, json::object with,
                   std::string_view action)
  : ask_{ask},
    with_(std::move(with)),
    file_{server::text_in(with_, "file")} {
  using namespace move_runs;
  with_["action"] = action;
  std::string bytes;
  if (const auto failure = read_bytes_into(bytes, file_, std::size_t{1} << 28))
    throw ctl_failure{*failure};
  const auto decoded = base::decode_text(
    std::move(bytes), {text_in(with_, "encoding"), base::named_with::option});
  const auto name = std::filesystem::path{file_}.stem().string();
  auto list = decoded
                ? move::read_client_list(decoded->text, server::printable(name))
                : decoded.error();
  if (!list)
    throw ctl_failure{server::exit_configuration,
                      file_ + ": " + list.error().message};
  branches_ = std::move(*list);

  std::ifstream in{file_ + checked_suffix};
  boost::system::error_code missing;
  auto parsed = json::parse(in, missing);
  auto earlier =
    parsed.is_object() ? std::move(parsed.get_object()) : json::object{};
  known_.insert_range(server::texts_in(earlier, "known"));
  if (auto* listed = earlier["clients"].if_object();
      listed && action == "take") {
    clients_ = std::move(*listed);
    listed_ms_ = number_in(earlier, "listed_ms");
  }
}

void move_run::read_subscriptions() {
  using namespace move_runs;
  const auto now = static_cast<std::uint64_t>(base::wall_ms());
  json::array ids;
  for (const auto& branch : branches_)
    ids.insert(ids.end(), branch.second.begin(), branch.second.end());
  if (now - listed_ms_ < listing_age_max_ms
      && std::ranges::all_of(
        ids,
        [this](const json::value& id) {
          return clients_.contains(id.get_string());
        }))
    return show("using the subscriptions in " + file_ + checked_suffix);
  listed_ms_ = now;
  clients_.clear();
  for (const auto& id : ids)
    clients_[id.get_string()].emplace_object()["subscriptions"].emplace_array();
  const auto add = [this](json::value&& rows, bool may_overlap) {
    for (auto& row : rows.as_array())
      if (auto* entry =
            clients_.if_contains(text_in(row.as_object(), "clientid")))
        if (auto& all = entry->at("subscriptions").as_array();
            !may_overlap || !std::ranges::contains(all, row))
          all.push_back(std::move(row));
    return !rows.as_array().empty();
  };
  if (ids.size() <= asked_singly_max) {
    json::object part;
    part["devices"] = std::move(ids);
    add(step("subscriptions", part), false);
    return;
  }
  for (int page = 1; add(step("subscriptions", {{"page", page}}), true); ++page)
    show("read page " + std::to_string(page)
         + " of the other broker's subscriptions");
}

void move_run::check() {
  for (const auto& [name, ids] : branches_)
    for (std::size_t i = 0; i < ids.size(); i += move_runs::batch_size)
      for (auto& found : step("check", batch_at(ids, i)).as_object()) {
        if (server::text_in(found.value().as_object(), "known") == "true")
          known_.emplace(found.key());
        clients_[found.key()] = std::move(found.value());
      }
}

void move_run::remember(bool with_subscriptions) const {
  json::object state{{"listed_ms", listed_ms_}};
  state["known"] = json::array(known_.begin(), known_.end());
  if (with_subscriptions)
    state["clients"] = clients_;
  const auto path = file_ + move_runs::checked_suffix;
  if (std::ofstream out{path}; !(out << state << std::flush))
    move_runs::show(path + " cannot be written, so the next run starts anew");
}

void move_run::demand_linked_topics() const {
  for (const auto& branch : branches_)
    for (const auto& id : branch.second)
      if (const auto* filter =
            clients_.at(id).as_object().if_contains("unlinked"))
        throw ctl_failure{
          server::exit_failure,
          server::printable("move.topics does not cover the subscription "
                            + json::serialize(*filter) + " of the client " + id)
            + ", which would miss what is published on the other broker; "
              "extend move.topics, or add --ignore-unlinked"};
}

std::string move_run::save_subscriptions() const {
  auto path = server::text_in(with_, "save");
  if (path.empty())
    path = file_ + ".subscriptions.jsonl";
  std::string lines;
  for (const auto& branch : branches_)
    for (const auto& id : branch.second)
      for (auto row : clients_.at(id).at("subscriptions").as_array()) {
        row.as_object()["clientid"] = id;
        lines += json::serialize(row) + '\n';
      }
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> out(
    std::fopen(path.c_str(), "a"), std::fclose);
  if (!out || std::fputs(lines.c_str(), out.get()) < 0
      || std::fflush(out.get()) != 0
      || (::fsync(::fileno(out.get())) != 0 && errno != EINVAL))
    throw ctl_failure{server::exit_configuration,
                      path + " cannot be written: " + std::strerror(errno)
                        + "; name another file with --save"};
  return path;
}

std::string_view move_run::place_of(const std::string& id) const {
  const auto& entry = clients_.at(id).as_object();
  if (entry.at("here") == true)
    return "here";
  if (entry.at("there") == true)
    return "there";
  return known_.contains(id) ? "no_session" : "unknown";
}

void move_run::preview(const std::string& id, json::object& report) const {
  using namespace move_runs;
  const auto& entry = clients_.at(id).as_object();
  const auto error = text_in(entry, "error");
  if (!error.empty())
    add_error(report, {{"clientid", id}, {"error", error}});
  const auto* source = with_.at("action") == "take" ? "there" : "here";
  count(report,
        !error.empty()                 ? "failed"
        : entry.at(source) == true     ? "to_move"
        : place_of(id) == "no_session" ? "no_session"
                                       : "already",
        1);
}

json::object move_run::go_through_branches() {
  using namespace move_runs;
  const bool is_dry_run = text_in(with_, "dry_run") == "true";
  json::object report;
  for (const auto* name : {"already", "no_session", "unknown", "failed"})
    report[name] = 0;
  if (is_dry_run)
    report["to_move"] = 0;
  else
    report.insert({{"moved", 0}, {"messages", 0}, {"dead_letters", 0}});
  for (const auto* name : {"errors", "unknown_ids", "no_session_ids"})
    report[name].emplace_array();
  for (const auto& [name, listed] : branches_) {
    json::object branch{{"branch", name}, {"listed", listed.size()}};
    std::vector<std::string> ids;
    for (const auto& id : listed) {
      count(branch, place_of(id), 1);
      if (place_of(id) == "no_session")
        report.at("no_session_ids").as_array().emplace_back(id);
      if (place_of(id) == "unknown")
        report.at("unknown_ids").as_array().emplace_back(id);
      else if (is_dry_run)
        preview(id, report);
      else if (with_.at("action") != "count")
        ids.push_back(id);
    }
    count(report, "unknown", number_in(branch, "unknown"));
    step("begin", branch);
    for (std::size_t i = 0; i < ids.size(); i += batch_size) {
      auto batch = batch_at(ids, i);
      batch["branch"] = name;
      add_batch(report, step("hand over", batch).as_object());
      show(name + ": " + std::to_string(std::min(i + batch_size, ids.size()))
           + " of " + std::to_string(ids.size()) + " clients");
    }
  }
  return report;
}

json::value move_run::step(std::string_view name, json::object fields) const {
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

json::object move_run::batch_at(const std::vector<std::string>& ids,
                                std::size_t first) const {
  json::object batch;
  json::object entries;
  auto& devices = batch["devices"].emplace_array();
  for (auto i = first; i < std::min(first + move_runs::batch_size, ids.size());
       ++i) {
    devices.emplace_back(ids[i]);
    if (const auto* entry = clients_.if_contains(ids[i]))
      entries[ids[i]] = *entry;
  }
  batch["text"] = json::serialize(entries);
  return batch;
}

} // namespace troupe::admin
