#pragma once
// What was seen of one device's shadow, executions and commands, and the checks
// of that.

#include "tests/simulator/history.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace troupe::simulator {

/// The numbers in both sections of a shadow, by their keys.
using shadow_values = std::map<std::string, std::uint64_t>;

/// Each section has one writer, which counts from 1 and uses its keys in turn.
struct shadow_write {
  std::string key{};
  std::uint64_t number = 0;

  friend bool operator==(const shadow_write&, const shadow_write&) = default;
};

/// An execution's number and version, which only grow.
using execution_step = std::pair<std::uint64_t, std::uint64_t>;

/// What somebody has been told. A request that begins later must find at least
/// this. A notification has an empty one.
struct device_facts {
  std::uint64_t version = 0;
  shadow_values values{};
  std::uint64_t scratch_version = 0; ///< of a shadow that is also deleted
  std::map<std::string, execution_step> executions{}; ///< by job
};

/// Reports violations of D1, D2, D3 and D5 as soon as an answer shows them.
class device_record {
public:
  device_record(history& seen, std::string name)
    : seen_(seen),
      name_(std::move(name)) {}

  const std::string& name() const noexcept { return name_; }
  const device_facts& facts() const noexcept { return facts_; }

  /// Returns a new change of `desired` or `reported`, and its request's
  /// `state`.
  std::pair<shadow_write, std::string> next_write(const std::string& section);
  /// The change has a PUBACK.
  void acknowledged(const shadow_write& write);
  void updated(const device_facts& before, const shadow_write& write,
               std::uint64_t version);
  void read(const device_facts& before, std::uint64_t version,
            const shadow_values& values);
  void scratch_updated(const device_facts& before, std::uint64_t version);

  /// The device sends FAILED, so the next execution number may appear.
  void fails(const std::string& job, std::uint64_t number);
  /// @param queued_at_s  0: the answer does not say.
  void saw_execution(const device_facts& before, const std::string& job,
                     execution_step step, std::int64_t queued_at_s);

  /// Returns the idempotency key of a new command or of the last one.
  std::uint64_t command_key(bool is_new) {
    return is_new || last_key_ == 0 ? ++last_key_ : last_key_;
  }
  /// @param call  tells the calls with this key apart.
  void got_command(std::uint64_t key, std::uint64_t call);
  void saw_acknowledged_receipt(std::uint64_t key);
  std::size_t commands_received() const noexcept { return calls_.size(); }

  void violated(const char* invariant, const std::string& text);

private:
  void expect_value(const shadow_values& values, const shadow_write& write,
                    std::uint64_t version);

  history& seen_;
  std::string name_;
  device_facts facts_;
  std::map<std::string, std::uint64_t> written_;  ///< by section
  std::map<std::uint64_t, shadow_write> writes_;  ///< by version
  std::map<std::uint64_t, shadow_values> states_; ///< by version
  std::uint64_t last_key_ = 0;
  std::map<std::uint64_t, std::uint64_t> calls_; ///< that have arrived, by key
  // By job and execution number:
  std::set<std::pair<std::string, std::uint64_t>> failed_;
  std::map<std::pair<std::string, std::uint64_t>, std::int64_t> queued_at_s_;
};

} // namespace troupe::simulator
