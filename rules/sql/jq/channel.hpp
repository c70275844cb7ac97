// What the broker and its jq process say to each other over a socket. Both are
// the same program, so structs travel as they are.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::rules::sql::jq {

/// Started under this name, a program that links this library serves requests
/// on its standard input and never reaches `main`.
extern const char* const process_name;

/// What the process may allocate.
inline constexpr std::size_t memory_max = std::size_t{128} << 20;
/// It exits with this when that is used up. When time is up, SIGPROF ends it.
inline constexpr int out_of_memory_status = 3;
/// With this if it cannot set its limits, as the loader does for a lost
/// library.
inline constexpr int not_started_status = 127;

enum class outcome : std::uint64_t {
  done,    ///< the text is a JSON array of all outputs
  refused, ///< the text is jq's complaint about program or input
  // The rest is never sent: the broker sees how the process ended.
  out_of_time,
  out_of_memory,
  crashed,
  unavailable, ///< no process could be started; the text says why
};

/// Program and input follow. Without input, the program is only compiled.
struct request_head {
  std::size_t program_size;
  std::size_t input_size;
  std::chrono::microseconds time_max;
};

/// The text follows.
struct reply_head {
  outcome end;
  std::size_t text_size;
  std::chrono::microseconds time_compiling;
  std::chrono::microseconds time_running;
};

template <class Head>
std::string bytes_of_head(const Head& head) {
  return {reinterpret_cast<const char*>(&head), sizeof head};
}

// These block. They return false if the other side is gone or silent.
bool send_all(int socket, std::string_view bytes);
bool receive_all(int socket, void* into, std::size_t size);

} // namespace troupe::rules::sql::jq
