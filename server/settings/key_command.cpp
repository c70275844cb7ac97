#include "server/settings/key_command.hpp"

#include "base/ascii.hpp"
#include "base/utf8.hpp"
#include "config/text.hpp"
#include "server/text/text.hpp"
#include "storage/encryption/key_ring.hpp"
#include "storage/error.hpp"

#include <boost/scope_exit.hpp>

#include <algorithm>
#include <array>
#include <cassert>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <optional>
#include <poll.h>
#include <spawn.h>
#include <sstream>
#include <sys/wait.h>
#include <sysexits.h>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <vector>

namespace troupe::server {

namespace {

constexpr std::chrono::milliseconds exit_poll_interval{10};
constexpr std::size_t command_output_max = storage::key_ring::file_size_max;

struct command_pipe {
  command_pipe() {
    if (::pipe2(ends.data(), O_CLOEXEC) != 0)
      throw std::system_error{errno, std::generic_category(), "pipe"};
  }
  command_pipe(const command_pipe&) = delete;
  command_pipe& operator=(const command_pipe&) = delete;
  ~command_pipe() {
    ::close(ends[0]);
    close_writing_end();
  }

  void close_writing_end() {
    if (ends[1] >= 0)
      ::close(ends[1]);
    ends[1] = -1;
  }

  /// Reads what has arrived, until there is more than `command_output_max`.
  void read_available() {
    std::array<char, 4'096> block{};
    pollfd wanted{ends[0], POLLIN, 0};
    while (text.size() <= command_output_max && ::poll(&wanted, 1, 0) > 0) {
      const auto size = ::read(ends[0], block.data(), block.size());
      if (size <= 0)
        return;
      text.append(block.data(), static_cast<std::size_t>(size));
    }
  }

  std::array<int, 2> ends{};
  std::string text;
};

/// The portable archive's launcher sets variables for the archive's libraries,
/// which would break the host's programs.
std::vector<char*> host_environment() {
  const bool is_portable = std::getenv("TROUPE_LAUNCHER") != nullptr;
  std::vector<char*> variables;
  for (char** each = environ; each != nullptr && *each != nullptr; ++each)
    if (const std::string_view text{*each};
        !is_portable
        || !(text.starts_with("GCONV_PATH=") || text.starts_with("SASL_PATH=")
             || text.starts_with("MARIADB_PLUGIN_DIR=")
             || text == "OPENSSL_CONF=/dev/null"))
      variables.push_back(*each);
  variables.push_back(nullptr);
  return variables;
}

/// @param group  the process group to join, or 0 for a new one.
/// @returns the process ID, or a negated error number.
pid_t spawn_in_group(std::vector<std::string> words,
                     const std::array<int, 3>& streams, pid_t group) {
  std::vector<char*> arguments(words.size() + 1);
  std::transform(words.begin(), words.end(), arguments.begin(),
                 [](std::string& word) { return word.data(); });
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  int target = STDIN_FILENO;
  for (const int stream : streams)
    ::posix_spawn_file_actions_adddup2(&files, stream, target++);
  ::posix_spawn_file_actions_addclosefrom_np(&files, target);
  // The broker blocks and ignores signals, which a child would inherit.
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  sigset_t signals;
  ::sigfillset(&signals);
  ::posix_spawnattr_setsigdefault(&attributes, &signals);
  ::sigemptyset(&signals);
  ::posix_spawnattr_setsigmask(&attributes, &signals);
  ::posix_spawnattr_setpgroup(&attributes, group);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF
                                            | POSIX_SPAWN_SETSIGMASK
                                            | POSIX_SPAWN_SETPGROUP);
  pid_t id = 0;
  const int error = ::posix_spawn(&id, arguments[0], &files, &attributes,
                                  arguments.data(), host_environment().data());
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&files);
  return error == 0 ? id : -error;
}

/// Returns the status of a child, or nullopt if it outlasts the timeout.
template <class Step>
std::optional<int> wait_for_exit(pid_t id, std::chrono::milliseconds timeout,
                                 const Step& step) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  do {
    int status = 0;
    const bool has_ended = ::waitpid(id, &status, WNOHANG) != 0;
    step();
    if (has_ended)
      return status;
    std::this_thread::sleep_for(exit_poll_interval);
  } while (std::chrono::steady_clock::now() < deadline);
  return std::nullopt;
}

