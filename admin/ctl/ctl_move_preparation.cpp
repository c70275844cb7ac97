#include "admin/ctl/ctl_move_preparation.hpp"

#include "admin/ctl/ctl_files.hpp"
#include "admin/ctl/ctl_move.hpp"
#include "admin/move/preparation.hpp"
#include "admin/operations/errors.hpp"
#include "base/ascii.hpp"
#include "base/csv.hpp"
#include "base/text_file.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>
#include <cstdio>
#include <set>
#include <unistd.h>

namespace troupe::admin {

namespace {
namespace move_preparation {

namespace json = boost::json;
using server::number_in;
using server::text_in;

struct finding_kind {
  std::string_view name;
  bool is_error;
  std::string_view meaning; ///< It is followed by a colon and the number.
};

constexpr finding_kind check_kinds[] = {
  {"link_down", true, "Links that have not delivered their messages in time"},
  {"link_limited", true,
   "Sessions of the link for which the other broker drops messages; give the "
   "link a listener whose zone has max_mqueue_len = 0"},
  {"user_missing", true, "Clients that cannot log in here"},
  {"topics_change", true, "Clients whose tenant would change their topics"},
  {"subscription_ambiguous", true,
   "Subscriptions that the other broker does not list exactly"},
  {"subscription_refused", true, "Subscriptions that are refused here"},
  {"publish_refused", true, "Recently published topics that are refused here"},
  {"not_linked", false,
   "Subscriptions that move.topics does not cover, so they get only the "
   "messages of their own side"},
  {"on_both_sides", false, "Client IDs that have a session on both sides"},
  {"rule_there", false,
   "Rules of the other broker that get the linked messages of both sides"},
  {"rule_here", false,
   "Rules of this broker that get the linked messages of both sides"}};

constexpr finding_kind retained_kinds[] = {
  {"refused", true,
   "Not stored, because of the limits of [retainer] or of a tenant"},
  {"absent", false, "No retained message came from the other broker"},
  {"deleted", false,
   "An earlier copy was deleted, because the other broker has no message"},
  {"not_linked", false,
   "Copied, but move.topics does not cover later changes"}};

/// Counts all findings, and keeps the first ones of each kind.
class finding_list {
public:
  finding_list(std::span<const finding_kind> kinds, const json::object& with)
    : kinds_{kinds} {
    if (const auto* limit = with.if_contains("limit"))
      field_codec::decode(*limit, limit_);
  }

  std::uint64_t count(std::string_view kind) const {
    return number_in(counts_, kind);
  }

  void add(json::object finding) {
    const auto kind = text_in(finding, "kind");
    const auto before = count(kind);
    counts_[kind] = before + 1;
    if (before < limit_
        && std::ranges::count(kinds_, kind, &finding_kind::name) != 0)
      shown_.push_back(std::move(finding));
  }

  /// Prints the findings, and then `summary` or the members of `totals`.
  /// @returns the exit code.
  int print(json::object totals, const std::string& summary,
            bool as_json) const {
    std::string text;
    bool has_errors = false;
    for (const auto& kind : kinds_)
      if (count(kind.name) != 0) {
        has_errors |= kind.is_error;
        text += section_of(kind);
      }
    totals["counts"] = counts_;
    totals["data"] = shown_;
    text = as_json ? server::printable_json(json::serialize(totals))
                   : text + summary;
    std::puts(text.c_str());
    return has_errors ? server::exit_failure : server::exit_success;
  }

private:
  std::string section_of(const finding_kind& kind) const {
    auto text = (kind.is_error ? "Error: " : "Note: ")
                + std::string{kind.meaning} + ": "
                + std::to_string(count(kind.name)) + '\n';
    for (const auto& one : shown_)
      if (const auto& row = one.get_object();
          text_in(row, "kind") == kind.name) {
        const auto detail = text_in(row, "detail");
        text += "  " + server::printable(text_in(row, "name"))
                + (detail.empty() ? "" : "  " + server::printable(detail))
                + '\n';
      }
    return count(kind.name) > limit_ ? text + "  and more; see --limit\n"
                                     : text;
  }

