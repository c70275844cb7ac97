#include "rules/sql/jq/process.hpp"

#include "rules/sql/budget.hpp"

#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>

namespace troupe::rules::sql::jq {

namespace {

/// For a process that neither computes nor answers: one that was suspended.
constexpr timeval silence_max{60, 0};

/// Only what the program needs to start.
std::vector<char*> child_environment() {
  // Has AddressSanitizer run out of memory and stack as the C library does.
  static char sanitizer[] =
    "ASAN_OPTIONS=allocator_may_return_null=1:quarantine_size_mb=0:malloc_"
    "context_size=0:handle_segv=0:symbolize=0";
  // ThreadSanitizer exits when it has no memory for its own records.
  static_assert(out_of_memory_status == 3);
  static char thread_sanitizer[] =
    "TSAN_OPTIONS=allocator_may_return_null=1:exitcode=3:handle_segv=0";
  std::vector<char*> variables{sanitizer, thread_sanitizer};
  for (char** each = environ; each != nullptr && *each != nullptr; ++each)
    if (std::string_view{*each}.starts_with("LD_LIBRARY_PATH="))
      variables.push_back(*each);
  variables.push_back(nullptr);
  return variables;
}

/// Starts this program again, with `socket` as its only file.
/// @returns 0 or an error number.
int spawn_self(int socket, pid_t& id) {
  std::string name = process_name;
  char* const arguments[] = {name.data(), nullptr};
  const auto variables = child_environment();

  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, socket, STDIN_FILENO);
  ::posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, "/dev/null",
                                     O_WRONLY, 0);
  ::posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
  ::posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);

  // A SIGTERM to the whole service must not fail the messages that the broker
  // still works on.
  sigset_t signals;
  ::sigfillset(&signals);
  posix_spawnattr_t settings;
  ::posix_spawnattr_init(&settings);
  ::posix_spawnattr_setsigdefault(&settings, &signals);
  ::sigdelset(&signals, SIGPROF);
  ::posix_spawnattr_setsigmask(&settings, &signals);
  ::posix_spawnattr_setflags(&settings,
                             POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);

  // In the portable archive, /proc/self/exe is the loader.
  const char* const launcher = std::getenv("TROUPE_LAUNCHER");
  const char* const program = launcher != nullptr ? launcher : "/proc/self/exe";
  const int error =
    ::posix_spawn(&id, program, &files, &settings, arguments, variables.data());
  ::posix_spawnattr_destroy(&settings);
  ::posix_spawn_file_actions_destroy(&files);
  return error;
}

class child_process {
public:
  child_process() = default;
  child_process(const child_process&) = delete;
  child_process& operator=(const child_process&) = delete;

  ~child_process() {
    if (is_running())
      stop();
  }

  bool is_running() const { return socket_ >= 0; }

  reply ask(std::string_view request) {
    if (const int error = is_running() ? 0 : start(); error != 0)
      return {outcome::unavailable, std::generic_category().message(error)};
    reply_head head{};
    if (!send_all(socket_, request) || !receive_all(socket_, &head, sizeof head)
        || head.text_size > text_max)
      return stop();
    std::string text(head.text_size, '\0');
    if (!receive_all(socket_, text.data(), text.size()))
      return stop();
    return {head.end, std::move(text), head.time_compiling, head.time_running};
  }

private:
  /// @returns 0 or an error number.
  int start() {
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
      return errno;
    for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
      ::setsockopt(ends[0], SOL_SOCKET, option, &silence_max,
                   sizeof silence_max);
    const int error = spawn_self(ends[1], id_);
    ::close(ends[1]);
    if (error == 0)
      socket_ = ends[0];
    else
      ::close(ends[0]);
    return error;
  }

  /// @returns what had ended the process; killing it again does not change
  /// that.
  reply stop() {
    ::kill(id_, SIGKILL);
    ::close(socket_);
    socket_ = -1;
    int status = 0;
    while (::waitpid(id_, &status, 0) < 0 && errno == EINTR) {
    }
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF)
      return {outcome::out_of_time};
    if (WIFEXITED(status) && WEXITSTATUS(status) == out_of_memory_status)
      return {outcome::out_of_memory};
    if (WIFEXITED(status) && WEXITSTATUS(status) == not_started_status)
      return {outcome::unavailable,
              "a library is missing, or setrlimit is forbidden"};
    return {outcome::crashed};
  }

  int socket_ = -1;
  pid_t id_ = 0;
};

} // namespace

reply run(std::string_view program, std::string_view input,
          std::chrono::microseconds time) {
  thread_local child_process child;
  auto request =
    bytes_of_head(request_head{program.size(), input.size(), time});
  request.append(program).append(input);
  const bool was_running = child.is_running();
  auto answer = child.ask(request);
  // An old process may have been killed while idle, or be full of what earlier
  // requests have leaked.
  if (was_running
      && (answer.end == outcome::crashed
          || answer.end == outcome::out_of_memory))
    answer = child.ask(request);
  return answer;
}

} // namespace troupe::rules::sql::jq
