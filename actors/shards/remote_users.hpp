#pragma once
// The users of sessions whose shards have no replica on this node.

#include "shard/state/row_reads.hpp"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe::actors {

class reactor;

/// `durable.user_share` needs the user of each session with a large backlog. A
/// sweep finds those in the local rows, and this class asks for the others.
/// Belongs to its reactor.
class remote_users {
public:
  explicit remote_users(reactor& on) : reactor_(on) {}

  /// Fills in the users that the last call has asked for, and asks again.
  void complete(std::vector<shard::clean_finds::pin>& pins);

private:
  struct known_users {
    std::map<std::string, std::string> by_client;
    std::size_t open_queries = 0;
  };

  void ask(std::uint16_t shard, std::vector<std::string> client_ids);

  reactor& reactor_;
  std::shared_ptr<known_users> known_ = std::make_shared<known_users>();
};

} // namespace troupe::actors
