#include "admin/ctl/ctl_jobs.hpp"

#include "admin/ctl/ctl_files.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <cstdio>
#include <sstream>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace job_text {

using server::text_in;

/// Boost.JSON would write 0.5 as 5E-1.
std::string percent(const json::value& number) {
  std::ostringstream text;
  text << number.to_number<double>() << '%';
  return text.str();
}

std::vector<std::string> with_count_names(std::vector<std::string> heading) {
  heading.insert(heading.end(), {"devices", "queued", "in progress",
                                 "succeeded", "failed", "canceled"});
  return heading;
}

std::vector<std::string> with_counts(std::vector<std::string> cells,
                                     const json::value& owner) {
  const auto& counts = owner.at("counts").as_object();
  const auto sum = [&](std::initializer_list<std::string_view> names) {
    std::uint64_t total = 0;
    for (const auto name : names)
      total += server::number_in(counts, name);
    return std::to_string(total);
  };
  cells.insert(cells.end(),
               {sum({"total"}), sum({"queued"}), sum({"in_progress"}),
                sum({"succeeded"}), sum({"failed", "rejected", "timed_out"}),
                sum({"canceled", "removed"})});
  return cells;
}

std::string stage_of(const json::object& subject) {
  return text_in(subject, "stage") + " of "
         + std::to_string(subject.at("stages").as_array().size());
}

std::string stage_table(const json::array& stages) {
  server::table rows(with_count_names({"stage", "scope"}));
  for (std::size_t i = 0; i < stages.size(); ++i) {
    const auto& stage = stages[i].as_object();
    rows.add(with_counts({std::to_string(i + 1),
                          stage.contains("percent")
                            ? percent(stage.at("percent"))
                            : server::shortened(text_in(stage, "groups"), 60)},
                         stages[i]));
  }
  return rows.text();
}

std::string warning_about(const json::object& subject) {
  return subject.contains("counts_incomplete")
           ? "the counts are incomplete, because a shard does not answer\n"
           : "";
}

std::string approval_limit(const json::value& limit) {
  return limit.is_null() ? "off"
                         : "above " + json::serialize(limit) + " devices";
}

std::string proposal_table(const json::object* approval) {
  if (approval == nullptr || !approval->contains("proposal"))
    return {};
  const auto& proposal = approval->at("proposal").as_object();
  server::table rows({"setting", "in force", "proposed"});
  for (const auto& row : proposal.at("changes").as_array()) {
    const auto cell = [&row](std::string_view key) {
      return row.at(key).is_null() ? std::string{"none"}
                                   : text_in(row.as_object(), key);
    };
    rows.add({cell("setting"), cell("from"), cell("to")});
  }
  return "\nthese changes wait for an approval, proposed by "
         + server::printable(text_in(proposal, "by")) + ":\n" + rows.text();
}

} // namespace job_text
} // namespace

std::optional<ctl_failure> prepare_job(json::object& with) {
  return read_file_into(with, std::size_t{1} << 20);
}

int preview_to_end(const ctl_exchange& ask, const json::object& with,
                   bool as_json) {
  auto asked = with;
  json::array rows;
  std::uint64_t outside_stages = 0;
  for (std::uint64_t count = 0;;) {
    auto got = ask(asked);
    if (const auto* why = std::get_if<ctl_failure>(&got))
      return tell_failure(*why);
    auto& answer = std::get<json::value>(got);
    auto& page = answer.as_object();
    const auto& meta = page.at("meta").as_object();
    count += server::number_in(page, "count");
    outside_stages += server::number_in(page, "outside_stages");
    for (auto& row : page.at("data").as_array())
      if (rows.size() < server::number_in(meta, "limit"))
        rows.push_back(std::move(row));
    if (!meta.contains("cursor")) {
      page.at("count") = count;
      page.at("outside_stages") = outside_stages;
      page.at("data") = std::move(rows);
      std::fputs(answer_text(answer, as_json, print_preview).c_str(), stdout);
      return server::exit_success;
    }
    asked["cursor"] = server::text_in(meta, "cursor");
  }
}

std::string print_preview(const json::value& answer) {
  server::table rows({"name", "kind", "group", "status"});
  for (const auto& row : answer.at("data").as_array()) {
    const auto cell = [&](std::string_view key) {
      return server::text_in(row.as_object(), key);
    };
    rows.add({cell("name"), cell("kind"), cell("group"), cell("status")});
  }
  const auto outside = server::number_in(answer.as_object(), "outside_stages");
  return "devices: " + server::text_in(answer.as_object(), "count")
         + (outside == 0
              ? ""
              : "\nin no stage, and left out: " + std::to_string(outside))
         + "\napproval: "
         + job_text::approval_limit(answer.at("max_devices_without_approval"))
         + "\n\n" + rows.text();
}

