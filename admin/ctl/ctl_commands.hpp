#pragma once
// The table of all commands of `troupe ctl`.

#include "server/process/exit_codes.hpp"

#include <boost/json.hpp>

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

namespace troupe::actors {
class node;
} // namespace troupe::actors

namespace troupe::server {
class broker;
} // namespace troupe::server

namespace troupe::admin {

class admin_service;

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
  };
  std::string_view name; ///< `--client` is an option, `ID` a place, `[LEVEL]`
                         ///< one that may be missing; upper case names the
                         ///< places in usage texts
  std::string_view key;  ///< in the request
  std::string_view help;
  kind as = kind::text; ///< a flag is "true" or missing
};

/// Answers a command in the broker. `with` has strings only: arguments, and
/// `by`, the user who asks. Places are there, others may be missing.
///
/// A question waits for reactors, shards or the disk, on a thread of its own;
/// an action does not wait for long and is on the control thread.
using ctl_question = ctl_answer (*)(actors::node& of,
                                    const boost::json::object& with);
using ctl_action = ctl_answer (*)(server::broker& of,
                                  const boost::json::object& with);
/// An action that also needs the HTTP service or the keys of the API.
using ctl_admin_action = ctl_answer (*)(admin_service& service,
                                        const boost::json::object& with);
using ctl_handler = std::variant<ctl_question, ctl_action, ctl_admin_action>;

/// Sends the command with these arguments, in `troupe ctl`.
using ctl_exchange = std::function<ctl_answer(const boost::json::object& with)>;

/// What a command is in a cluster. Any of them can be asked of one node.
enum class ctl_spread : std::uint8_t {
  one,     ///< about one node
  same,    ///< each node has the whole answer
  lists,   ///< of `list_answer`: rows of all nodes are one list
  rows,    ///< an array for each node
  objects, ///< an object for each
  finds,   ///< one node has what it is about, or none: others are asked with
           ///< `live`, for what is connected there, and then this one
};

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
  /// The answer may take any time.
  bool takes_long = false;
  bool changes = false; ///< the broker, so that the log names the user
  ctl_spread spread = ctl_spread::one;
  bool everywhere = false; ///< asks all nodes though nobody has said so
};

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
/// @param by  the user who asks
std::variant<ctl_request, ctl_failure> read_ctl(std::string_view request,
                                                const std::string& by);

/// For the log: the user, the command and its result; empty for a question.
std::string account_of(const ctl_request& asked, const ctl_answer& answer);

/// `{"answer":…}` or `{"error":{"code":1,"text":"…"}}`, the code being that of
/// the process `troupe ctl`.
std::string ctl_reply(ctl_answer&& answer);

/// Prints why there is no answer. @returns the exit code
int tell_failure(const ctl_failure& why);

} // namespace troupe::admin
