// The process in which libjq runs. libjq has no bounds of its own, aborts on
// some inputs, and can read files and the environment: here it finds none, and
// takes nothing else with it.

#include "rules/sql/budget.hpp"
#include "rules/sql/jq/channel.hpp"

extern "C" {
#include <jq.h>
}

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <malloc.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>

namespace troupe::rules::sql::jq {

// Defined here, so that whatever starts the process also links this file.
const char* const process_name = "troupe-jq";

namespace {

/// Hides what looks outside. It also makes `import` and `include` mistakes,
/// since they have to come first.
constexpr std::string_view prelude =
  "def input: error(\"a rule has one input\"); def inputs: empty; "
  "def input_filename: null; def input_line_number: 0; "
  "def modulemeta: error(\"a rule has no modules\"); def get_search_list: []; ";

constexpr std::size_t kept_programs_max = 256;

[[noreturn]] void exit_out_of_memory(void* = nullptr) {
  ::_exit(out_of_memory_status);
}

void set_limit(int resource, rlim_t most) {
  rlimit limit{};
  ::getrlimit(resource, &limit);
  limit.rlim_cur = limit.rlim_max = std::min(most, limit.rlim_max);
  if (::setrlimit(resource, &limit) != 0)
    ::_exit(not_started_status);
}

/// What RLIMIT_DATA counts already: terabytes under a sanitizer.
std::size_t data_size() {
  std::size_t pages = 0;
  if (auto* file = std::fopen("/proc/self/statm", "r")) {
    if (std::fscanf(file, "%*u %*u %*u %*u %*u %zu", &pages) != 1)
      pages = 0;
    std::fclose(file);
  }
  return pages * ::sysconf(_SC_PAGESIZE);
}

void confine() {
  ::prctl(PR_SET_NAME, process_name);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  *environ = nullptr; // not clearenv: libjq needs an array
  set_limit(RLIMIT_DATA, data_size() + memory_max);
  set_limit(RLIMIT_STACK, std::size_t{8} << 20);
#ifndef __SANITIZE_ADDRESS__ // the sanitizers probe memory through pipes
  set_limit(RLIMIT_NOFILE, 0);
#endif
  set_limit(RLIMIT_CORE, 0);
  ::prctl(PR_SET_DUMPABLE, 0); // a dump into a pipe ignores RLIMIT_CORE
  std::set_new_handler([] { exit_out_of_memory(); });
}

/// Of processor time; zero for never.
void die_after(std::chrono::microseconds time) {
  const itimerval timer{
    {}, {time.count() / std::micro::den, time.count() % std::micro::den}};
  ::setitimer(ITIMER_PROF, &timer, nullptr);
}

std::chrono::microseconds thread_time() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
    system_context{}.processor_time());
}

/// Consumes `x`, as libjq's functions do.
std::string text_of(jv x) {
  if (jv_get_kind(x) != JV_KIND_STRING)
    x = jv_dump_string(x, 0);
  std::string text(jv_string_value(x), jv_string_length_bytes(jv_copy(x)));
  jv_free(x);
  return text;
}

/// The first line, without what speaks of shells and of the prelude.
std::string complaint_of(jv message) {
  auto text = text_of(message).substr(0, 200);
  for (const auto* end :
       {"\n", " (Unix shell", " at <top-level>", " (while parsing"})
    text = text.substr(0, text.find(end));
  constexpr std::string_view start = "jq: error: ";
  return text.starts_with(start) ? text.substr(start.size()) : text;
}

