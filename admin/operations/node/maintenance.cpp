#include "admin/operations/node/maintenance.hpp"

#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "server/broker.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

json::array change_rows(const std::vector<config::changed>& all) {
  json::array rows;
  for (const auto& x : all)
    rows.push_back(json::object{{"key", x.key},
                                {"before", field_codec::encode(x.before)},
                                {"after", field_codec::encode(x.after)},
                                {"takes_effect", x.when == config::reload::hot
                                                   ? "at reload"
                                                   : "at restart"}});
  return rows;
}

json::array texts_of(const std::vector<config::problem>& all) {
  json::array texts;
  for (const auto& x : all)
    texts.emplace_back(config::to_string(x));
  return texts;
}

std::string level_name(config::log_level x) {
  constexpr auto names = config::choices<config::log_level>;
  return std::string{names[static_cast<std::size_t>(x)]};
}

base::error refusal_of(const server::reload_report& report,
                       const char* consequence) {
  std::string text;
  for (const auto& problem : report.problems)
    text += problem + '\n';
  return invalid(text + consequence);
}

} // namespace

json::object diff_answer(const std::vector<config::changed>& all) {
  return {{"changed", change_rows(all)}};
}

operation_result reload_settings::run(const control_context& context) const {
  const auto report = context.broker.reload();
  if (!report.problems.empty())
    return refusal_of(report, "nothing was changed");
  return json::value{
    {"changed", change_rows(report.changes)},
    {"waiting", change_rows(report.waiting)},
    {"warnings", texts_of(report.warnings)},
    {"losses", json::array(report.losses.begin(), report.losses.end())}};
}

operation_result diff_settings::run(const control_context& context) const {
  const auto report = context.broker.compare(file, text);
  if (!report.problems.empty())
    return refusal_of(report, "it cannot be compared");
  auto all = report.changes;
  all.insert(all.end(), report.waiting.begin(), report.waiting.end());
  auto reply = diff_answer(all);
  reply["warnings"] = texts_of(report.warnings);
  return json::value(std::move(reply));
}

operation_result set_log_level::run(const control_context& context) const {
  auto& log = context.broker.log();
  constexpr auto names = config::choices<config::log_level>;
  if (!level.empty()) {
    const auto found = std::find(names.begin(), names.end(), level);
    if (found == names.end())
      return invalid(fmt::format("{} is no level: it is one of {}",
                                 in_quotes(level), fmt::join(names, ", ")));
    log.set_level(static_cast<config::log_level>(found - names.begin()));
  }
  return json::value{
    {"level", level_name(log.level())},
    {"configured", level_name(context.broker.settings().log.level)}};
}

operation_result reopen_log::run(const control_context& context) const {
  const auto& file = context.broker.settings().log.file;
  if (!context.broker.log().reopen())
    return conflict(file
                    + " cannot be opened again: see the log, which goes "
                      "on in the file as it was");
  return json::value(json::object{{"file", file}});
}

operation_list maintenance_operations() {
  return entries_of<reload_settings, diff_settings, set_log_level, reopen_log>;
}

} // namespace troupe::admin::ops
