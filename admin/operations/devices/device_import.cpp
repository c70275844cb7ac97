#include "admin/operations/devices/device_import.hpp"

#include "base/secrets.hpp"
#include "base/wall_time.hpp"

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>

#include <array>
#include <string_view>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;

device_import::device_import(std::string node_name,
                             device_import_options options)
  : id_(base::to_hex(base::random_bytes(8))),
    node_name_(std::move(node_name)),
    options_(std::move(options)),
    started_at_ms_(base::wall_ms()) {}

void device_import::finish(device_import_state state, std::string error) {
  const std::lock_guard lock(mutex_);
  report_.state = state;
  report_.error = std::move(error);
  report_.finished_at_ms = base::wall_ms();
  finished_.notify_all();
}

bool device_import::is_running() const {
  const std::lock_guard lock(mutex_);
  return report_.state == device_import_state::running;
}

void device_import::wait_until_finished() const {
  std::unique_lock lock(mutex_);
  finished_.wait(
    lock, [this] { return report_.state != device_import_state::running; });
}

json::object device_import::view(bool with_errors) const {
  constexpr std::array<std::string_view, 4> state_names{"running", "done",
                                                        "failed", "canceled"};
  const std::lock_guard lock(mutex_);
  const auto settled =
    report_.created + report_.updated + report_.unchanged + report_.failed;
  json::object row;
  row["id"] = id_;
  row["node"] = node_name_;
  row["namespace"] = options_.tenant;
  row["state"] = state_names[static_cast<std::size_t>(report_.state)];
  row["dry_run"] = options_.dry_run;
  row["encoding"] = report_.encoding;
  row["percent"] = report_.rows == 0 ? 0 : settled * 100 / report_.rows;
  row["rows"] = report_.rows;
  row["created"] = report_.created;
  row["updated"] = report_.updated;
  row["disconnected"] = report_.disconnected;
  row["unchanged"] = report_.unchanged;
  row["failed"] = report_.failed;
  row["groups_created"] = report_.groups_created;
  row["warnings"] = boost::json::value_from(report_.warnings);
  row["error"] = nullptr;
  if (!report_.error.empty())
    row["error"] = report_.error;
  row["started_at"] = base::print_time(started_at_ms_);
  row["finished_at"] = nullptr;
  if (report_.state != device_import_state::running)
    row["finished_at"] = base::print_time(report_.finished_at_ms);
  if (!with_errors)
    return row;
  auto& errors = row["errors"].emplace_array();
  for (const auto& one : report_.errors) {
    json::object error;
    error["line"] = one.line;
    error["name"] = one.name;
    error["message"] = one.message;
    errors.emplace_back(std::move(error));
  }
  return row;
}

} // namespace troupe::admin
