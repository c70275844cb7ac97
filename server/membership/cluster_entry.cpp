#include "server/membership/cluster_entry.hpp"

#include "base/secrets.hpp"
#include "cluster/links/beginning.hpp"
#include "cluster/links/setting_list.hpp"
#include "cluster/members/growth.hpp"
#include "cluster/members/introduction.hpp"
#include "config/cluster_nodes.hpp"
#include "net/pem_files.hpp"
#include "server/membership/compared_settings.hpp"
#include "server/membership/kept_copy.hpp"
#include "server/membership/member_list_file.hpp"
#include "server/membership/recovery_point_file.hpp"
#include "server/membership/rejoin_file.hpp"
#include "server/membership/site_promotion.hpp"
#include "server/membership/superseded_file.hpp"
#include "server/settings/shard_layout.hpp"
#include "storage/error.hpp"
#include "storage/member_data.hpp"

#include <openssl/evp.h>
#include <openssl/pem.h>

#include <algorithm>
#include <optional>
#include <random>
#include <stdexcept>

namespace troupe::server {

namespace {

/// The first nodes of a cluster have to agree on this without having met: it is
/// made of what they have in common. Later it is what the data directory says,
/// so the authority may be replaced.
cluster::links::cluster_id derive_id(const config::cluster& from) {
  const auto text = net::text_of(from.cacertfile);
  const auto in = net::bio_of(text);
  const net::x509_ptr first{
    PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr)};
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  if (!first
      || X509_digest(first.get(), EVP_sha256(), digest.data(), &size) != 1)
    net::refuse(from.cacertfile, "contains no readable certificate");
  const auto all =
    from.name + '\n'
    + std::string{reinterpret_cast<const char*>(digest.data()), size};
  if (EVP_Digest(all.data(), all.size(), digest.data(), &size, EVP_sha256(),
                 nullptr)
      != 1)
    throw std::runtime_error("no SHA-256: " + net::openssl_error());
  cluster::links::cluster_id made{};
  std::copy_n(digest.begin(), made.size(), made.begin());
  cluster::links::set_beginning(made, 0);
  return made;
}

std::uint64_t random_number() {
  std::random_device random;
  return std::uint64_t{random()} << 32U | random();
}

/// Decides whom a rejoining node asks. The configuration may lack the promoted
/// site, and may name nodes of the old one that still serve.
void ask_promoted_site(const std::filesystem::path& directory,
                       const cluster::members::known_node& contact,
                       cluster::members::member_options& as,
                       cluster::members::introduction_options& asking) {
  asking.nodes = {cluster::members::as_listed_in(as.nodes, contact)};
  if (const auto folder = read_rejoin_folder(directory);
      !read_superseded(folder).empty()) {
    const auto old = read_membership(folder);
    const auto& listed = as.kept_nodes ? *as.kept_nodes : old.nodes;
    asking.abandoned = old.id;
    if (const auto* met = listed.find(contact.number))
      for (const auto& node : listed.members())
        if (node.site == met->who.site && node.number != contact.number)
          asking.nodes.push_back(
            cluster::members::as_listed_in(as.nodes, node));
  }
  for (const auto& asked : asking.nodes)
    if (std::none_of(as.nodes.begin(), as.nodes.end(), [&](const auto& node) {
          return node.number == asked.number;
        }))
      as.nodes.push_back(asked);
}

/// Lets the operator promote the kept copy while this node has no other data.
start_wait::promoter
promoter_of_copy(const kept_copy& kept,
                 const cluster::members::member_options& as,
                 const std::shared_ptr<cluster::members::copy_watch>& copies,
                 log_writer& log) {
  cluster::members::promotion_facts known;
  known.view.here = as.own.node;
  known.nodes = *as.kept_nodes;
  known.position = as.position;
  known.kept_since = cluster::links::promoted_node_of(kept.promoted);
  return [known, copies, &log, directory = kept.folder.parent_path()](
           const cluster::members::promotion_request& request) {
    auto facts = known;
    facts.peers = copies->running();
    return request_promotion(directory, facts, request, log);
  };
}

void describe_layout(const config::settings& from, const shard_layout& layout,
                     bool has_data, cluster::links::hello& own) {
  own.settings =
    settings_that_must_match(from) + layout.handshake_lines(has_data);
}

/// A peer that has missed a split still reports one shard.
shard_layout layout_to_join(const config::settings& from,
                            const cluster::members::introduced& found) {
  shard_layout theirs;
  for (const auto& peer : found.peers)
    if (peer.cluster == found.cluster && !theirs.was_split)
      theirs = shard_layout::from_handshake(peer.settings);
  return shard_layout::configured(from.shards).completed_by(theirs);
}

/// Takes a value that any of the first nodes has set, and lowers
/// `founder.max_version` to one that all of them support.
shard_layout layout_to_found(const config::settings& from,
                             const std::vector<cluster::links::hello>& peers,
                             actors::node_options& founder) {
  auto layout = shard_layout::configured(from.shards);
  for (const auto& peer : peers) {
    for (const auto& other : peers)
      if (const auto text = cluster::links::describe_differences(
            {who(peer), peer.settings}, {who(other), other.settings});
          !text.empty())
        throw std::runtime_error{
          "this node founds no cluster, because settings differ that must be "
          "equal on all nodes: "
          + text + ". Correct them, and start the nodes again"};
    layout = layout.completed_by(shard_layout::from_handshake(peer.settings));
    founder.max_version = std::min(founder.max_version, peer.versions.highest);
  }
  return layout.completed_by({default_shard_count});
}

} // namespace

