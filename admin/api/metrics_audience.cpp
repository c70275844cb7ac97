#include "admin/api/metrics_audience.hpp"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

namespace troupe::admin {

namespace {

/// Their values are the program's own words, or name the cluster's machines.
constexpr std::string_view open_labels[] = {
  "cause", "hop",        "kind",    "lane",   "le",   "node",
  "path",  "percentile", "reactor", "result", "site", "version"};

constexpr std::string_view alarm_series = "troupe_alarm_active{name=\"";

/// The name and the value, still escaped, of each label of a sample.
std::vector<std::pair<std::string_view, std::string_view>>
labels_of_sample(std::string_view line) {
  std::vector<std::pair<std::string_view, std::string_view>> labels;
  for (auto at = line.find('{'); at < line.size() && line[at] != '}';) {
    const auto equals = std::min(line.find('=', at), line.size());
    const auto value = std::min(equals + 2, line.size());
    auto end = value;
    while (end < line.size() && line[end] != '"')
      end += line[end] == '\\' ? 2U : 1U;
    labels.emplace_back(line.substr(at + 1, equals - at - 1),
                        line.substr(value, end - value));
    at = end + 1;
  }
  return labels;
}

/// An alarm's name is its kind, which a colon and a subject may follow.
std::string without_subject(std::string_view alarm) {
  const auto end = alarm.find(':', alarm_series.size());
  return end == std::string_view::npos
           ? std::string{alarm}
           : std::string{alarm.substr(0, end + 1)} + "\"} 1";
}

} // namespace

bool metrics_audience::sees(std::string_view sample) const {
  const auto labels = labels_of_sample(sample);
  if (!is_stranger_)
    return std::ranges::any_of(labels, [this](const auto& label) {
      return label.first == "namespace" && label.second == tenant_;
    });
  return std::ranges::all_of(labels, [](const auto& label) {
    return std::ranges::count(open_labels, label.first) != 0;
  });
}

std::string metrics_audience::filter(std::string page) const {
  if (!is_stranger_ && tenant_.empty())
    return page;
  std::string shown =
    is_stranger_ ? "# Series with names need an API key.\n" : "";
  std::set<std::string> alarms;
  for (std::string_view rest = page; !rest.empty();) {
    const auto line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    if (is_stranger_ && line.starts_with(alarm_series)) {
      if (const auto added = alarms.insert(without_subject(line)); added.second)
        shown.append(*added.first) += '\n';
    } else if (is_stranger_ && line == "troupe_metrics_names_hidden 0") {
      shown += "troupe_metrics_names_hidden 1\n";
    } else if (line.starts_with('#') || sees(line)) {
      shown.append(line) += '\n';
    }
  }
  return shown;
}

} // namespace troupe::admin
