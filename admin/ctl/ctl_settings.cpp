#include "admin/ctl/ctl_settings.hpp"

#include "admin/ctl/ctl_files.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// A line for each setting, the old value and the new one.
std::string print_changes(const json::array& rows) {
  server::table all({"setting", "before", "after", "takes effect"});
  const auto value = [](const json::object& x, std::string_view key) {
    return x.at(key).is_null() ? std::string{"(none)"}
                               : server::text_in(x, key);
  };
  for (const auto& one : rows) {
    const auto& x = one.as_object();
    all.add({server::text_in(x, "key"), value(x, "before"), value(x, "after"),
             server::text_in(x, "takes_effect")});
  }
  return all.text();
}

std::string print_warnings(const json::object& x) {
  std::string text;
  if (const auto* all = x.if_contains("warnings"))
    for (const auto& one : all->as_array())
      text += "warning: " + server::printable(one.as_string()) + '\n';
  return text;
}

} // namespace

// ---- reload ----------------------------------------------------------------

std::string print_reload(const json::value& answer) {
  const auto& x = answer.as_object();
  const auto& changed = x.at("changed").as_array();
  const auto& pending = x.at("waiting").as_array();
  auto text = print_warnings(x);
  for (const auto& one : x.at("losses").as_array())
    text += server::printable(one.as_string()) + '\n';
  if (!changed.empty())
    text += "in force now:\n" + print_changes(changed) + '\n';
  if (!pending.empty())
    text += "waiting for a restart:\n" + print_changes(pending) + '\n';
  return text + (changed.empty() ? "no setting has changed; " : "")
         + "users, ACL rules and certificates were reloaded\n";
}

// ---- config diff -----------------------------------------------------------

std::optional<ctl_failure> prepare_diff(json::object& with) {
  return read_file_into(with, std::size_t{16} << 20, base::named_with::iconv);
}

std::string print_diff(const json::value& answer) {
  const auto& x = answer.as_object();
  const auto& changed = x.at("changed").as_array();
  return print_warnings(x)
         + (changed.empty() ? "nothing differs\n" : print_changes(changed));
}

// ---- config set, reset and changes ------------------------------------------

std::string print_setting_changes(const json::value& answer) {
  const auto& rows = answer.at("changed").as_array();
  server::table all({"setting", "before", "after"});
  for (const auto& x : rows)
    all.add({server::text_in(x.as_object(), "key"),
             json::serialize(x.at("before")), json::serialize(x.at("after"))});
  auto text = rows.empty() ? "no value has changed on this node\n" : all.text();
  for (const auto& node : answer.at("missing").as_array())
    text += "node " + server::printable(node.as_string())
            + " has not answered; it applies the change when it is back\n";
  return text + print_warnings(answer.as_object());
}

std::string print_changed_settings(const json::value& answer) {
  server::table all({"setting", "in force", "after a reset"});
  for (const auto& x : answer.as_array())
    all.add({server::text_in(x.as_object(), "key"),
             json::serialize(x.at("value")),
             json::serialize(x.at("configured"))});
  return answer.as_array().empty() ? "no setting is changed\n" : all.text();
}

// ---- log -------------------------------------------------------------------

std::string print_log_reopened(const json::value& answer) {
  const auto file = server::text_in(answer.as_object(), "file");
  return file.empty()
           ? "the log goes to standard error, so there is no file to reopen\n"
           : "the log continues in " + server::printable(file) + '\n';
}

std::string print_log_level(const json::value& answer) {
  const auto& x = answer.as_object();
  const auto level = server::text_in(x, "level");
  const auto configured = server::text_in(x, "configured");
  return level
         + (level == configured
              ? "\n"
              : " until the next reload; log.level is " + configured + '\n');
}

} // namespace troupe::admin
