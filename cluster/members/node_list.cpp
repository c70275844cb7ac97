#include "cluster/members/node_list.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <sstream>
#include <utility>

namespace troupe::cluster::members {

namespace {

constexpr std::array<std::string_view, 5> words{"member", "leaving", "removed",
                                                "lost", "edge"};

std::string name_all(const std::vector<known_node>& nodes) {
  std::string made;
  for (const auto& x : nodes)
    made += (made.empty() ? "" : ", ") + x.name;
  return made;
}

std::set<std::string> sites_among(const std::vector<known_node>& nodes) {
  std::set<std::string> sites;
  for (const auto& node : nodes)
    if (!node.site.empty())
      sites.insert(node.site);
  return sites;
}

void check_listed_site(const std::set<std::string>& known,
                       const std::string& site) {
  if (!is_site_name(site))
    throw list_refusal{
      "the name of a site must consist of letters, digits and . _ @ -"};
  if (known.size() >= 2 && !known.contains(site))
    throw list_refusal{"a cluster has at most two sites, and " + site
                       + " would be a third one: choose " + *known.begin()
                       + " or " + *known.rbegin()};
}

} // namespace

known_node as_listed_in(const std::vector<known_node>& nodes,
                        const known_node& node) {
  for (const auto& other : nodes)
    if (other.number == node.number && other.name == node.name)
      return other;
  return node;
}

node_list::node_list(const std::vector<known_node>& nodes) {
  for (const auto& x : nodes)
    all_.push_back({x});
  std::sort(all_.begin(), all_.end(), [](const auto& a, const auto& b) {
    return a.who.number < b.who.number;
  });
}

node_list::node_list(std::string_view text) {
  std::istringstream lines{std::string{text}};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream in{line};
    std::string word;
    std::uint64_t number = 0;
    entry x;
    in >> word >> number >> x.who.name >> x.who.address;
    const auto found = std::find(words.begin(), words.end(), word);
    if (!in || found == words.end() || number == 0)
      throw std::invalid_argument{"no list of nodes: " + line};
    in >> x.who.site; // A node without a site has no such word.
    x.is = static_cast<standing>(found - words.begin());
    x.who.number = links::node_id{number};
    all_.push_back(std::move(x));
  }
}

std::string node_list::text() const {
  std::string made;
  for (const auto& x : all_)
    made += std::string{words[static_cast<std::size_t>(x.is)]} + ' '
            + links::to_string(x.who.number) + ' ' + x.who.name + ' '
            + x.who.address + (x.who.site.empty() ? "" : " ") + x.who.site
            + '\n';
  return made;
}

std::vector<known_node> node_list::members() const {
  std::vector<known_node> made;
  for (const auto& x : all_)
    if (x.is == standing::member)
      made.push_back(x.who);
  return made;
}

const node_list::entry* node_list::find(links::node_id x) const noexcept {
  for (const auto& one : all_)
    if (one.who.number == x)
      return &one;
  return nullptr;
}

const node_list::entry* node_list::find(std::string_view name) const noexcept {
  // A later node may have the name of one that was removed.
  const entry* found = nullptr;
  for (const auto& one : all_)
    if (one.who.name == name && (found == nullptr || !one.is_gone()))
      found = &one;
  return found;
}

void node_list::join(const known_node& x) {
  if (!x.site.empty()) {
    const auto sites = sites_among(members());
    check_listed_site(sites, x.site);
    if (sites.empty())
      throw list_refusal{
        "node " + x.name + " cannot join the site " + x.site
        + ", because the cluster has no active site yet: first set "
          "cluster.site on its nodes, and restart them one by one"};
  }
  for (const auto& [who, is] : all_) {
    if (is == standing::leaving && who.number == x.number)
      throw list_refusal{"node " + who.name
                         + " is still leaving: try again when troupe ctl "
                           "cluster status does not list it any more"};
    if (is == standing::removed || is == standing::lost)
      continue;
    if (is == standing::edge && (who.number == x.number || who.name == x.name))
      throw list_refusal{"the edge node " + who.name + " has the number "
                         + links::to_string(who.number)
                         + ": choose another number and name, or first remove "
                           "it with troupe ctl cluster remove"};
    if (who.number == x.number && who.name == x.name
        && who.address == x.address)
      throw list_refusal{
        "node " + who.name
        + " is already a member; if it does not connect, check its log"};
    if (who.number == x.number && who.name == x.name)
      throw list_refusal{
        "node " + who.name + " has joined with the address " + who.address
        + ". To change it, start that node with " + x.address
        + " in its own entry of cluster.nodes; no further join is needed"};
    if (who.number == x.number || who.name == x.name
        || who.address == x.address)
      throw list_refusal{
        "node " + who.name + " has the number " + links::to_string(who.number)
        + " and the address " + who.address
        + ": each node needs its own number, name and address"};
  }
  std::erase_if(all_, [&](const entry& y) { return y.who.number == x.number; });
  remove_lost_at(x.address);
  const auto at = std::find_if(all_.begin(), all_.end(), [&](const entry& y) {
    return y.who.number > x.number;
  });
  all_.insert(at, {x});
}

