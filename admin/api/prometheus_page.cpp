#include "admin/api/prometheus_page.hpp"

#include <algorithm>
#include <cstdlib>

namespace troupe::admin {

namespace {

constexpr std::string_view help_line = "# HELP ";
constexpr std::string_view type_line = "# TYPE ";

/// Most gauges have no sum: they are about a machine, or about data that every
/// node has a replica of.
bool adds_up(std::string_view name, std::string_view type) {
  constexpr std::string_view of_clients[] = {
    "troupe_connections_count", "troupe_subscriptions_count",
    "troupe_messages_inflight_count", "troupe_messages_queued_count"};
  if (name.starts_with("troupe_cluster_")) // each node's view of the others
    return false;
  return type != "gauge" || std::ranges::count(of_clients, name) != 0;
}

/// @param node  has nothing that would have to be escaped.
std::string with_node(std::string_view series, std::string_view node) {
  const auto brace = series.find('{');
  const auto begin =
    std::string{series.substr(0, brace)} + "{node=\"" + std::string{node} + '"';
  if (brace == series.npos)
    return begin + '}';
  std::string labels{series.substr(brace + 1)};
  if (labels.starts_with("node="))
    labels.replace(0, 4, "peer");
  return begin + ',' + labels;
}

void add_sample(prometheus_page::family& to, const std::string& series,
                std::string_view value) {
  const auto [at, is_new] = to.places.try_emplace(series, to.samples.size());
  if (is_new)
    to.samples.push_back({series});
  to.samples[at->second].value +=
    std::strtod(std::string{value}.c_str(), nullptr);
}

} // namespace

prometheus_page::family* prometheus_page::find(std::string_view name) {
  const bool wanted = std::ranges::any_of(
    prefixes_, [&](std::string_view x) { return name.starts_with(x); });
  return wanted ? &families_[std::string{name}] : nullptr;
}

void prometheus_page::add(std::string_view node, std::string_view text) {
  std::string_view help;
  family* current = nullptr;
  bool labelled = false;
  while (!text.empty()) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    const auto space = line.rfind(' ');
    const auto head = line.substr(0, space);
    const auto last = line.substr(space + 1);
    if (line.starts_with(help_line)) {
      help = line;
    } else if (head.starts_with(type_line)) {
      const auto name = head.substr(type_line.size());
      labelled =
        how_ == mode::by_node || (how_ == mode::sums && !adds_up(name, last));
      current = find(name);
      if (current != nullptr)
        current->comments = std::string{help} + '\n' + std::string{line} + '\n';
    } else if (current != nullptr && space != line.npos) {
      add_sample(*current, labelled ? with_node(head, node) : std::string{head},
                 last);
    }
  }
}

} // namespace troupe::admin
