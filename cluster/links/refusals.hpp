#pragma once
// Why a node refuses another one. The texts are for both of them, so they name
// both, and say what to do.

#include "cluster/links/hello.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe::cluster::links {

/// What is wrong between `own` and `theirs`, whoever the members are.
/// @param expected  whom `own` has dialed; none: it was dialed.
std::optional<ending> compare(const hello& own, const hello& theirs,
                              node_id expected);

/// Refuses a peer that cannot run the cluster's version.
/// @param version  the highest one that `own` knows to be finalized.
/// @param is_known  false while `own` has no cluster metadata. The cluster may
///                  then have a higher version, so no peer counts as too new.
std::optional<ending> check_version(const hello& own, const hello& theirs,
                                    base::cluster_version version,
                                    bool is_known);

/// `theirs` runs an earlier program, and the cluster has not finalized the
/// lowest version of `own`.
ending earlier_program(const hello& own, const hello& theirs);
/// The cluster does not know `theirs`.
ending not_a_member(const hello& own, const hello& theirs);
/// `theirs` was taken out of the cluster.
ending removed(const hello& own, const hello& theirs);
/// `theirs` has no data, and must start with the number `next` or a later one.
ending start_taken(const hello& own, const hello& theirs, std::uint64_t next);
/// `theirs` has no data, and `own` does not know its earlier starts yet.
ending not_ready(const hello& own, const hello& theirs);
/// A recovery has replaced the cluster of `old`.
ending superseded(const hello& old);
/// The certificate that `theirs` has shown is not its own.
/// @param names  that it is for.
ending wrong_certificate(const hello& own, const hello& theirs,
                         const std::vector<std::string>& names);
/// A later start of `theirs` was seen.
ending older_incarnation(const hello& own, const hello& theirs,
                         std::uint64_t seen);
/// Another process says the same of itself.
ending clone(const hello& own, const hello& theirs);
/// An edge node has dialed another one.
ending edge_meets_edge(const hello& own, const hello& theirs);

} // namespace troupe::cluster::links
