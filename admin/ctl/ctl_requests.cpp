// Translates requests of `troupe ctl` into operations, and errors into exit
// codes.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/ctl/ctl_previews.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_replies.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>
#include <cstdio>

namespace troupe::admin {

namespace json = boost::json;

namespace {

bool is_required(const ctl_argument& x) {
  return !x.name.starts_with("--") && !x.name.starts_with("[");
}

/// Checks the options that mean the same in every command.
base::result<void> check_common_options(const json::object& with) {
  if (const auto* text = with.if_contains("limit")) {
    std::size_t limit = 0;
    if (!field_codec::decode(*text, limit) || limit == 0
        || limit > list_rows_max)
      return ops::invalid(
        "--limit " + server::printable(server::text_in(with, "limit"))
        + ": has to be a number from 1 to " + std::to_string(list_rows_max));
  }
  if (const auto qos = server::text_in(with, "qos");
      !qos.empty() && qos != "0" && qos != "1" && qos != "2")
    return ops::invalid("--qos " + server::printable(qos)
                        + ": has to be 0, 1 or 2");
  return {};
}

/// The command as it was typed, for the log. Empty if it changes nothing.
std::string log_line_of(const ctl_request& asked, const operation& what) {
  const auto& command = *asked.command;
  if (!what.info().changes)
    return {};
  std::string words;
  for (const auto& x : command.arguments) {
    if (!asked.with.contains(x.key) || x.as == ctl_argument::kind::content)
      continue;
    if (x.name == "--dry-run" && asked.with.at(x.key) == "true")
      return {};
    if (x.name.starts_with("--"))
      words += ' ' + std::string{x.name};
    if (x.as != ctl_argument::kind::flag)
      words += ' ' + ops::log_word(server::text_in(asked.with, x.key));
  }
  // Without its optional argument, a command such as `log level` only reads.
  if (words.empty() && command.arguments.size() == 1
      && command.arguments.front().name.starts_with('['))
    return {};
  return std::string{command.name} + words;
}

} // namespace

std::variant<ctl_request, ctl_failure> read_ctl(std::string_view request) {
  boost::system::error_code error;
  const auto parsed = json::parse(request, error);
  if (error || !parsed.is_object())
    return ctl_failure{server::exit_usage, "the request is not a JSON object"};
  const auto& asked = parsed.get_object();
  auto name = server::text_in(asked, "command");
  const bool is_dry_run = name.ends_with(dry_run_suffix);
  name.resize(name.size() - (is_dry_run ? dry_run_suffix.size() : 0));
  const auto commands = ctl_commands();
  const auto found =
    std::find_if(commands.begin(), commands.end(),
                 [&](const ctl_command& x) { return x.name == name; });
  if (found == commands.end())
    return ctl_failure{
      server::exit_usage,
      "the broker does not know the command " + ops::in_quotes(name)
        + "; check that troupe ctl and the broker have the same version"};
  json::object with;
  if (const auto* x = asked.if_contains("with"); x != nullptr && x->is_object())
    with = x->get_object();
  for (const auto& x : found->arguments)
    if (is_required(x) && server::text_in(with, x.key).empty())
      return ctl_failure{server::exit_usage,
                         std::string{x.name} + " is missing"};
  ctl_request read{&*found, std::move(with), server::text_in(asked, "node"),
                   !server::text_in(asked, "all_nodes").empty()};
  if (is_dry_run)
    return dry_run_of(read);
  return read;
}

base::error invalid_argument(const json::object& with, std::string_view key) {
  return ops::invalid(ops::in_quotes(server::text_in(with, key))
                      + " is not a valid value for the argument "
                      + std::string{key} + "; see --help");
}

base::result<operation> operation_of(const ctl_request& asked) {
  if (asked.all_nodes && asked.node.empty()
      && asked.command->info().scope == operation_scope::node)
    return ops::invalid(
      std::string{asked.command->name}
      + " works on one node at a time: name the node with --node");
  if (const auto valid = check_common_options(asked.with); !valid)
    return valid.error();
  auto what = asked.command->answer.translate(asked.with);
  if (what)
    what->set_log_line(log_line_of(asked, *what));
  return what;
}

ctl_failure to_failure(const base::error& error,
                       server::exit_code exit_if_invalid) {
  switch (error.kind) {
  case base::error_kind::invalid:
    return {exit_if_invalid, error.message};
  case base::error_kind::exists:
    return {server::exit_usage, error.message};
  case base::error_kind::unavailable:
    return {server::exit_unavailable, error.message};
  case base::error_kind::internal:
    return {server::exit_storage, error.message};
  case base::error_kind::not_found:
  case base::error_kind::conflict:
  case base::error_kind::forbidden:
  case base::error_kind::exhausted:
    break;
  }
  return {server::exit_failure, error.message};
}

std::string ctl_reply(ctl_answer&& answer) {
  json::object made;
  if (const auto* why = std::get_if<ctl_failure>(&answer))
    made["error"] = {{"code", static_cast<int>(why->code)},
                     {"text", why->text}};
  else
    made["answer"] = std::move(std::get<json::value>(answer));
  return json::serialize(made);
}

std::string answer_text(const json::value& answer, bool as_json,
                        std::string (*print)(const json::value&)) {
  return as_json ? server::printable_json(json::serialize(answer)) + '\n'
                 : print(answer);
}

int tell_failure(const ctl_failure& why) {
  // Problems stand on lines of their own.
  std::string text = "troupe: ";
  for (std::string_view rest = why.text; !rest.empty();) {
    const auto end = std::min(rest.find('\n'), rest.size());
    text += server::printable(rest.substr(0, end)) + '\n';
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  std::fputs(text.c_str(), stderr);
  return why.code;
}

} // namespace troupe::admin