void node_list::set_address(links::node_id number, const std::string& address) {
  for (auto& one : all_)
    if (one.who.number == number) {
      one.who.address = address;
      remove_lost_at(address);
    }
}

void node_list::set_site(links::node_id number, const std::string& site) {
  const auto sites = sites_among(members());
  for (auto& one : all_)
    if (one.who.number == number) {
      check_listed_site(sites, site);
      one.who.site = site;
    }
}

void node_list::remove_lost_at(const std::string& address) {
  for (auto& old : all_)
    if (old.is == standing::lost && old.who.address == address)
      old.is = standing::removed;
}

void node_list::leave(std::string_view name, const std::set<links::node_id>& up,
                      const site_record& sites) {
  const auto* found = find(name);
  if (found != nullptr && found->is == standing::lost) {
    all_[static_cast<std::size_t>(found - all_.data())].is = standing::removed;
    return;
  }
  if (found == nullptr || found->is != standing::member)
    throw list_refusal{"there is no node " + std::string{name}
                       + " in the cluster; its nodes are "
                       + name_all(members())};
  const auto number = found->who.number;
  auto rest = members();
  std::erase_if(rest, [&](const auto& x) { return x.number == number; });
  const bool has_standby_nodes =
    std::erase_if(rest, [&](const auto& x) { return sites.is_standby(x.site); })
    != 0;
  if (rest.empty() && has_standby_nodes)
    throw list_refusal{std::string{name}
                       + " is the last node of the active site and cannot be "
                         "removed: first run troupe ctl site switch"};
  std::vector<known_node> missing;
  for (const auto& x : rest)
    if (!up.contains(x.number))
      missing.push_back(x);
  if (rest.empty())
    throw list_refusal{
      std::string{name}
      + " is the last node of the cluster and cannot be removed: stop it "
        "instead; its data stays in its data directory"};
  if (2 * (rest.size() - missing.size()) <= rest.size())
    throw list_refusal{"without " + std::string{name}
                       + " there would be no majority: of " + name_all(rest)
                       + " these do not answer: " + name_all(missing)
                       + ". Start them first, or remove them first"};
  for (auto& x : all_)
    if (x.who.number == number)
      x.is = standing::leaving;
}

void node_list::left(links::node_id x) {
  for (auto& one : all_)
    if (one.who.number == x && one.is == standing::leaving)
      one.is = standing::removed;
}

std::string node_list::edge_conflict(links::node_id number,
                                     std::string_view name) const {
  for (const auto& [who, is] : all_) {
    const bool has_number = who.number == number && is != standing::removed;
    const bool has_name =
      who.name == name && is != standing::removed && is != standing::lost;
    if (has_number && has_name && is != standing::edge)
      return "node " + who.name
             + " is a storing member of the cluster: to make it an edge node, "
               "first remove it with troupe ctl cluster remove";
    if (has_number != has_name)
      return "node " + who.name + " has the number "
             + links::to_string(who.number) + ", so the edge node "
             + std::string{name} + " cannot enter with the number "
             + links::to_string(number)
             + ": give it its own node.name and cluster.number, or remove the "
               "other node with troupe ctl cluster remove";
  }
  return {};
}

void node_list::add_edge(links::node_id number, const std::string& name) {
  if (const auto conflict = edge_conflict(number, name); !conflict.empty())
    throw list_refusal{conflict};
  std::erase_if(all_, [&](const entry& y) { return y.who.number == number; });
  const auto at = std::find_if(all_.begin(), all_.end(), [&](const entry& y) {
    return y.who.number > number;
  });
  all_.insert(
    at, {{.number = number, .name = name, .address = "-"}, standing::edge});
}

void node_list::remove_edge(links::node_id number) {
  std::erase_if(all_, [&](const entry& y) {
    return y.who.number == number && y.is == standing::edge;
  });
}

void node_list::recover(links::node_id survivor, bool keeps_site) {
  const auto* found = find(survivor);
  const auto site = keeps_site && found != nullptr ? found->who.site : "";
  std::erase_if(all_, [](const entry& y) { return y.is == standing::edge; });
  for (auto& one : all_)
    if (one.who.number == survivor
        || (one.is == standing::member && !site.empty()
            && one.who.site == site))
      one.is = standing::member;
    else if (one.is != standing::removed)
      one.is = standing::lost;
}

} // namespace troupe::cluster::members
