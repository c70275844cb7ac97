#include "admin/operations/jobs/job_definition.hpp"

#include "admin/operations/errors.hpp"
#include "admin/operations/jobs/job_fields.hpp"
#include "config/text.hpp"
#include "devices/changes.hpp"
#include "devices/desired_job.hpp"
#include "devices/job_document.hpp"
#include "devices/job_window.hpp"
#include "devices/shadow_node.hpp"
#include "devices/topics.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <limits>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace job_input {

constexpr std::size_t name_bytes_max = 2'048; ///< enough for a group's path
constexpr std::size_t description_bytes_max = 1'024;
constexpr std::size_t condition_bytes_max = 8'192;
constexpr std::size_t listed_devices_max = 10'000;
constexpr std::size_t stage_groups_max = 1'000;
constexpr std::uint32_t count_max = 100'000'000;
constexpr std::uint32_t retries_max = 10;
constexpr std::chrono::hours timeout_max{30 * 24};

base::result<json::value> parse(std::string_view text) {
  boost::system::error_code error;
  json::parser parser;
  const auto read = parser.write(text.data(), text.size(), error);
  if (error)
    return ops::invalid("the job is not valid JSON: " + error.message()
                        + " at byte " + std::to_string(read));
  return parser.release();
}

/// Reads the fields that may change while the job runs. `null` clears one.
void read_settings(const job_fields& fields, devices::job& subject) {
  if (fields.names("description"))
    subject.description =
      fields.text("description", description_bytes_max).value_or("");
  if (fields.names("per_minute"))
    subject.per_minute = fields.integer("per_minute", 1, count_max).value_or(0);
  if (fields.names("advance_percent"))
    subject.advance_share = fields.share("advance_percent", true);
  if (fields.names("window")) {
    const auto text = fields.text("window", 64);
    subject.window = text ? devices::read_window(*text) : std::nullopt;
    if (text && !subject.window)
      fields.refuse("window", "two different times and their offset from UTC, "
                              "such as 22:00-05:00+08:00");
  }
  if (fields.names("abort"))
    subject.abort_at.reset();
  if (fields.find("abort") != nullptr) {
    const auto rule = fields.inner("abort", {"failed_percent", "min_ended"});
    if (const auto share = rule.share("failed_percent", false))
      subject.abort_at = devices::abort_threshold{
        *share, rule.integer("min_ended", 1, count_max).value_or(1)};
    else
      rule.refuse("failed_percent", "given");
  }
}

/// Whether a value at `pointer` could select fewer devices than none does.
bool could_narrow(std::string_view pointer, const devices::job_target& target,
                  bool spans_tenants) {
  // Nothing limits listed devices: a group or a kind would add others.
  if (target.group.empty() && target.kind.empty() && target.where.empty())
    return false;
  if (pointer == "/namespace") // A group has one tenant.
    return spans_tenants && target.group.empty();
  return pointer != "/target/where" || target.names.empty();
}

/// Refuses an empty value that selects more devices than another one would. The
/// API drops `null` from the fields, so this reads the caller's own text.
void refuse_empty_selectors(const job_fields& fields,
                            const devices::job_target& target,
                            std::string_view text, bool spans_tenants) {
  const auto sent = parse(text);
  if (!sent)
    return;
  for (const std::string_view pointer :
       {"/namespace", "/target/group", "/target/kind", "/target/where"}) {
    if (!could_narrow(pointer, target, spans_tenants))
      continue;
    boost::system::error_code error;
    const auto* value = sent->find_pointer(pointer, error);
    if (value == nullptr || (!value->is_null() && *value != ""))
      continue;
    std::string name{pointer.substr(1)};
    std::replace(name.begin(), name.end(), '/', '.');
    fields.refuse(
      name, std::string{pointer == "/target/where" ? "a condition" : "a name"}
              + ", and not empty or null; leave the field out "
                "only if it shall not limit the job's devices");
  }
}

