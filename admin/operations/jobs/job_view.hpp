#pragma once
// Jobs and their executions as the API and `troupe ctl --json` show them.

#include "devices/job.hpp"

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include <cstdint>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin {

enum class job_detail : std::uint8_t {
  row, ///< without the document and the list of devices
  no_document,
  whole,
};

/// Asks the shards for the counts of open jobs, so it blocks.
class job_viewer {
public:
  explicit job_viewer(actors::shared_state& node) : node_(node) {}

  boost::json::object view(const devices::job& subject, job_detail detail);

private:
  actors::shared_state& node_;
  /// No further job waits for a shard that has not answered.
  bool has_silent_shard_ = false;
};

/// The audit log gets the number of listed devices. It gets the first names and
/// the document only for a new job.
boost::json::object audited_job(boost::json::object shown, bool is_new);

/// @param with_details  adds the `statusDetails` that the device has sent.
boost::json::object execution_view(const devices::execution& subject,
                                   bool with_details);

} // namespace troupe::admin