std::string print_approval_rule(const json::value& answer) {
  const auto& own = answer.at("max_devices");
  const auto& effective = answer.at("effective_max_devices");
  auto text = "approval: " + job_text::approval_limit(own) + '\n';
  if (effective != own)
    text += "head office: " + job_text::approval_limit(effective) + '\n';
  if (const auto* proposal = answer.as_object().if_contains("proposal"))
    text += "proposed: " + job_text::approval_limit(proposal->at("max_devices"))
            + ", by "
            + server::printable(server::text_in(proposal->as_object(), "by"))
            + "; a second person has to ask for the same\n";
  return text;
}

std::string print_job(const json::value& answer) {
  const auto& subject = answer.as_object();
  const auto* shown = subject.if_contains("approval");
  const auto* approval = shown == nullptr ? nullptr : shown->if_object();
  // An approver has to see all of the target and the document.
  const auto line_max = approval != nullptr && approval->contains("code")
                          ? std::string::npos
                          : std::size_t{1'024};
  std::string text;
  const auto add_line = [&](std::string_view name, const std::string& value) {
    if (!value.empty())
      text.append(name)
        .append(": ")
        .append(server::printable(server::shortened(value, line_max)))
        .append("\n");
  };
  for (const auto* key :
       {"id", "namespace", "description", "status", "reason", "target",
        "document", "desired", "files", "per_minute", "window", "timeout",
        "retries", "created_at", "ended_at"})
    add_line(key, server::text_in(subject, key));
  if (approval != nullptr)
    for (const std::string key :
         {"status", "devices", "earlier_devices", "added_devices",
          "spare_devices", "leaves_out_others", "code", "requested_by",
          "first_approved_by", "approved_by"})
      add_line(key.ends_with("_by") ? key : "approval " + key,
               server::text_in(*approval, key));
  const auto& advance = subject.at("advance_percent");
  add_line("advance", advance.is_null() ? "by hand"
                                        : "when " + job_text::percent(advance)
                                            + " of a stage have succeeded");
  if (const auto* rule = subject.at("abort").if_object())
    add_line("abort", "when " + job_text::percent(rule->at("failed_percent"))
                        + " of at least " + server::text_in(*rule, "min_ended")
                        + " ended executions have failed");
  add_line("stage", job_text::stage_of(subject));
  return text + '\n' + job_text::stage_table(subject.at("stages").as_array())
         + job_text::warning_about(subject)
         + job_text::proposal_table(approval);
}

std::string print_jobs(const json::value& answer) {
  auto heading =
    job_text::with_count_names({"id", "status", "created", "stage"});
  heading.emplace_back("namespace");
  server::table rows(std::move(heading));
  std::string warning;
  for (const auto& row : answer.at("data").as_array()) {
    const auto& subject = row.as_object();
    auto cells = job_text::with_counts(
      {server::text_in(subject, "id"), server::text_in(subject, "status"),
       server::text_in(subject, "created_at"), job_text::stage_of(subject)},
      row);
    cells.push_back(server::text_in(subject, "namespace"));
    rows.add(std::move(cells));
    if (warning.empty())
      warning = job_text::warning_about(subject);
  }
  return print_list(rows, answer) + warning;
}

std::string print_job_roster(const json::value& answer) {
  server::table rows({"name", "stage", "kind", "group"});
  for (const auto& row : answer.at("data").as_array()) {
    const auto cell = [&](std::string_view key) {
      return server::text_in(row.as_object(), key);
    };
    rows.add({cell("name"), cell("stage"), cell("kind"), cell("group")});
  }
  return print_list(rows, answer);
}

std::string print_executions(const json::value& answer) {
  server::table rows(
    {"job", "device", "status", "stage", "attempt", "updated", "details"});
  for (const auto& row : answer.at("data").as_array()) {
    const auto cell = [&](std::string_view key) {
      return server::text_in(row.as_object(), key);
    };
    const auto details = cell("status_details");
    rows.add({cell("job_id"), cell("device"), cell("status"), cell("stage"),
              cell("execution_number"), cell("updated_at"),
              details == "{}" ? "" : server::shortened(details, 100)});
  }
  return print_list(rows, answer);
}

std::string print_deleted_job(const json::value& answer) {
  return "the job " + server::text_in(answer.as_object(), "id")
         + " is deleted, with its executions\n";
}

} // namespace troupe::admin