devices::job_target read_target(const job_fields& fields) {
  const auto inner =
    fields.inner("target", {"group", "kind", "devices", "where"});
  devices::job_target target{
    inner.text("group", name_bytes_max).value_or(""),
    inner.text("kind", name_bytes_max).value_or(""),
    inner.texts("devices", listed_devices_max),
    inner.text("where", condition_bytes_max).value_or("")};
  auto& names = target.names;
  constexpr std::string_view help =
    "an object with a group, a kind or devices, or with where";
  if (fields.find("target") == nullptr)
    fields.refuse_missing("target", help);
  else if (target.group.empty() && target.kind.empty() && names.empty()
           && target.where.empty())
    fields.refuse("target", help);
  if (!target.where.empty() && !names.empty())
    inner.refuse("where", "without devices, because a condition does not limit "
                          "the listed ones; write name IN ('a', 'b') instead");
  for (const auto& name : names)
    if (!devices::is_device_name(name))
      inner.refuse("devices", "names of devices, and "
                                + ops::in_quotes(server::shortened(name, 64))
                                + " is none");
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return target;
}

void read_stages(const job_fields& fields, devices::job& subject,
                 std::optional<base::error>& first_error) {
  const auto* value = fields.find("stages");
  if (value == nullptr)
    return;
  const auto* items = value->if_array();
  if (items == nullptr || items->size() > devices::queue_executions::stages_max)
    return fields.refuse("stages", "an array of at most 100 objects");
  if (!items->empty())
    subject.stages.resize(items->size());
  std::uint32_t reached_share = 0;
  for (std::size_t i = 0; i < items->size(); ++i) {
    const auto path = "stages[" + std::to_string(i) + ']';
    const job_fields inner{
      &(*items)[i], path, {"groups", "percent"}, first_error};
    auto& stage = subject.stages[i];
    stage.groups = inner.texts("groups", stage_groups_max);
    const auto share = inner.share("percent", false);
    if (stage.groups.empty() != share.has_value())
      fields.refuse(path, "an object with either groups or percent");
    if (!share)
      continue;
    if (*share <= reached_share)
      inner.refuse("percent", "above that of the earlier stages, because "
                              "percentages are cumulative");
    stage.share = reached_share = *share;
  }
}

std::uint32_t read_timeout_s(const job_fields& fields) {
  const auto text = fields.text("timeout", 64);
  if (!text)
    return 0;
  if (const auto timeout = config::read_duration(*text);
      timeout && *timeout >= std::chrono::seconds{1} && *timeout <= timeout_max)
    return static_cast<std::uint32_t>(
      std::chrono::ceil<std::chrono::seconds>(*timeout).count());
  fields.refuse("timeout", "a duration from 1s to 30d, such as 30m");
  return 0;
}

/// Reads the definition a second time, with a parser that keeps the text of
/// numbers.
std::string read_document(const job_fields& fields, std::string_view name,
                          std::string_view text) {
  devices::shadow_node root;
  const auto* node =
    devices::parse_shadow_json(text, root) == devices::parse_outcome::parsed
      ? root.find(name)
      : nullptr;
  std::string document;
  const auto* given = fields.find(name);
  if (given == nullptr)
    fields.refuse_missing(name, "a JSON object for the devices");
  else if (!given->is_object())
    fields.refuse(name, "a JSON object");
  else if (node == nullptr || !node->is_object())
    fields.refuse(name, "a JSON object whose numbers fit into a double");
  else
    devices::append_json(document, *node);
  if (document.size() > devices::job::document_bytes_max)
    fields.refuse(name, "at most 32768 bytes, and has "
                          + std::to_string(document.size())
                          + "; refer to a file with ${file:NAME}");
  return document;
}

/// Whether the values are wrapped as in a request to a shadow. A device may
/// well have a value of its own that is named `state`.
bool has_shadow_sections(const json::value& desired) {
  for (const std::string_view pointer :
       {"/state/desired", "/state/reported", "/desired", "/reported"}) {
    boost::system::error_code error;
    if (const auto* section = desired.find_pointer(pointer, error);
        section != nullptr && section->is_object())
      return true;
  }
  return false;
}

