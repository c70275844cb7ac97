#include "cli/ctl_client.hpp"

#include "admin/ctl/ctl_commands.hpp"
#include "admin/ctl/ctl_lists.hpp"
#include "admin/ctl/ctl_nodes.hpp"
#include "admin/ctl/ctl_previews.hpp"
#include "admin/ctl/ctl_server.hpp"
#include "admin/operations/previews.hpp"
#include "config/text.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>
#include <utility>

namespace troupe::cli {

namespace json = boost::json;

namespace {

constexpr timeval patience{30, 0}; ///< for each part of the answer

/// Why there is no answer, as `tell_failure` tells it.
admin::ctl_failure unavailable(std::string text) {
  return {server::exit_unavailable, std::move(text)};
}

std::string why_not(const std::filesystem::path& at, int error) {
  const auto path = at.string();
  if (error == EACCES || error == EPERM)
    return "the broker's socket " + path
           + " denies you access: run the command as root or as the user that "
             "runs the broker, or join that user's group if ctl.group_access "
             "is set";
  return "no broker answers at " + path + " (" + std::strerror(error)
         + "): start one with troupe serve, or name its location with "
           "--data-dir or --socket";
}

/// A connected socket, closed at the end.
class connection {
public:
  ~connection() {
    if (fd_ >= 0)
      ::close(fd_);
  }
  connection() = default;
  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;

  /// @param takes_long  answers may take any time.
  /// @returns 0 or an error number.
  int open(const std::filesystem::path& at, bool takes_long) {
    if (fd_ >= 0)
      ::close(std::exchange(fd_, -1));
    asked_ = false;
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    const auto path = at.string();
    if (path.size() >= sizeof address.sun_path)
      return ENAMETOOLONG;
    std::memcpy(address.sun_path, path.data(), path.size());
    fd_ = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd_ < 0)
      return errno;
    if (!takes_long)
      ::setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    ::setsockopt(fd_, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    if (::connect(fd_, reinterpret_cast<const sockaddr*>(&address),
                  sizeof address)
        != 0)
      return errno;
    return 0;
  }

  /// Whether it had an answer already: the broker ends a connection that asks
  /// nothing for a while, as when somebody reads a trace page by page.
  bool asked() const noexcept { return asked_; }

  bool send(std::string_view text) const {
    while (!text.empty()) {
      const auto sent = ::send(fd_, text.data(), text.size(), MSG_NOSIGNAL);
      if (sent <= 0)
        return false;
      text.remove_prefix(static_cast<std::size_t>(sent));
    }
    return true;
  }