  std::span<const finding_kind> kinds_;
  std::size_t limit_ = 20;
  json::object counts_;
  json::array shown_;
};

void show_progress(std::uint64_t done, std::string_view unit) {
  if (::isatty(STDERR_FILENO) != 0)
    std::fputs((std::to_string(done) + ' ' + std::string{unit} + '\r').c_str(),
               stderr);
}

int check_to_end(const ctl_exchange& ask, const json::object& with,
                 bool as_json) {
  finding_list findings{check_kinds, with};
  json::object unchecked;
  json::object totals;
  auto asked = with;
  for (const std::string_view list : {"clients", "subscriptions"}) {
    asked["of_subscriptions"] = list == "clients" ? "false" : "true";
    std::uint64_t count = 0;
    bool has_next = true;
    for (std::size_t page = 1; has_next; ++page) {
      asked["page"] = std::to_string(page);
      const auto got = ask(asked);
      if (const auto* why = std::get_if<ctl_failure>(&got))
        return tell_failure(*why);
      const auto& step = std::get<json::value>(got).as_object();
      for (const auto& one : step.at("findings").as_array())
        findings.add(one.as_object());
      for (const auto& one : step.at("unchecked").as_object()) {
        const auto before = number_in(unchecked, one.key());
        unchecked[one.key()] = before + one.value().to_number<std::uint64_t>();
      }
      show_progress(count += number_in(step, "count"), list);
      has_next = step.at("hasnext").as_bool();
    }
    totals[list] = count;
  }
  auto summary = "Checked " + text_in(totals, "clients") + " clients and "
                 + text_in(totals, "subscriptions")
                 + " subscriptions of the other broker.";
  for (const auto& one : unchecked)
    summary += one.key() == "rules"
                 ? " Its rules could not be read."
                 : " Not checked: the " + std::string{one.key()} + " of "
                     + text_in(unchecked, one.key()) + " clients.";
  totals["unchecked"] = std::move(unchecked);
  return findings.print(std::move(totals), summary, as_json);
}

/// The separator and the position of the column `topic`, if the line names one.
std::optional<std::pair<char, std::size_t>>
topic_column(std::string_view line) {
  for (const char separator : base::csv_separators)
    if (const auto cells = base::csv_row(line, separator))
      for (std::size_t i = 0; i < cells->size(); ++i)
        if (base::equal_ignoring_case((*cells)[i].trimmed(), "topic"))
          return std::pair{separator, i};
  return std::nullopt;
}

/// Reads a topic from each line, or from the column `topic` of a table. Both
/// brokers have their own topics below `$SYS/`, which are left out.
base::result<std::vector<std::string>> read_topics(std::string_view text) {
  std::vector<std::string> topics;
  std::optional<std::pair<char, std::size_t>> column;
  bool is_first = true;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    text.remove_prefix(text.starts_with("\r\n") ? 2 : text.empty() ? 0 : 1);
    if (line.find_first_not_of(" \t,;\"") == std::string_view::npos
        || (is_first && line.starts_with("sep=")))
      continue;
    if (std::exchange(is_first, false)) {
      column = topic_column(line);
      if (column)
        continue;
    }
    // Without a heading, a comma belongs to the topic.
    const auto place = column.value_or(std::pair{'\n', 0});
    const auto cells = base::csv_row(line, place.first);
    auto topic = cells && place.second < cells->size()
                   ? (*cells)[place.second].trimmed()
                   : std::string{column ? "" : line};
    if (!protocol::is_valid_topic_name(topic))
      return ops::invalid(
        "line " + std::to_string(number) + ": "
        + ops::in_quotes(server::shortened(line, 100))
        + " has no topic name without + and #; emqx_ctl retainer topics lists "
          "the names");
    if (!topic.starts_with("$SYS/"))
      topics.push_back(std::move(topic));
  }
  std::ranges::sort(topics);
  topics.erase(std::unique(topics.begin(), topics.end()), topics.end());
  if (topics.empty())
    return ops::invalid("it lists no topic outside $SYS/");
  return topics;
}

/// The other broker's list lacks the topics whose messages it has deleted.
std::optional<ctl_failure>
add_earlier_copies(const ctl_exchange& ask, json::object asked,
                   std::vector<std::string>& topics) {
  std::set<std::string> all(std::from_range, topics);
  std::string after;
  do {
    asked["copies_after"] = after;
    const auto got = ask(asked);
    if (const auto* why = std::get_if<ctl_failure>(&got))
      return *why;
    const auto& page = std::get<json::value>(got).as_object();
    for (const auto& topic : page.at("copies").as_array())
      all.emplace(topic.as_string());
    after = text_in(page, "after");
  } while (!after.empty());
  topics.assign_range(all);
  return std::nullopt;
}

int copy_to_end(const ctl_exchange& ask, const json::object& with,
                bool as_json) {
  constexpr std::size_t file_bytes_max = std::size_t{1} << 30;
  const auto file = text_in(with, "file");
  std::string bytes;
  if (const auto failure = read_bytes_into(bytes, file, file_bytes_max))
    return tell_failure(*failure);
  const auto decoded = base::decode_text(
    std::move(bytes), {text_in(with, "encoding"), base::named_with::option});
  auto topics = decoded ? read_topics(decoded->text) : decoded.error();
  if (!topics)
    return tell_failure({server::exit_usage, server::printable(file) + ": "
                                               + topics.error().message});
  if (const auto failure = add_earlier_copies(ask, with, *topics))
    return tell_failure(*failure);
  finding_list findings{retained_kinds, with};
  auto asked = with;
  for (std::size_t done = 0; done < topics->size();) {
    auto& text = asked["text"].emplace_string();
    for (std::size_t i = 0;
         i < ops::copy_retained::topics_max && done < topics->size(); ++i)
      text.append((*topics)[done++]).push_back('\n');
    const auto got = ask(asked);
    if (const auto* why = std::get_if<ctl_failure>(&got))
      return tell_failure(*why);
    for (const auto& one : std::get<json::value>(got).at("topics").as_object())
      findings.add({{"kind", one.value()}, {"name", one.key()}});
    show_progress(done, "topics");
  }
  const int code = findings.print(
    {{"topics", topics->size()}},
    "Copied "
      + std::to_string(findings.count("copied") + findings.count("not_linked"))
      + " of " + std::to_string(topics->size()) + " retained messages. "
      + std::to_string(findings.count("kept"))
      + " topics have kept a message that was published here.",
    as_json);
  return findings.count("absent") == topics->size() ? server::exit_failure
                                                    : code;
}

constexpr ctl_argument findings_option{
  "--limit", "limit", "The most rows of each kind; 20 by default"};
constexpr ctl_argument check_arguments[] = {
  {"--like", "like", "Only clients with this text in their identifier",
   ctl_argument::kind::filter},
  {"--page-size", "page_size",
   "The rows to ask the other broker for at once; 10000 by default"},
  groups_option,
  findings_option};
constexpr ctl_argument retained_arguments[] = {
  {"FILE", "file",
   "A topic in each line, as emqx_ctl retainer topics prints them, or a CSV "
   "file with the column topic"},
  encoding_option,
  findings_option};

constexpr ctl_command all[] = {
  {"move check",
   "List the other broker's clients that would fail here, and change nothing",
   check_arguments, runs<ops::check_move>, nullptr, nullptr, check_to_end},
  {"move retained",
   "Copy the other broker's retained messages, and update earlier copies",
   retained_arguments, runs<ops::copy_retained>, nullptr, nullptr,
   copy_to_end}};

} // namespace move_preparation
} // namespace

std::span<const ctl_command> ctl_move_preparation_commands() {
  return move_preparation::all;
}

} // namespace troupe::admin