/// Tries the update on an empty shadow. The schemas of kinds come later.
void check_desired(const job_fields& fields, const devices::job& subject) {
  const auto payload = devices::desired_request(subject.document);
  const auto trial = devices::handle_shadow_request(
    {.topic = {devices::topic_kind::shadow_update}, .payload = payload});
  if (fields.find("document") != nullptr)
    fields.refuse("desired", "without a document; create two jobs instead");
  if (subject.document == "{}")
    fields.refuse("desired", "an object with at least one key");
  if (has_shadow_sections(*fields.find("desired")))
    fields.refuse("desired",
                  "the values alone, as in {\"volume\":7}, without "
                  "the state, desired or reported of a shadow update");
  if (!trial.updated)
    fields.refuse("desired",
                  "valid in a shadow: " + devices::refusal_text(trial));
  if (!devices::referenced_files(subject.document).empty())
    fields.refuse("desired", "without ${file:NAME}, because only the document "
                             "of a job gets signed URLs");
  if (subject.retries != 0)
    fields.refuse("retries", "0 with desired, because the desired state stays "
                             "until the device reports it");
}

job_fields definition_fields(const json::value& definition,
                             std::optional<base::error>& first_error) {
  return {&definition,
          "",
          {"id", "namespace", "description", "target", "document", "desired",
           "stages", "advance_percent", "per_minute", "window", "abort",
           "timeout", "retries"},
          first_error};
}

void read_reach(const job_fields& fields, devices::job& subject,
                std::string_view original, bool spans_tenants) {
  subject.tenant = fields.text("namespace", name_bytes_max).value_or("");
  subject.target = read_target(fields);
  refuse_empty_selectors(fields, subject.target, original, spans_tenants);
}

} // namespace job_input
} // namespace

base::result<devices::job> read_job_definition(std::string_view text,
                                               std::string_view original,
                                               bool spans_tenants) {
  const auto parsed = job_input::parse(text);
  if (!parsed)
    return parsed.error();
  std::optional<base::error> first_error;
  const auto fields = job_input::definition_fields(*parsed, first_error);
  devices::job subject;
  subject.id = fields.text("id", 64).value_or("");
  constexpr std::string_view id_help =
    "1 to 64 letters, digits and the characters : _ -";
  if (fields.find("id") == nullptr)
    fields.refuse_missing("id", id_help);
  else if (!devices::is_identifier(subject.id))
    fields.refuse("id", id_help);
  job_input::read_reach(fields, subject, original, spans_tenants);
  subject.sets_desired = fields.find("desired") != nullptr;
  subject.document = job_input::read_document(
    fields, subject.sets_desired ? "desired" : "document", original);
  job_input::read_stages(fields, subject, first_error);
  job_input::read_settings(fields, subject);
  subject.timeout_s = job_input::read_timeout_s(fields);
  subject.retries =
    fields.integer("retries", 0, job_input::retries_max).value_or(0);
  if (subject.sets_desired && !first_error)
    job_input::check_desired(fields, subject);
  if (first_error)
    return *first_error;
  return subject;
}

base::result<devices::job> read_job_target(std::string_view text,
                                           std::string_view original,
                                           bool spans_tenants) {
  const auto parsed = job_input::parse(text);
  if (!parsed)
    return parsed.error();
  std::optional<base::error> first_error;
  devices::job subject;
  const auto fields = job_input::definition_fields(*parsed, first_error);
  subject.id = fields.text("id", 64).value_or("");
  job_input::read_reach(fields, subject, original, spans_tenants);
  job_input::read_stages(fields, subject, first_error);
  if (first_error)
    return *first_error;
  return subject;
}

base::result<void> apply_job_changes(devices::job& subject,
                                     std::string_view text) {
  const auto parsed = job_input::parse(text);
  if (!parsed)
    return parsed.error();
  std::optional<base::error> first_error;
  const job_fields fields{&*parsed,
                          "",
                          {"version", "description", "advance_percent",
                           "per_minute", "window", "abort"},
                          first_error};
  auto changed = subject;
  job_input::read_settings(fields, changed);
  const auto version =
    fields.integer("version", 0, std::numeric_limits<std::uint32_t>::max());
  if (first_error)
    return *first_error;
  if (version && *version != subject.version)
    return ops::conflict("the job " + subject.name() + " has the version "
                         + std::to_string(subject.version) + ", and not "
                         + std::to_string(*version) + "; read it again");
  if (subject.has_ended())
    return ops::conflict("the job " + subject.name()
                         + " has ended, so it cannot be changed");
  if (changed != subject)
    ++changed.version;
  // The old window may have closed before the job's driver has noticed it.
  if (subject.window && changed.window != subject.window)
    changed.withdraw_offers();
  subject = std::move(changed);
  return {};
}

} // namespace troupe::admin
