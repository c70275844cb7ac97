#pragma once
// The features that every serving node has. They remain so that old logs are
// replayed with their old results, and old data directories open (ADR 26).
// Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

// The state machine asks for these with `shard_context::has`.
inline constexpr replayed_feature replica_checksums{6};
inline constexpr replayed_feature devices{8};
inline constexpr replayed_feature counted_discards{9};
inline constexpr replayed_feature device_requests{9};
inline constexpr replayed_feature dotted_names{9};
inline constexpr replayed_feature feed_repair{9};
inline constexpr replayed_feature final_rejections{9};
inline constexpr replayed_feature group_returns{9};
inline constexpr replayed_feature job_offers{9};
inline constexpr replayed_feature receipts{9};
inline constexpr replayed_feature session_order{9};
inline constexpr replayed_feature streams{9};
inline constexpr replayed_feature tenant_shares{9};
inline constexpr replayed_feature timelines{9};
inline constexpr replayed_feature acceptance_order{10};
inline constexpr replayed_feature audit_chains{10};
inline constexpr replayed_feature fenced_takeovers{10};
inline constexpr replayed_feature final_receipts{10};
inline constexpr replayed_feature group_windows{10};
inline constexpr replayed_feature job_rosters{10};
inline constexpr replayed_feature lossless_quotas{10};
inline constexpr replayed_feature connect_order{11};
inline constexpr replayed_feature ecma_patterns{11};
/// Each replica removes expired messages, so the checksums leave them out.
inline constexpr replayed_feature expiry_sweeps{11};
inline constexpr replayed_feature group_counts{11};
inline constexpr replayed_feature group_grace{11};
inline constexpr replayed_feature group_queues{11};
inline constexpr replayed_feature online_split{11};
/// A checkpoint moves the cursor in the session's own shard without the outbox.
inline constexpr replayed_feature own_cursors{11};
inline constexpr replayed_feature group_prefetch{12};
/// Streams keep their limit, and delayed messages and repetitions their IDs.
inline constexpr replayed_feature lossless_split{12};
/// Sessions and retained messages are removed in paced steps, apart from the
/// other timers, and a claim ends its expired session itself.
inline constexpr replayed_feature paced_expiry{12};
/// An older program would take the index's rows for damaged messages.
inline constexpr replayed_feature retained_index{12};

// These decide what a data directory of an old format may contain.
inline constexpr replayed_feature restored_writers{9};
/// Earlier programs would append plain lines to them.
inline constexpr replayed_feature encrypted_audit_files{10};
inline constexpr replayed_feature log_segments{10};
inline constexpr replayed_feature topic_keys{10};
/// Earlier programs would vote by a log that a repair has shortened.
inline constexpr replayed_feature votes_during_repairs{11};

} // namespace troupe::base::features
