#pragma once
// The table of all commands of `troupe ctl`.

#include "admin/operations/operation.hpp"
#include "server/process/exit_codes.hpp"

#include <boost/json.hpp>

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

namespace troupe::admin {

/// Why there is no answer.
struct ctl_failure {
  server::exit_code code = server::exit_failure; ///< of `troupe ctl`
  std::string text;
};

using ctl_answer = std::variant<boost::json::value, ctl_failure>;

struct ctl_argument {
  enum class kind : std::uint8_t {
    text,
    flag,
    content, ///< a text that is not for the log
    filter,  ///< of a list's rows; all match an empty one
    list,    ///< an option that may be repeated; its values are lines
  };
  std::string_view name; ///< `--client` is an option, `ID` a place, `[LEVEL]`
                         ///< one that may be missing; upper case names the
                         ///< places in usage texts
  std::string_view key;  ///< in the request
  std::string_view help;
  kind as = kind::text; ///< a flag is "true" or missing
};

/// Translates the arguments of a command into its operation, in the broker.
/// `with` has strings only. Required arguments are there, others may be
/// missing.
struct ctl_handler {
  const operation_traits* traits;
  base::result<operation> (*translate)(const boost::json::object& with);
};

/// The error for an argument that does not fit the type of its field.
base::error invalid_argument(const boost::json::object& with,
                             std::string_view key);

/// Fills the fields of `Op` that are named like the keys of the arguments.
template <class Op>
base::result<Op> read_fields(const boost::json::object& with) {
  Op request;
  const auto decoded = field_codec::decode_fields(with, request);
  if (!decoded.invalid.empty())
    return invalid_argument(with, decoded.invalid);
  return request;
}

/// Makes the operation of `read_fields`, without compiling a `result<Op>`.
template <class Op>
base::result<operation> translate_fields(const boost::json::object& with) {
  Op request;
  const auto decoded = field_codec::decode_fields(with, request);
  if (!decoded.invalid.empty())
    return invalid_argument(with, decoded.invalid);
  return operation{std::move(request)};
}

template <auto Read>
base::result<operation> translate_with(const boost::json::object& with) {
  auto request = Read(with);
  if (!request)
    return request.error();
  return operation{std::move(*request)};
}

/// The handler of a command whose arguments `Read` turns into an operation.
template <auto Read>
inline constexpr ctl_handler reads{
  &std::remove_cvref_t<decltype(*Read(boost::json::object{}))>::traits,
  &translate_with<Read>};
/// The handler of a command whose arguments are the fields of `Op`.
template <class Op>
inline constexpr ctl_handler runs{&Op::traits, &translate_fields<Op>};

/// Sends the command with these arguments, in `troupe ctl`.
using ctl_exchange = std::function<ctl_answer(const boost::json::object& with)>;

/// One command. `answer` runs in the broker, the others in `troupe ctl`.
struct ctl_command {
  std::string_view name; ///< words, as typed: "clients show"
  std::string_view help;
  std::span<const ctl_argument> arguments;
  ctl_handler answer;
  /// The answer as text for people.
  std::string (*print)(const boost::json::value& answer) = nullptr;
  /// Adds data from here, such as a file, to the arguments; may be null.
  std::optional<ctl_failure> (*prepare)(boost::json::object& with) = nullptr;
  /// In place of one question and one answer; null mostly.
  /// @returns the exit code; a failure is told already
  int (*converse)(const ctl_exchange& ask, const boost::json::object& with,
                  bool as_json) = nullptr;
  /// The exit code for `error_kind::invalid` from the operation.
  server::exit_code exit_if_invalid = server::exit_usage;

  const operation_traits& info() const { return *answer.traits; }
};

/// For commands whose `invalid` errors are errors in a file.
constexpr ctl_command checks_file(ctl_command command) {
  command.exit_if_invalid = server::exit_configuration;
  return command;
}

/// Every command, in the order of the help. A new one is a row here.
std::span<const ctl_command> ctl_commands();

/// Words that have commands below them, with their help.
struct ctl_group {
  std::string_view name;
  std::string_view help;
};
std::span<const ctl_group> ctl_groups();

/// A request, `{"command":"clients show","with":{"id":"x"}}`.
struct ctl_request {
  const ctl_command* command = nullptr;
  boost::json::object with;
  std::string node{};     ///< the one that is asked; empty: not said
  bool all_nodes = false; ///< all are
};
std::variant<ctl_request, ctl_failure> read_ctl(std::string_view request);

/// Checks the arguments of a request, and returns its operation.
base::result<operation> operation_of(const ctl_request& asked);

ctl_failure to_failure(const base::error& error,
                       server::exit_code exit_if_invalid = server::exit_usage);

/// `{"answer":…}` or `{"error":{"code":1,"text":"…"}}`, the code being that of
/// the process `troupe ctl`.
std::string ctl_reply(ctl_answer&& answer);

/// One line of JSON, or what `print` makes of the answer.
std::string answer_text(const boost::json::value& answer, bool as_json,
                        std::string (*print)(const boost::json::value&));

/// Prints why there is no answer. @returns the exit code
int tell_failure(const ctl_failure& why);

} // namespace troupe::admin
