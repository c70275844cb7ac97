#pragma once
// The features of cluster version 9. Only sources include this header.

#include "base/replayed_features.hpp"

namespace troupe::base::features {

inline constexpr feature leader_zones{"choosing the zones of leaders", 9};
inline constexpr feature scheduled_backups{"a backup schedule", 9};
inline constexpr feature scoped_names{"naming jobs and files by tenant", 9};
inline constexpr feature job_conditions{"a job with a condition", 9};
inline constexpr feature desired_jobs{"a job that sets a desired state", 9};
inline constexpr feature job_approvals{"the approval of jobs", 9};
inline constexpr feature stored_alarms{"storing the history of alarms", 9};
inline constexpr feature head_office_users{"the namespace @head-office", 9};
inline constexpr feature retired_certificates{"retiring a certificate", 9};
inline constexpr feature redis_failover{"Redis Sentinel and Cluster", 9};
inline constexpr feature rocketmq{"the connector type rocketmq", 9};
inline constexpr feature queue_sources{"a source for a message queue", 9};
inline constexpr feature kafka_transactions{"exactly_once for Kafka", 9};
inline constexpr feature kafka_kerberos{"a Kerberos login to Kafka", 9};
inline constexpr feature emqx4_dialect{"the dialect of a back end", 9};
inline constexpr feature listener_zones{"storing a listener's zone", 9};
inline constexpr feature validations{"schema validation", 9};
inline constexpr feature sites{"a site", 9};

} // namespace troupe::base::features
