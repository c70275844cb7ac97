#pragma once
// Who is in a cluster, as all its nodes have it.

#include "cluster/links/hello.hpp"
#include "cluster/members/site_record.hpp"

#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cluster::members {

/// A node of the cluster.
struct known_node {
  links::node_id number = links::node_id::none;
  std::string name;
  std::string address; ///< `HOST:PORT`
  std::string site{};  ///< empty: it has none, or none is known yet
  friend bool operator==(const known_node&, const known_node&) = default;
};

/// Returns the entry of `nodes` with the number and name of `node`, or else
/// `node` itself.
known_node as_listed_in(const std::vector<known_node>& nodes,
                        const known_node& node);

/// Says why a change is refused, and what to do.
class list_refusal : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// The nodes of a cluster and what is to become of them: a record that they
/// share. Changes are refused with a reason. Data only.
class node_list {
public:
  /// Its key among `actors::record_board`'s.
  static constexpr std::string_view key = "nodes";

  enum class standing : std::uint8_t {
    member,
    leaving, ///< shards are taking it out
    removed, ///< its data is of no use any more
    /// Left out by a recovery. It is no member, but it is still dialed, so that
    /// it stops serving if it returns with its old data.
    lost,
    edge, ///< It has no replicas and no address, and leaves no trace.
  };
  struct entry {
    known_node who;
    standing is = standing::member;
    bool is_gone() const noexcept {
      return is == standing::removed || is == standing::lost;
    }
    friend bool operator==(const entry&, const entry&) = default;
  };

  node_list() = default;
  /// The first members.
  explicit node_list(const std::vector<known_node>& nodes);
  /// @throws std::invalid_argument  it is not what `text` makes.
  explicit node_list(std::string_view text);
  std::string text() const;

  const std::vector<entry>& all() const noexcept { return all_; }
  /// Those with replicas, or soon.
  std::vector<known_node> members() const;
  const entry* find(links::node_id x) const noexcept;
  const entry* find(std::string_view name) const noexcept;

  /// A node that was removed may come back, with nothing.
  /// @throws list_refusal
  void join(const known_node& x);
  /// Does nothing if the node is not listed. Another member may have the same
  /// address for a while, as when two machines exchange theirs.
  void set_address(links::node_id number, const std::string& address);
  /// Does nothing if the node is not listed.
  /// @throws list_refusal  the name is invalid, or that of a third site.
  void set_site(links::node_id number, const std::string& site);
  /// @param up  the nodes that answer, the one that asks included.
  /// @param sites  the nodes of a standby site count for no majority.
  /// @throws list_refusal  it is unknown, or the others would have no majority.
  void leave(std::string_view name, const std::set<links::node_id>& up,
             const site_record& sites = {});
  /// No shard has a replica there any more.
  void left(links::node_id x);
  /// Says why an edge node cannot have this number and name; empty if it can.
  std::string edge_conflict(links::node_id number, std::string_view name) const;
  /// Does nothing if the edge node is listed already.
  /// @throws list_refusal
  void add_edge(links::node_id number, const std::string& name);
  void remove_edge(links::node_id number);
  /// Makes `survivor` the only member, marks the other members as lost, and
  /// drops the edge nodes. With `keeps_site`, the members in the site of
  /// `survivor` stay members.
  void recover(links::node_id survivor, bool keeps_site = false);

private:
  /// A member at this address would be dialed in place of a lost node.
  void remove_lost_at(const std::string& address);

  std::vector<entry> all_; ///< by number
};

} // namespace troupe::cluster::members
