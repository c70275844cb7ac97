#pragma once
// The newest revocation list of each CA, in the cluster metadata (ADR 58).

#include "base/result.hpp"
#include "net/revocation_lists.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace troupe::actors {

class record_board;
struct client_shared;

/// Any thread may call it.
bool is_revoked_in_cluster(const record_board& records,
                           const net::certificate_id& id);

/// Has the node's clients checked whenever a list changes.
void follow_shared_revocations(client_shared& node);

/// Merges this node's lists into the metadata. For one thread, which it blocks.
class revocation_publisher {
public:
  /// Does little unless the lists or the records have changed since a success.
  base::result<void> step(client_shared& node,
                          std::shared_ptr<const net::revocation_lists> own);

private:
  // As of the last step that had nothing to write:
  std::shared_ptr<const net::revocation_lists> published_;
  std::vector<std::pair<std::string, std::uint64_t>> revisions_;
};

} // namespace troupe::actors