/// Its methods throw `evaluation_failure` with jq's complaint.
class compiled_program {
public:
  explicit compiled_program(const std::string& source)
    : state_{jq_init(), [](jq_state* x) { jq_teardown(&x); }} {
    if (!state_)
      exit_out_of_memory();
    if (source.find('\0') != std::string::npos)
      fail("the program has a zero byte");
    jq_set_nomem_handler(state_.get(), exit_out_of_memory, nullptr);
    // libjq 1.6 leaves these two uninitialized.
    jq_set_debug_cb(state_.get(), nullptr, nullptr);
    jq_set_input_cb(state_.get(), nullptr, nullptr);
    jq_set_error_cb(state_.get(), keep_first, &complaint_);
    const auto whole = std::string{prelude} + (source.empty() ? "." : source);
    if (jq_compile(state_.get(), whole.c_str()) == 0)
      fail("the program does not compile (" + complaint_
           + "); write it for jq 1.6, without modules");
  }

  std::string run(const std::string& input) {
    const auto parsed =
      jv_parse_sized(input.data(), static_cast<int>(input.size()));
    if (jv_is_valid(parsed) == 0)
      fail("the input is not JSON: "
           + complaint_of(jv_invalid_get_msg(parsed)));
    jq_start(state_.get(), parsed, 0);
    std::string outputs = "[";
    auto next = jq_next(state_.get());
    for (; jv_is_valid(next) != 0; next = jq_next(state_.get())) {
      outputs += outputs.size() == 1 ? "" : ",";
      outputs += text_of(jv_dump_string(next, 0));
      if (outputs.size() >= text_max)
        exit_out_of_memory();
    }
    // An error or a halt leaves values on the stack until the next start.
    jq_start(state_.get(), jv_null(), 0);
    if (jv_invalid_has_msg(jv_copy(next)) != 0)
      fail(complaint_of(jv_invalid_get_msg(next)));
    jv_free(next);
    return outputs + "]";
  }

private:
  static void keep_first(void* complaint, jv message) {
    auto text = complaint_of(message);
    if (auto& kept = *static_cast<std::string*>(complaint); kept.empty())
      kept = std::move(text);
  }

  std::string complaint_;
  std::unique_ptr<jq_state, void (*)(jq_state*)> state_;
};

class request_server {
public:
  /// @returns false when the broker is gone.
  bool serve_one() {
    request_head request{};
    if (!receive_all(STDIN_FILENO, &request, sizeof request))
      return false;
    std::string texts(request.program_size + request.input_size, '\0');
    if (!receive_all(STDIN_FILENO, texts.data(), texts.size()))
      return false;
    reply_head reply{outcome::done, 0, {}, {}};
    std::string answer;
    try {
      const auto start = thread_time();
      auto& program = compiled(texts.substr(0, request.program_size));
      die_after(request.time_max);
      reply.time_compiling = thread_time() - start;
      if (request.input_size > 0)
        answer = program.run(texts.erase(0, request.program_size));
      reply.time_running = thread_time() - start - reply.time_compiling;
    } catch (const evaluation_failure& complaint) {
      reply.end = outcome::refused;
      answer = complaint.what();
    }
    die_after({});
    if (reply.time_running > std::chrono::milliseconds{20})
      ::malloc_trim(0); // only a long run can have taken much
    reply.text_size = answer.size();
    return send_all(STDIN_FILENO, bytes_of_head(reply) + answer);
  }

private:
  /// Compiling takes tens of milliseconds, so programs are kept.
  compiled_program& compiled(const std::string& source) {
    if (const auto found = programs_.find(source); found != programs_.end())
      return found->second;
    if (programs_.size() == kept_programs_max)
      programs_.erase(programs_.begin());
    die_after(time_max);
    return programs_.try_emplace(source, source).first->second;
  }

  std::map<std::string, compiled_program> programs_;
};

/// glibc calls this with the arguments of `main`, before the program's static
/// objects are made: so tests and benchmarks need no line of their own for jq.
[[gnu::constructor(101)]] void serve_if_asked(int count, char** arguments) {
  if (count != 1 || std::string_view{arguments[0]} != process_name)
    return;
  confine();
  request_server server;
  while (server.serve_one()) {
  }
  ::_exit(EXIT_SUCCESS);
}

} // namespace

} // namespace troupe::rules::sql::jq
