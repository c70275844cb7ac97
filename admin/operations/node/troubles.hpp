#pragma once
// Clients in trouble: why, and what to do.

#include "actors/node.hpp"
#include "server/monitoring/recent_refusals.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include <chrono>
#include <cstdint>
#include <mutex>

namespace troupe::server {
class log_writer;
} // namespace troupe::server

namespace troupe::admin {

/// One reason, as the API has it.
struct trouble_reason {
  std::string_view kind; ///< one of the choices of `GET /troubles`
  std::uint64_t value = 0;
  std::string text;
  std::string_view advice;
  double weight = 0;             ///< the greater the worse
  boost::json::object details{}; ///< further fields of its kind
};

/// The fields that say why a login was refused.
boost::json::object refusal_details(const server::recent_refusals::refusal& x);
/// The fields that say what the ACL has denied, and by which source and rule.
boost::json::object denial_details(const server::recent_refusals::refusal& x);

/// What is wrong with a client that is connected; empty: nothing.
/// @param queue_max  `mqtt.max_mqueue_len`; 0: it drops no QoS 1 or 2 message
std::vector<trouble_reason> reasons_of(const actors::client_info& x,
                                       std::size_t queue_max);

/// Of a row: the worst of its reasons.
double weight_of(const boost::json::object& row);

/// Looks at all clients of a node, not more often than every five seconds
/// however many ask. Waits for reactors. Thread-safe.
class troubles {
public:
  static constexpr std::chrono::seconds fresh{5};

  /// The worst first.
  boost::json::array find(actors::node& of, const server::log_writer& log,
                          std::size_t most);

private:
  std::mutex mutex_;
  std::chrono::steady_clock::time_point at_{}; ///< guarded by mutex_
  boost::json::array found_;                   ///< likewise
};

} // namespace troupe::admin