/// Whether a line has what a key looks like in Base64, or in hexadecimal,
/// decimal or octal digits with or without separators.
bool may_hold_key(std::string_view line) {
  std::size_t digits = 0;
  std::size_t lower = 0;
  std::size_t upper = 0;
  std::size_t other = 0;
  for (const char c : line) {
    const auto is_in = [c](std::string_view set) {
      return set.find(c) != std::string_view::npos;
    };
    if (is_in("0123456789abcdefABCDEF"))
      ++digits;
    else if (!is_in("x\\%:,-\t "))
      digits = 0;
    if (c >= 'a' && c <= 'z')
      ++lower;
    else if (c >= 'A' && c <= 'Z')
      ++upper;
    else if (is_in("0123456789+/=-_"))
      ++other;
    else
      lower = upper = other = 0;
    const bool is_mixed = lower > 0 && upper > (other > 0 ? 1U : 4U);
    if (digits >= 24 || (is_mixed && lower + upper + other >= 20))
      return true;
  }
  return false;
}

/// A script may trace its commands, and a tool may quote what it was given.
std::string error_output_without_keys(const std::string& output) {
  constexpr std::size_t shown_max = 1'000;
  if (!base::is_utf8(output)
      || std::any_of(output.begin(), output.end(), [](unsigned char c) {
           return c < ' ' && c != '\n' && c != '\r' && c != '\t';
         }))
    return " [binary output is hidden]";
  std::istringstream lines{output};
  std::string shown;
  for (std::string line; std::getline(lines, line);) {
    line = std::string{base::trimmed(line, " \t\r")};
    if (!line.empty())
      shown += ' ' + (may_hold_key(line) ? "[a line is hidden]" : line);
  }
  return printable(shortened(shown, shown_max));
}

} // namespace

std::string key_command::run(const std::string& action,
                             std::string_view input) const {
  assert(input.size() <= input_size_max);
  const auto name = "the key command " + program + ' ' + action;
  command_pipe in;
  command_pipe out;
  command_pipe errors;
  command_pipe lifeline;
  if (::write(in.ends[1], input.data(), input.size()) < 0)
    throw std::system_error{errno, std::generic_category(), name};
  in.close_writing_end();
  // This shell kills the group when the pipe closes, so even after a SIGKILL.
  const pid_t guard =
    spawn_in_group({"/bin/sh", "-c", "read line; kill -9 0"},
                   {lifeline.ends[0], errors.ends[1], errors.ends[1]}, 0);
  const pid_t id =
    spawn_in_group({program, action}, {in.ends[0], out.ends[1], errors.ends[1]},
                   std::max(guard, 0));
  std::optional<int> status;
  BOOST_SCOPE_EXIT_ALL(&) {
    if (const pid_t group = guard > 0 ? guard : id; group > 0)
      ::kill(-group, SIGKILL);
    // A process that hangs in a driver does not end even now.
    for (const pid_t child : {guard, status ? 0 : id})
      if (child > 0)
        wait_for_exit(child, std::chrono::seconds{1}, [] {});
  };
  if (id == -EAGAIN || id == -ENOMEM)
    throw storage::unavailable_error{
      name + " cannot be started for lack of memory or processes"};
  if (id == -ENOEXEC || (id == -ENOENT && ::access(program.c_str(), F_OK) == 0))
    throw std::runtime_error{
      name
      + " cannot be started: a script must begin with #! and an interpreter "
        "that exists. Save it with Unix line ends, and without a byte order "
        "mark"};
  if (id < 0)
    throw std::system_error{-id, std::generic_category(),
                            name + " cannot be started"};
  status = wait_for_exit(id, timeout, [&] {
    out.read_available();
    errors.read_available();
  });
  if (status == 0 && !out.text.empty() && out.text.size() <= command_output_max)
    return std::move(out.text);

  auto text = name;
  if (out.text.size() > command_output_max)
    text += " printed more than 1 MB";
  else if (!status)
    text += " did not finish within " + config::print(timeout);
  else if (WIFSIGNALED(*status))
    text += " was ended by signal " + std::to_string(WTERMSIG(*status));
  else if (*status != 0)
    text += " exited with code " + std::to_string(WEXITSTATUS(*status));
  else
    text += " printed nothing";
  if (!errors.text.empty())
    text += ':' + error_output_without_keys(errors.text);
  if (status && WIFEXITED(*status) && WEXITSTATUS(*status) == EX_CONFIG)
    throw std::runtime_error{text};
  if (status && WIFEXITED(*status) && WEXITSTATUS(*status) == EX_NOPERM)
    throw refused_key_login{text};
  throw storage::unavailable_error{text};
}

} // namespace troupe::server
