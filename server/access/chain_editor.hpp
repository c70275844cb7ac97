#pragma once
// Changes the part of a chain that all nodes share.

#include "actors/routing/metadata/record_table.hpp"
#include "server/access/chain_plan.hpp"

#include <functional>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::server {

/// The stored part of each chain, by the name of the chain.
actors::text_table chain_table(actors::record_board& records);

/// @param revision  as for `text_table::find`
stored_chain stored_chain_of(actors::record_board& records, chain_kind kind,
                             std::uint64_t* revision = nullptr);

/// Its calls read files and wait for a quorum, so they are for worker threads.
/// A node puts a change in force with `shared_access::apply`.
class chain_editor {
public:
  /// @param of_file  the links of this node's configuration file
  chain_editor(actors::shared_state& shared, chain_kind kind,
               chain_links of_file);

  /// The whole chain, in order.
  chain_links links() const;
  /// Validates a definition, and replaces each `******` with the secret of the
  /// existing back end. Secrets are not kept for another address.
  base::result<chain_link> prepare(boost::json::object given) const;

  /// Adds a prepared link at the end of the chain.
  base::result<void> create(const chain_link& link);
  base::result<void> replace(const chain_link& link);
  base::result<void> remove(const std::string& id);
  base::result<void> move(const std::string& id, std::string_view position);
  /// @param decision  `allow`, `deny`, or empty for each node's own setting
  base::result<void> set_no_match(const std::string& decision);

  /// Fails unless the link exists and was created over the API.
  base::result<void> check_editable(const std::string& id) const;
  base::error no_such_link(std::string_view id) const;

private:
  using edit = std::function<base::result<void>(stored_chain&)>;
  /// Repeats the edit if another one was committed meanwhile.
  base::result<void> change(const edit& apply);

  actors::shared_state& shared_;
  chain_kind kind_;
  chain_links of_file_;
};

} // namespace troupe::server
