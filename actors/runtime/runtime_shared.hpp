#pragma once
// The log, the clocks and the traces that all event loops of a node share.

#include "actors/observation/alarm_board.hpp"
#include "actors/observation/tracer.hpp"
#include "actors/runtime/credit.hpp"
#include "actors/runtime/message_clock.hpp"
#include "shard/time_base.hpp"

#include <caf/fwd.hpp>

#include <atomic>
#include <functional>
#include <string_view>
#include <vector>

namespace troupe::actors {

class event_loop;

/// Where logs go; the node does not know how they are written.
enum class log_level : std::uint8_t { debug, info, warning, error };
/// Why a login or a request was refused, for the client's page.
struct log_verdict {
  std::string_view by = {};   ///< an authenticator or ACL source; may be empty
  std::string_view rule = {}; ///< the place of an ACL rule; may be empty
  std::uint8_t reason = 0;    ///< the Reason Code of a CONNACK; 0: none
};
struct log_line {
  log_level level = log_level::info;
  std::string_view cause = {};    ///< a fixed text: the rate limit is per cause
  std::string_view text = {};     ///< what happened, in words
  std::string_view client = {};   ///< client identifier, may be empty
  std::string_view peer = {};     ///< address, may be empty
  std::string_view user = {};     ///< user name, may be empty
  std::string_view listener = {}; ///< `tcp:default`, may be empty
  std::string_view topic = {};    ///< name or filter, may be empty
  bool always = false;            ///< whatever rate limit and level are
  log_verdict verdict = {};
  bool skips_rate_limit = false; ///< The caller limits these lines itself.
};
using log_sink = std::function<void(const log_line&)>;

struct runtime_options {
  std::size_t loops = 1;
  bool is_simulated = false; ///< The clock stands still during an iteration.
  std::function<std::int64_t()> wall_ms;
  std::filesystem::path trace_directory;
  std::function<void(std::string_view what)> on_failure; ///< may be empty
};

/// It is made before the loops, and destroyed after them.
struct runtime_shared {
  runtime_shared(caf::actor_system& actors, runtime_options settings,
                 log_sink sink);

  caf::actor_system& system;
  const runtime_options runtime;
  log_sink log;
  std::vector<event_loop*> loops; ///< by index
  credit_table credits;
  actors::tracer tracer;
  alarm_board alarms;

  /// How times are stored; set before the reactors run. Null: they are not.
  const shard::time_base* times = nullptr;
  /// The way a message that comes now will be read of the disk, so that all
  /// who have it agree when it expires.
  shard::time_point as_stored(shard::time_point x) const noexcept {
    return times == nullptr ? x : times->rounded(x);
  }
  actors::message_clock message_clock;
  /// By shard: how long this node's latest entry took; see `hop_clock`.
  std::vector<std::atomic<shard::time_point::duration>> commit_times;
  /// The `received_at` of a message that arrives at this steady time.
  shard::time_point message_time(shard::time_point steady) const noexcept {
    return as_stored(message_clock.at(steady));
  }
  /// Sets the times of such a message. A `received_part` of 0 stays.
  void stamp(protocol::message_options& made,
             shard::time_point steady) const noexcept;

  /// Ends the process, because a part has failed that all clients need. Any
  /// thread.
  void fail(std::string_view what) const {
    if (runtime.on_failure)
      runtime.on_failure(what);
  }
};

} // namespace troupe::actors
