#pragma once
// Bounds the rate at which logins, refusals and consumption become entries.

#include "admin/operations/audit/audit_entry.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

namespace troupe::admin {

/// A request for the audit log that is not an administrator's change.
struct audit_event {
  audit_kind kind = audit_kind::unauthorized;
  std::string who{};
  std::string from{};
  std::string method{};
  std::string path{};
  unsigned status = 0;
  std::string detail{};    ///< the topic, or why the request was refused
  std::uint64_t count = 1; ///< the number of requests that it stands for
  std::string tenant{};    ///< of the caller
  std::string device{};    ///< of a command
  std::string receipt{};   ///< of a command
  /// Of a bulk request. Each is as it was published, and ends with U+0000.
  std::string topics{};
};

/// Lets an event through at once, counts its repeats, and reports them as one
/// event at the end of a period. When one client or all clients together cause
/// too many different events, further ones are merged into an event with `*`
/// in the fields that differ. No request goes uncounted. Each tenant has limits
/// of its own, and so have its dashboard users. Not thread-safe.
class audit_throttle {
public:
  using clock = std::chrono::steady_clock;

  struct limits {
    std::chrono::minutes period;
    std::size_t per_client; ///< different events
    std::size_t total;      ///< different events
  };
  static constexpr limits limits_of(audit_kind kind) {
    if (kind == audit_kind::publish)
      return limits{std::chrono::minutes{1}, 100, 500};
    // Consumers poll all day, so their entries are merged for longer.
    return kind == audit_kind::consume
             ? limits{std::chrono::minutes{10}, 100, 500}
             : limits{std::chrono::minutes{1}, 20, 100};
  }

  /// @returns the event to write now, or nullopt if it was only counted.
  std::optional<audit_event> admit(audit_event event, clock::time_point now);
  /// @returns the repeats of the events whose period has ended.
  std::vector<audit_event> expire(clock::time_point now);
  /// @returns all repeats that were counted, for a shutdown.
  std::vector<audit_event> flush();

private:
  using signature = std::tuple<std::string, std::string, std::string,
                               std::string, unsigned, std::string, std::string>;
  struct open_event {
    audit_event repeats;
    clock::time_point until;
  };
  struct open_events {
    std::map<signature, open_event> by_signature;
    std::map<std::string, std::size_t> per_client;
  };
  static signature signature_of(const audit_event& event);

  /// By kind, tenant, and whether the caller is a person.
  std::map<std::tuple<audit_kind, std::string, bool>, open_events> open_;
};

} // namespace troupe::admin