std::optional<cluster::links::cluster_id>
read_cluster_id(const std::string& hex) {
  cluster::links::cluster_id made{};
  const auto bytes = base::from_hex(hex);
  if (!bytes || bytes->size() != made.size() || base::to_hex(*bytes) != hex)
    return std::nullopt;
  std::ranges::copy(*bytes, made.begin());
  return made;
}

cluster::links::hello introduce(const config::settings& from) {
  cluster::links::hello made;
  made.cluster = derive_id(from.cluster);
  made.cluster_name = from.cluster.name;
  made.node =
    cluster::links::node_id{config::own_cluster_node(from).value().number};
  made.node_name = from.node.name;
  made.is_edge = from.cluster.role == config::node_role::edge;
  made.instance = random_number();
  made.site = from.cluster.site;
  describe_layout(from, shard_layout::configured(from.shards), false, made);
  return made;
}

bool enter_cluster(const config::settings& from,
                   const actors::node_options& alone,
                   cluster::members::member_options& as, start_wait& wait,
                   log_writer& log) {
  as.own.versions.highest = alone.max_version;
  const auto& directory = from.node.data_dir;
  auto layout = starting_layout(from);
  auto founder = alone;
  const auto number = static_cast<std::uint32_t>(as.own.node);
  const auto kept = read_kept_copy(directory);
  if (kept)
    as.kept_nodes = read_membership(kept->folder).nodes;
  as.position =
    read_recovery_point(kept ? kept->folder : std::filesystem::path{directory});
  as.own.copy_entries = as.position ? as.position->entries() : 0;
  cluster::members::introduction_options asking{
    as.own, as.bind, as.certificates, as.nodes, false,
    as.log, {},      as.find_nodes};
  const auto contact = read_rejoin_contact(directory);
  if (contact)
    ask_promoted_site(directory, *contact, as, asking);
  const auto& first = as.nodes.front();
  const bool may_begin = !contact && first.number == as.own.node;
  storage::member_identity identity{{}, from.cluster.name, number, 0, 0};
  identity.is_edge = as.own.is_edge;
  const auto owner = storage::owner_of(directory, layout.count, identity);
  if (owner == storage::data_owner::alone && as.own.is_edge)
    throw storage::storage_error(
      directory
      + " holds the data of a single node, and an edge node stores none: "
        "choose an empty directory with --data-dir, or remove the setting "
        "cluster.role");
  if (owner == storage::data_owner::alone && !may_begin)
    throw storage::storage_error(
      directory
      + " holds the data of a single node. Only the first node in "
        "cluster.nodes can bring its data into a cluster, and that is "
      + first.name + ": put " + from.node.name
      + " first on all nodes to keep its data. Otherwise choose an empty "
        "directory with --data-dir, or set cluster.enable = false");
  bool begins = owner == storage::data_owner::alone;
  if (owner == storage::data_owner::nobody) {
    std::string remedy;
    if (kept) {
      remedy = ". If the promoted node is lost, run troupe ctl site promote on "
               "another storing node of this site";
      wait.offer_promotion(promoter_of_copy(*kept, as, asking.copies, log));
    } else if (asking.abandoned) {
      remedy = ". This node has set its data aside, and waits until the "
               "promoted site admits it";
    } else if (contact) {
      remedy = ". After setting its data aside, this node asks only node "
               + contact->name
               + ". If that node does not return, stop this one, delete the "
                 "file rejoin in its data directory, list the running nodes "
                 "in cluster.nodes, and start it again";
    }
    asking.own.incarnation = storage::last_start_number(directory) + 1;
    asking.uses_start = [&directory](std::uint64_t start) {
      storage::use_start_number(directory, start);
    };
    asking.may_begin = may_begin;
    asking.has_site = !from.cluster.site.empty();
    asking.waits = [&](const std::string& text) {
      wait.set(text.empty() ? text : text + remedy);
    };
    const auto found = cluster::members::introduce(asking);
    wait.offer_promotion({});
    // Another node may have been promoted meanwhile.
    if (kept && cluster::links::supersedes(found.cluster, kept->promoted))
      keep_copy(directory, kept->set_aside_ms, found.cluster);
    wait.set(std::string{});
    identity.starts = found.starts;
    begins = found.cluster == cluster::links::cluster_id{};
    if (!begins)
      as.own.cluster = found.cluster;
    layout = begins ? layout_to_found(from, found.peers, founder)
                    : layout_to_join(from, found);
    layout.store(directory);
  }
  describe_layout(from, layout, true, as.own);
  if (begins) {
    layout.apply_to(founder);
    storage::raise_format(directory, founder.max_version);
    cluster::members::begin_with_own_data(founder, shard::node_id{number});
    cluster::links::set_beginning(as.own.cluster, random_number());
    // A random beginning might look like that of a promotion.
    as.own.cluster = cluster::links::recovered_from(
      as.own.cluster, static_cast<std::uint32_t>(random_number()));
    identity.voters = 1;
    as.log(cluster::links::severity::info,
           "this node bootstraps the cluster with "
             + std::string{owner == storage::data_owner::alone
                             ? "its existing data"
                             : "no data"}
             + "; the other nodes join it");
  }
  identity.cluster = cluster::links::to_string(as.own.cluster);
  const auto data = storage::begin_life(directory, layout.count, identity);
  const auto id = read_cluster_id(data.cluster);
  if (!id)
    throw std::runtime_error(
      directory + "/format contains no cluster identifier: restore that file");
  as.data_version = storage::data_format::read(directory).cluster_version();
  as.own.cluster = *id;
  as.saved_list = read_member_list(directory, *id);
  as.own.incarnation = data.starts;
  as.voters = data.voters != 0 ? data.voters : as.nodes.size();
  return begins && owner == storage::data_owner::nobody;
}

} // namespace troupe::server
