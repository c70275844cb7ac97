#include "tests/simulator/cluster/fence.hpp"

#include <stdexcept>

namespace troupe::simulator {

namespace {

cluster::members::member_options gate_options(const test::cluster_shape& shape,
                                              std::uint32_t number,
                                              fence_state& stored) {
  cluster::members::member_options made;
  made.own.node = cluster::links::node_id{number};
  made.own.is_edge = shape.is_edge(number);
  made.nodes = test::first_members(shape).members();
  made.placement.site = shape.site_of(number);
  made.superseded_by = stored.superseded_by;
  made.on_superseded = [&stored](const std::string& by) {
    stored.superseded_by = by;
  };
  made.on_site_promoted = [&stored](const cluster::members::known_node&,
                                    const cluster::links::cluster_id&) {
    stored.discards_data = true;
  };
  return made;
}

} // namespace

fence::fence(const test::cluster_shape& shape, std::uint32_t number,
             fence_state& stored, cluster::members::post& transport)
  : options_(gate_options(shape, number, stored)),
    roster_(options_.own.node, options_.nodes),
    gate_(options_, roster_, shards_, transport) {
  if (const auto read = roster_.update(test::first_members(shape).text(), 1);
      !read)
    throw std::runtime_error{read.error().message};
}

void fence::node_runs(actors::shared_state& node) {
  shards_.publish(node);
  if (gate_.recovery().is_superseded())
    node.supersede();
}

bool fence::takes(std::uint16_t channel, cluster::links::bytes_view bytes) {
  using cluster::members::letter_kind;
  if (cluster::members::kind_in(channel) != letter_kind::notice)
    return gate_.recovery().is_superseded();
  gate_.take_notice(bytes);
  return true;
}

void fence::filter(std::vector<cluster::links::letter>& letters) const {
  if (gate_.recovery().is_superseded())
    std::erase_if(letters, [](const cluster::links::letter& message) {
      return cluster::members::belongs_to_shard(
        cluster::members::kind_in(message.channel));
    });
}

} // namespace troupe::simulator
