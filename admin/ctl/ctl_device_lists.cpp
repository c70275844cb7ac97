#include "admin/ctl/ctl_device_lists.hpp"

#include "admin/ctl/ctl_files.hpp"
#include "base/secrets.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <thread>
#include <unistd.h>

namespace troupe::admin::ctl_device_lists {

namespace json = boost::json;
using server::number_in;
using server::text_in;

namespace {

/// In Base64, it has to fit into one request.
constexpr std::size_t file_bytes_max = std::size_t{45} << 20;

bool write_out(std::string_view text) {
  return std::fwrite(text.data(), 1, text.size(), stdout) == text.size();
}

void add_counts(server::table& to, std::string title, const json::value& row) {
  const auto& counts = row.at("counts").as_object();
  to.add({std::move(title), text_in(counts, "total"), text_in(counts, "online"),
          text_in(counts, "offline"), text_in(counts, "missing"),
          text_in(counts, "never")});
}

} // namespace

// ---- list and counts -------------------------------------------------------

std::string print_list(const json::value& answer) {
  const auto expiry_in = [](const json::value& device) {
    const auto* shown = device.as_object().if_contains("certificate");
    return shown != nullptr && shown->is_object()
             ? text_in(shown->get_object(), "expires_at")
             : std::string{};
  };
  const auto& all = answer.at("data").as_array();
  std::vector<std::string> titles{"name",   "kind",  "group",
                                  "status", "since", "enabled"};
  if (std::any_of(all.begin(), all.end(),
                  [&](const auto& one) { return !expiry_in(one).empty(); }))
    titles.emplace_back("certificate expires");
  server::table rows(titles);
  for (const auto& one : all) {
    const auto& device = one.as_object();
    const auto status = text_in(device, "status");
    std::vector<std::string> cells{
      text_in(device, "name"),
      text_in(device, "kind"),
      text_in(device, "group"),
      text_in(device, "missing") == "true" ? "missing" : status,
      text_in(device, status == "online" ? "connected_at" : "disconnected_at"),
      text_in(device, "enabled"),
      expiry_in(one)};
    cells.resize(titles.size());
    rows.add(std::move(cells));
  }
  const auto cursor = text_in(answer.at("meta").as_object(), "cursor");
  return cursor.empty() ? rows.text()
                        : rows.text() + "More devices may follow: add --cursor "
                            + cursor + '\n';
}

int list_page(const ctl_exchange& ask, const json::object& with, bool as_json) {
  auto asked = with;
  json::array rows;
  for (std::uint64_t limit = 0;;) {
    auto got = ask(asked);
    if (const auto* why = std::get_if<ctl_failure>(&got))
      return tell_failure(*why);
    auto& page = std::get<json::value>(got).as_object();
    auto& meta = page.at("meta").as_object();
    limit = std::max(limit, number_in(meta, "limit"));
    for (auto& row : page.at("data").as_array())
      rows.push_back(std::move(row));
    if (rows.size() >= limit || !meta.contains("cursor")) {
      meta["limit"] = limit;
      page.at("data") = std::move(rows);
      write_out(answer_text(std::get<json::value>(got), as_json, &print_list));
      return server::exit_success;
    }
    asked["cursor"] = text_in(meta, "cursor");
    asked["limit"] = std::to_string(limit - rows.size());
  }
}

base::result<ops::count_devices> read_count(const json::object& with) {
  auto request = read_fields<ops::count_devices>(with);
  if (request && !with.contains("depth"))
    request->depth = 1;
  return request;
}

std::string print_counts(const json::value& answer) {
  server::table rows(
    {"devices", "total", "online", "offline", "missing", "never"});
  add_counts(rows, "all", answer);
  for (const auto& one : answer.at("kinds").as_array())
    add_counts(rows, "kind " + text_in(one.as_object(), "name"), one);
  for (const auto& one : answer.at("groups").as_array())
    add_counts(rows, "group " + text_in(one.as_object(), "path"), one);
  return rows.text();
}

// ---- import ----------------------------------------------------------------

base::result<operation> translate_import(const json::object& with) {
  return with.contains("id") ? runs<ops::list_device_imports>.translate(with)
                             : runs<ops::import_devices>.translate(with);
}

std::optional<ctl_failure> prepare_import(json::object& with) {
  std::string bytes;
  auto failure = read_bytes_into(bytes, text_in(with, "file"), file_bytes_max);
  if (!failure)
    with["text"] = base::to_base64(bytes, base::base64::padded);
  else if (bytes.size() > file_bytes_max)
    failure->text += "; split it, or send it to POST /api/v5/devices/import";
  return failure;
}

std::string print_import(const json::value& answer) {
  const auto& report = answer.as_object();
  std::string text;
  std::size_t named = 0;
  if (const auto* errors = report.if_contains("errors"))
    for (const auto& one : errors->as_array()) {
      const auto& error = one.as_object();
      const auto name = text_in(error, "name");
      text += server::printable("line " + text_in(error, "line") + ": "
                                + (name.empty() ? "" : name + ": ")
                                + text_in(error, "message"))
              + '\n';
      ++named;
    }
  if (const auto failed = number_in(report, "failed"); failed > named)
    text += std::to_string(failed - named) + " more lines have errors.\n";
  for (const auto& warning : report.at("warnings").as_array())
    text += "Warning: " + server::printable(warning.as_string()) + '\n';
  text +=
    text_in(report, "rows") + " rows in " + text_in(report, "encoding") + ": "
    + text_in(report, "created") + " created, " + text_in(report, "updated")
    + " updated, " + text_in(report, "unchanged") + " unchanged, "
    + text_in(report, "failed")
    + " skipped. New groups: " + text_in(report, "groups_created") + ".\n";
  const bool is_dry_run = text_in(report, "dry_run") == "true";
  if (number_in(report, "updated") != 0 && report.contains("disconnected"))
    text += std::string{"Devices that "} + (is_dry_run ? "would be" : "were")
            + " disconnected: " + text_in(report, "disconnected") + ".\n";
  if (is_dry_run)
    text += "This was a dry run, so nothing has changed.\n";
  return text;
}

int import_to_end(const ctl_exchange& ask, const json::object& with,
                  bool as_json) {
  using std::chrono::milliseconds;
  const auto started = ask(with);
  if (const auto* why = std::get_if<ctl_failure>(&started))
    return tell_failure(*why);
  json::object asked;
  asked["file"] = text_in(with, "file");
  asked["id"] = text_in(std::get<json::value>(started).as_object(), "id");
  const bool shows_progress = ::isatty(STDERR_FILENO) != 0;
  json::object report;
  for (milliseconds interval{20};;
       interval = std::min(2 * interval, milliseconds{1'000})) {
    std::this_thread::sleep_for(interval);
    const auto got = ask(asked);
    if (const auto* why = std::get_if<ctl_failure>(&got))
      return tell_failure(*why);
    const auto* rows = std::get<json::value>(got).if_array();
    if (rows == nullptr || rows->empty())
      return tell_failure({server::exit_unavailable,
                           "the broker has restarted; repeat the import"});
    report = rows->front().as_object();
    if (text_in(report, "state") != "running")
      break;
    if (shows_progress)
      std::fputs((text_in(report, "percent") + " %\r").c_str(), stderr);
  }
  write_out(answer_text(json::value(report), as_json, &print_import));
  if (const auto state = text_in(report, "state"); state != "done")
    return tell_failure(
      {server::exit_failure,
       "the import is incomplete, and can be repeated: "
         + (state == "failed" ? text_in(report, "error") : "it was canceled")});
  return number_in(report, "failed") == 0 ? server::exit_success
                                          : server::exit_failure;
}

// ---- export ----------------------------------------------------------------

int export_to_end(const ctl_exchange& ask, const json::object& with,
                  bool as_json) {
  if (as_json)
    return tell_failure(
      {server::exit_usage, "an export is CSV; for JSON, use device list"});
  for (auto asked = with;;) {
    const auto got = ask(asked);
    if (const auto* why = std::get_if<ctl_failure>(&got))
      return tell_failure(*why);
    const auto& step = std::get<json::value>(got).as_object();
    if (!write_out(text_in(step, "csv")) || std::fflush(stdout) != 0)
      return tell_failure(
        {server::exit_failure, "the standard output cannot be written"});
    if (!step.contains("cursor"))
      return server::exit_success;
    asked["cursor"] = text_in(step, "cursor");
  }
}

} // namespace troupe::admin::ctl_device_lists