  /// Reads to the end of the line. @returns whether it came.
  bool receive(std::string& line) {
    char part[65'536];
    for (;;) {
      const auto size = ::recv(fd_, part, sizeof part, 0);
      if (size < 0 && errno == EINTR)
        continue;
      if (size <= 0)
        return false;
      line.append(part, static_cast<std::size_t>(size));
      if (line.back() == '\n')
        return asked_ = true;
    }
  }

private:
  int fd_ = -1;
  bool asked_ = false;
};

/// One question and its answer.
/// @param whom  which nodes, as the request says it.
/// @param reopens  connects again; whether that was possible.
template <class F>
admin::ctl_answer exchange(connection& broker, const std::filesystem::path& at,
                           std::string_view command, const json::object& with,
                           const json::object& whom, F&& reopens) {
  auto request = whom;
  request["command"] = std::string{command};
  request["with"] = with;
  if (const auto* node = with.if_contains("ask_node")) // set by `converse`
    request["node"] = *node;
  auto text = json::serialize(request) + '\n';
  if (text.size() > admin::ctl_server::max_request)
    return admin::ctl_failure{
      server::exit_usage, "the request is too large to be sent to the broker"};
  std::string line;
  const bool may_be_over = broker.asked();
  bool answered = broker.send(text) && broker.receive(line);
  // Questions that follow others on a connection change nothing.
  if (!answered && line.empty() && may_be_over && reopens())
    answered = broker.send(text) && broker.receive(line);
  if (!answered)
    return unavailable("the broker at " + at.string() + " does not answer");
  line.pop_back();
  boost::system::error_code error;
  const auto parsed = json::parse(line, error);
  if (error || !parsed.is_object())
    return unavailable("the program that listens at " + at.string()
                       + " is not a Troupe broker, or its reply is malformed");
  const auto& got = parsed.get_object();
  try {
    if (const auto* why = got.if_contains("error")) {
      const auto& said = why->at("text").as_string();
      return admin::ctl_failure{
        static_cast<server::exit_code>(why->at("code").as_int64()),
        {said.data(), said.size()}};
    }
    return got.at("answer");
  } catch (const std::exception&) {
    return unavailable("the broker's reply cannot be read; check that troupe "
                       "ctl and the broker have the same version");
  }
}

/// The key of `--dry-run` among the arguments. It is never sent.
constexpr auto preview_key = "preview";

int print_dry_run(const admin::ctl_answer& answer, bool as_json) {
  if (const auto* why = std::get_if<admin::ctl_failure>(&answer))
    return tell_failure(*why);
  const auto& got = std::get<json::value>(answer);
  const auto text = as_json
                      ? server::printable_json(json::serialize(got)) + '\n'
                      : admin::print_impact(got)
                          + "This was a dry run, so nothing has changed.\n";
  std::fputs(text.c_str(), stdout);
  return got.at("missing").as_array().empty() ? server::exit_success
                                              : server::exit_unavailable;
}

} // namespace

void ctl_client::add_to(CLI::App& ctl) {
  ctl.add_flag("--json", json_, "Print the answer as JSON, for programs");
  ctl.add_flag("--all-nodes", all_nodes_,
               "Ask all nodes of the cluster; those that do not answer are "
               "named, and the exit code is 4");
  ctl
    .add_option("--node", node_,
                "Ask the node with this name instead of the local one")
    ->type_name("NAME");
  ctl.require_subcommand(1);
  ctl.fallthrough();
  std::map<std::string_view, CLI::App*> groups;
  for (const auto& x : admin::ctl_groups()) {
    auto* made = ctl.add_subcommand(std::string{x.name}, std::string{x.help});
    made->require_subcommand(1);
    made->fallthrough();
    groups[x.name] = made;
  }
  for (const auto& x : admin::ctl_commands()) {
    const auto space = x.name.find(' ');
    add(space == std::string_view::npos ? ctl
                                        : *groups.at(x.name.substr(0, space)),
        x);
  }
  auto* recover = groups.at("cluster")->add_subcommand(
    "recover",
    "Recover from one stopped node after the quorum is lost permanently. It "
    "says what may be lost before it changes anything");
  recover->callback([this] { recovers_ = true; });
  recover->add_flag("--accept-loss", recovery_.accepts_loss, "Do it");
  recover
    ->add_option("--from", recovery_.donors,
                 "Also take shards from the data directory of another stopped "
                 "node; may be repeated")
    ->type_name("DIR");
  recover->add_flag("--accept-missing-shards", recovery_.accepts_missing_shards,
                    "Let shards that no directory has begin empty, without "
                    "their sessions and messages");
  recover
    ->add_option_function<std::string>(
      "--will-hold",
      [this](const std::string& text) {
        recovery_.will_hold = config::read_duration(text).value();
      },
      "Publish the Wills of connected clients only if these have not returned "
      "after this time, such as 10m; by default at once")
    ->type_name("DURATION")
    ->check([](const std::string& text) {
      const auto hold = config::read_duration(text);
      return hold && *hold <= std::chrono::hours{12}
               ? std::string{}
               : "has to be a duration from 0s to 12h, such as 10m";
    });
}

void ctl_client::add(CLI::App& to, const admin::ctl_command& command) {
  const auto word = command.name.substr(command.name.rfind(' ') + 1);
  auto* made = to.add_subcommand(std::string{word}, std::string{command.help});
  made->fallthrough();
  made->callback([this, &command] { chosen_ = &command; });
  if (admin::ops::has_preview(command.name))
    made->add_flag_callback(
      "--dry-run",
      [&value = arguments_[std::string{command.name}][preview_key]] {
        value = "true";
      },
      "Show how much the command would affect, and change nothing");
  for (const auto& x : command.arguments) {
    auto& value = arguments_[std::string{command.name}][std::string{x.key}];
    const std::string help{x.help};
    if (x.as == admin::ctl_argument::kind::flag) {
      made->add_flag_callback(
        std::string{x.name}, [&value] { value = "true"; }, help);
      continue;
    }
    if (x.as == admin::ctl_argument::kind::list) {
      made->add_option(std::string{x.name}, value, help)
        ->type_name("TEXT")
        ->join();
      continue;
    }
    std::string name{x.name};
    const bool may_be_missing = name.starts_with('[');
    if (may_be_missing)
      name = name.substr(1, name.size() - 2);
    auto* option = made->add_option(name, value, help);
    option->type_name("TEXT");
    if (x.as == admin::ctl_argument::kind::filter)
      filters_.insert(option);
    if (!name.starts_with("--") && !may_be_missing)
      option->required();
  }
}

int ctl_client::run(const std::filesystem::path& at) const {
  json::object with;
  if (const auto its = arguments_.find(std::string{chosen_->name});
      its != arguments_.end())
    for (const auto& [key, value] : its->second)
      if (!value.empty())
        with[key] = value;
  if (all_nodes_ && !node_.empty())
    return admin::tell_failure({server::exit_usage,
                                "--node and --all-nodes exclude each "
                                "other"});
  json::object whom;
  if (all_nodes_)
    whom["all_nodes"] = true;
  if (!node_.empty())
    whom["node"] = node_;
  return carry_out(at, *chosen_, std::move(with), json_, whom);
}

int ctl_client::run(const std::filesystem::path& at, std::string_view command,
                    json::object with, bool as_json) {
  const auto all = admin::ctl_commands();
  const auto found = std::find_if(
    all.begin(), all.end(), [&](const auto& x) { return x.name == command; });
  return carry_out(at, *found, std::move(with), as_json);
}

int ctl_client::carry_out(const std::filesystem::path& at,
                          const admin::ctl_command& command, json::object with,
                          bool as_json, const json::object& whom) {
  if (command.prepare != nullptr)
    if (const auto wrong = command.prepare(with))
      return tell_failure(*wrong);
  connection broker;
  if (const int error = broker.open(at, command.info().takes_long); error != 0)
    return tell_failure(unavailable(why_not(at, error)));
  const auto reopens = [&] {
    return broker.open(at, command.info().takes_long) == 0;
  };
  const auto ask = [&](const json::object& what) {
    return exchange(broker, at, command.name, what, whom, reopens);
  };
  const auto preview = [&] {
    return exchange(broker, at,
                    std::string{command.name}.append(admin::dry_run_suffix),
                    with, whom, reopens);
  };
  if (with.erase(preview_key) != 0)
    return print_dry_run(preview(), as_json);
  // A person sees the size first, and a script's output stays as it is. The
  // split shows the size itself when it asks, and a new tenant in its reply.
  if (!as_json && ::isatty(STDERR_FILENO) != 0
      && admin::ops::has_preview(command.name)
      && command.name != "tenant create"
      && (command.name != "cluster split" || with.contains("yes"))) {
    if (const auto size = preview();
        const auto* got = std::get_if<json::value>(&size))
      std::fputs(admin::print_impact(*got).c_str(), stderr);
    // `exchange` would repeat the change on a connection that was used before.
    if (const int error = broker.open(at, command.info().takes_long);
        error != 0)
      return tell_failure(unavailable(why_not(at, error)));
  }
  if (command.converse != nullptr)
    return command.converse(ask, with, as_json);
  try {
    const auto answer = command.info().scope == admin::operation_scope::list
                          ? admin::ask_in_parts(ask, with)
                          : ask(with);
    if (const auto* why = std::get_if<admin::ctl_failure>(&answer))
      return tell_failure(*why);
    const auto& got = std::get<json::value>(answer);
    const auto text = as_json
                        ? server::printable_json(json::serialize(got)) + '\n'
                      : admin::has_nodes(got) ? admin::print_nodes(command, got)
                                              : command.print(got);
    std::fwrite(text.data(), 1, text.size(), stdout);
    if (command.name == "trace start" && whom.empty() && !as_json
        && got.as_object().contains("clustered") && got.at("clustered") == true)
      std::fputs("Only this node is traced. To follow a client through the "
                 "cluster, give "
                 "--all-nodes to trace start, show, stop and delete.\n",
                 stderr);
    if (auto missing = admin::missing_in(got); !missing.empty())
      return tell_failure(unavailable(std::move(missing)));
  } catch (const std::exception&) {
    return tell_failure(unavailable(
      "the broker's reply cannot be read; check that troupe ctl and the broker "
      "have the same version. --json prints the reply unchanged"));
  }
  return server::exit_success;
}

} // namespace troupe::cli
