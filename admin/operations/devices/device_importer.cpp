#include "admin/operations/devices/device_importer.hpp"

#include "actors/devices/device_catalog.hpp"
#include "actors/shards/shared_state.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/devices/device_placement.hpp"
#include "admin/operations/errors.hpp"
#include "base/ascii.hpp"
#include "devices/rotation.hpp"
#include "devices/topics.hpp"
#include "protocol/hash.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <locale>
#include <map>
#include <thread>

namespace troupe::admin {

namespace {

constexpr std::size_t import_rows_max = 10'000'000;
/// A larger batch would keep the reactors from their clients for longer.
constexpr std::size_t import_batch_rows = 4'096;
constexpr std::size_t import_batch_bytes = std::size_t{8} << 20U;
/// A batch is repeated for this long, which covers the failure of a node.
constexpr std::chrono::seconds import_retry_time{60};
constexpr std::chrono::milliseconds import_retry_pause{200};
constexpr int import_conflicts_max = 5;

bool may_retry_import(const base::error& failure,
                      std::chrono::steady_clock::time_point deadline) {
  return failure.kind == base::error_kind::unavailable
         && std::chrono::steady_clock::now() <= deadline;
}

std::string unknown_columns_warning(const std::vector<std::string>& titles) {
  constexpr std::size_t shown_max = 10;
  std::string list;
  for (std::size_t i = 0; i < std::min(titles.size(), shown_max); ++i)
    list += (i == 0 ? "" : ", ") + devices::quoted_value(titles[i]);
  return "These columns are ignored: " + list
         + (titles.size() > shown_max ? " and others" : "")
         + ". The title of an attribute begins with attr., as in attr.model.";
}

/// With a wrong separator, the cell of the name has the whole row, including
/// its secret. Viewers can read reports.
/// The name therefore ends before any punctuation, also a full-width comma.
std::string reportable_name(std::string_view cell) {
  constexpr std::size_t size_max = 128;
  std::size_t size = 0;
  while (size < std::min(cell.size(), size_max)) {
    const auto lead = static_cast<unsigned char>(cell[size]);
    const bool is_han = lead >= 0xE4 && lead <= 0xE9;      // U+4000 to U+9FFF
    const bool is_accented = lead >= 0xC3 && lead <= 0xC9; // U+00C0 to U+027F
    const auto next = cell.substr(size, is_han ? 3 : is_accented ? 2 : 1);
    if (is_han || is_accented
          ? !protocol::is_valid_utf8(next)
          : !devices::is_device_name('a' + std::string{next}))
      break;
    size += next.size();
  }
  return std::string{cell.substr(0, size)};
}

/// Returns a warning if the row adds an attribute that the device has in
/// another letter case, and otherwise nothing.
std::string similar_attribute_warning(const devices::table_row& row,
                                      const devices::device& existing) {
  const auto& known = existing.settings.attributes;
  for (const auto& added : row.attributes) {
    if (added.second.empty() || known.contains(added.first))
      continue;
    for (const auto& other : known)
      if (base::equal_ignoring_case(other.first, added.first))
        return "Line " + std::to_string(row.line) + " adds the attribute "
               + devices::quoted_value(added.first) + " to a device that has "
               + devices::quoted_value(other.first)
               + ". If they are the same, correct the case of the title.";
  }
  return {};
}

} // namespace

device_importer::device_importer(actors::shared_state& node,
                                 devices::device_table table,
                                 device_import& progress)
  : node_(node),
    store_(node),
    table_(std::move(table)),
    progress_(progress),
    planner_(node, progress.options().tenant, progress.options().names_office,
             progress.options().replace_credentials) {}

base::result<void> device_importer::run() {
  if (const auto titles = table_.unknown_columns(); !titles.empty())
    recent_.warnings.push_back(unknown_columns_warning(titles));
  auto outcome = index_names();
  if (outcome && table_.is_export() && planner_.wants_namespaces())
    outcome = check_export();
  while (outcome && !progress_.is_canceled()) {
    publish_progress();
    auto rows = read_batch(table_);
    if (rows.empty())
      break;
    outcome = import_batch(rows);
  }
  if (without_credential_ != 0)
    recent_.warnings.push_back(
      "New devices without a secret, a certificate or a gateway: "
      + std::to_string(without_credential_)
      + ". To let them log in, import them again with a secret.");
  if (with_old_credential_ != 0)
    recent_.warnings.push_back(
      "Devices whose old secret or certificate still logs in until they have "
      "used the new one: "
      + std::to_string(with_old_credential_)
      + ". After a leak, import the file with --replace-credentials "
        "(replace_credentials=true in the API), which ends the old ones at "
        "once.");
  warn_of_skipped_gateways();
  publish_progress();
  return outcome;
}

// ---- the names of the whole file -------------------------------------------

base::result<void> device_importer::index_names() {
  auto table = table_;
  bool has_warned = false;
  while (const auto row = table.next()) {
    if (progress_.is_canceled())
      return {};
    if (lines_.size() == import_rows_max)
      return ops::invalid("the file has more than "
                          + std::to_string(import_rows_max)
                          + " rows; split it");
    lines_.emplace_back(protocol::hash64(row->name), row->line);
    if (!row->tenant.empty())
      planner_.note_named_namespace();
    // A stray quote turns the following devices into the text of one cell.
    if (row->spans_lines && !std::exchange(has_warned, true))
      recent_.warnings.push_back(
        "A cell in line " + std::to_string(row->line)
        + " has several lines. If that is not intended, check its quotes.");
  }
  std::sort(lines_.begin(), lines_.end());
  progress_.update(
    [this](device_import_report& report) { report.rows = lines_.size(); });
  return {};
}

std::size_t device_importer::first_line_of(std::string_view name) const {
  const std::pair<std::uint64_t, std::size_t> wanted{protocol::hash64(name), 0};
  const auto found = std::lower_bound(lines_.begin(), lines_.end(), wanted);
  return found != lines_.end() && found->first == wanted.first ? found->second
                                                               : 0;
}

base::result<void> device_importer::check_export() const {
  auto table = table_;
  while (!progress_.is_canceled()) {
    auto rows = read_batch(table);
    if (rows.empty())
      break;
    std::erase_if(rows, [](const open_row& open) {
      return !open.row.tenant.empty() || !open.row.problem.empty()
             || !devices::is_device_name(open.row.name);
    });
    const auto deadline = std::chrono::steady_clock::now() + import_retry_time;
    while (!rows.empty() && !progress_.is_canceled()) {
      auto outcome = check_office_rows(rows);
      if (outcome)
        break;
      if (!may_retry_import(outcome.error(), deadline))
        return outcome;
      std::this_thread::sleep_for(import_retry_pause);
    }
  }
  return {};
}

base::result<void> device_importer::check_office_rows(const batch& rows) const {
  std::vector<std::string> names;
  names.reserve(rows.size());
  for (const auto& open : rows)
    names.push_back(open.row.name);
  const auto found = store_.find_all(names);
  if (!found)
    return found.error();
  for (std::size_t i = 0; i < rows.size(); ++i)
    if (planner_.lacks_namespace(rows[i].row, !(*found)[i]))
      return ops::invalid(
        "nothing was imported, because line " + std::to_string(rows[i].row.line)
        + " of this export has no namespace; if all such rows are devices of "
          "the head office, pass --namespace @head-office, or "
          "?namespace=@head-office in the API");
  return {};
}

// ---- one batch -------------------------------------------------------------

device_importer::batch
device_importer::read_batch(devices::device_table& table) {
  batch rows;
  std::size_t bytes = 0;
  while (rows.size() < import_batch_rows && bytes < import_batch_bytes) {
    auto row = table.next();
    if (!row)
      break;
    bytes += row->bytes();
    rows.push_back({std::move(*row)});
  }
  return rows;
}

base::result<void> device_importer::import_batch(batch& rows) {
  for (auto& open : rows) {
    const auto& row = open.row;
    if (!row.problem.empty())
      refuse(open, row.problem);
    else if (!devices::is_device_name(row.name))
      refuse(open,
             "the name has to have 1 to 128 ASCII letters, digits, ':', '_', "
             "'-', '.' or '@'");
    else if (const auto first = first_line_of(row.name); first != row.line)
      refuse(open, "line " + std::to_string(first)
                     + " has the same name; remove one of the two");
  }
  const auto deadline = std::chrono::steady_clock::now() + import_retry_time;
  for (int conflicts = 0; !progress_.is_canceled();) {
    std::erase_if(rows, [](const open_row& open) { return open.is_settled; });
    if (rows.empty())
      break;
    if (conflicts == import_conflicts_max) {
      for (auto& open : rows)
        refuse(open, "other requests keep changing the device; try again");
      break;
    }
    auto outcome = plan_rows(rows);
    if (outcome && !progress_.options().dry_run)
      outcome = create_groups(rows);
    if (outcome)
      outcome = write_rows(rows);
    if (outcome)
      ++conflicts; // Only the rows that another request has changed are open.
    else if (!may_retry_import(outcome.error(), deadline))
      return outcome;
    else
      std::this_thread::sleep_for(import_retry_pause);
  }
  return {};
}

base::result<void> device_importer::plan_rows(batch& rows) {
  std::vector<std::string> names;
  names.reserve(rows.size());
  for (const auto& open : rows)
    names.push_back(open.row.name);
  const auto found = store_.find_all(names);
  if (!found)
    return found.error();
  std::vector<std::size_t> with_new_gateway;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const auto& existing = (*found)[i];
    plan_row(rows[i], existing ? &*existing : nullptr);
    const auto& gateway = rows[i].planned.settings.gateway;
    if (!rows[i].is_settled && !gateway.empty()
        && (!existing || existing->settings.gateway != gateway))
      with_new_gateway.push_back(i);
  }
  if (auto checked = check_gateways(rows, with_new_gateway); !checked)
    return checked;
  for (auto& open : rows)
    if (!open.is_settled && open.planned.lacks_group)
      if (const auto noted = planner_.note_missing_groups(open.row.group);
          !noted)
        refuse(open, noted.error().message);
  return {};
}

void device_importer::plan_row(open_row& open,
                               const devices::device* existing) {
  auto planned = planner_.plan(open.row, existing);
  if (!planned)
    return refuse(open, planned.error().message);
  open.planned = std::move(*planned);
  if (existing != nullptr && !has_warned_of_case_)
    if (auto warning = similar_attribute_warning(open.row, *existing);
        !warning.empty()) {
      recent_.warnings.push_back(std::move(warning));
      has_warned_of_case_ = true;
    }
  open.expected_id = existing != nullptr ? existing->id : 0;
  open.expected_version = existing != nullptr ? existing->version : 0;
  open.replaced.reset();
  if (existing != nullptr)
    open.replaced = existing->settings;
  if (existing == nullptr || open.planned.lacks_group
      || existing->settings != open.planned.settings) {
    open.disconnects =
      existing != nullptr
      && existing->presence.status == devices::presence_status::online
      && (open.planned.lacks_group
          || devices::invalidates_logins(existing->settings,
                                         open.planned.settings));
    return;
  }
  if (open.unanswered_creation)
    return accept(open, *open.unanswered_creation);
  open.is_settled = true;
  ++recent_.unchanged;
  with_old_credential_ += open.planned.keeps_old_credential ? 1 : 0;
}

/// A gateway that is not registered yet has to be a row of the file.
base::result<void>
device_importer::check_gateways(batch& rows,
                                const std::vector<std::size_t>& positions) {
  if (positions.empty())
    return {};
  std::vector<std::string> names;
  names.reserve(positions.size());
  for (const auto i : positions)
    names.push_back(rows[i].planned.settings.gateway);
  // Many rows name the same gateway.
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  const auto found = store_.find_all(names);
  if (!found)
    return found.error();
  for (const auto position : positions) {
    auto& open = rows[position];
    const auto i =
      static_cast<std::size_t>(std::lower_bound(names.begin(), names.end(),
                                                open.planned.settings.gateway)
                               - names.begin());
    const auto& gateway = (*found)[i];
    if (gateway ? gateway->settings.tenant != open.planned.settings.tenant
                : first_line_of(names[i]) == 0)
      refuse(open, "there is no gateway " + devices::quoted_value(names[i])
                     + " in the device's namespace; add a row for it");
    else if (!gateway)
      gateway_lines_.insert(first_line_of(names[i]));
  }
  return {};
}

base::result<void> device_importer::create_groups(batch& rows) {
  // The rows by their tenant and by the path of their group.
  std::map<std::string, std::map<std::string, std::vector<open_row*>>> waiting;
  for (auto& open : rows)
    if (!open.is_settled && open.planned.lacks_group)
      waiting[open.planned.settings.tenant][open.row.group].push_back(&open);
  for (const auto& [tenant, by_path] : waiting) {
    std::vector<std::string> paths;
    paths.reserve(by_path.size());
    for (const auto& entry : by_path)
      paths.push_back(entry.first);
    const auto groups = actors::ensure_group_paths(node_, paths, tenant);
    for (std::size_t i = 0; i < paths.size(); ++i) {
      const auto& group = groups[i];
      if (!group && group.error().kind == base::error_kind::unavailable)
        return group.error();
      for (auto* open : by_path.at(paths[i]))
        if (!group)
          refuse(*open, group.error().message);
        else if (group->tenant != tenant)
          refuse(*open, "the group has just been created for a tenant");
        else
          open->planned.settings.group = group->id;
    }
  }
  return {};
}

base::result<void> device_importer::write_rows(batch& rows) {
  std::map<std::uint16_t, std::vector<open_row*>> by_shard;
  for (auto& open : rows) {
    if (open.is_settled)
      continue;
    if (progress_.options().dry_run)
      accept(open, open.expected_id == 0);
    else if (auto ready = ops::prepare_device_name(node_, open.row.name);
             !ready)
      return ready;
    else
      by_shard[store_.shard_of(open.row.name)].push_back(&open);
  }
  std::vector<actors::shard_change> changes;
  std::vector<std::vector<open_row*>> written; // for each change
  for (const auto& [index, members] : by_shard)
    for (std::size_t first = 0; first < members.size();
         first += devices::change_items_max) {
      const auto end =
        std::min(members.size(), first + devices::change_items_max);
      devices::put_devices put;
      put.items.reserve(end - first);
      auto& part = written.emplace_back();
      for (auto i = first; i < end; ++i) {
        auto* open = part.emplace_back(members[i]);
        put.items.push_back({open->row.name, open->expected_id,
                             open->expected_version, open->planned.settings});
      }
      changes.emplace_back(index, devices::change{std::move(put)});
    }
  if (changes.empty())
    return {};
  const auto replies = store_.apply_all(std::move(changes));
  base::result<void> outcome;
  std::vector<open_row*> committed;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (!replies[i])
      outcome = replies[i].error();
    for (std::size_t k = 0; k < written[i].size(); ++k) {
      auto& open = *written[i][k];
      if (!replies[i])
        open.unanswered_creation = open.expected_id == 0;
      else if (const auto said = replies[i]->outcomes.at(k);
               said == devices::outcome::done
               || said == devices::outcome::unchanged)
        committed.push_back(&open);
    }
  }
  const auto confirmed = confirm_rows(committed);
  return outcome ? confirmed : outcome;
}

/// A row whose kind or group has just been deleted stays open, so it is planned
/// again.
base::result<void>
device_importer::confirm_rows(const std::vector<open_row*>& committed) {
  ops::refresh_catalog(node_);
  for (auto* open : committed) {
    const auto stands = ops::confirm_placement(
      node_, open->row.name, open->replaced, open->planned.settings);
    if (!stands)
      return stands.error();
    if (*stands)
      accept(*open, open->expected_id == 0);
  }
  return {};
}

// ---- the report ------------------------------------------------------------

void device_importer::accept(open_row& open, bool is_new) {
  open.is_settled = true;
  ++(is_new ? recent_.created : recent_.updated);
  recent_.disconnected += open.disconnects ? 1 : 0;
  with_old_credential_ += open.planned.keeps_old_credential ? 1 : 0;
  const auto& settings = open.planned.settings;
  if (is_new && settings.credentials.empty() && settings.gateway.empty())
    ++without_credential_;
}

void device_importer::refuse(open_row& open, std::string message) {
  open.is_settled = true;
  ++recent_.failed;
  skipped_lines_.push_back(open.row.line);
  recent_.errors.push_back(
    {open.row.line, reportable_name(open.row.name), std::move(message)});
}

void device_importer::warn_of_skipped_gateways() {
  const auto skipped = std::find_if(
    skipped_lines_.begin(), skipped_lines_.end(),
    [this](std::size_t line) { return gateway_lines_.contains(line); });
  if (skipped != skipped_lines_.end())
    recent_.warnings.push_back(
      "Line " + std::to_string(*skipped)
      + " was skipped, but other rows name its device as their gateway.");
}

void device_importer::publish_progress() {
  auto recent = std::exchange(recent_, {});
  std::sort(recent.errors.begin(), recent.errors.end(),
            [](const auto& a, const auto& b) { return a.line < b.line; });
  progress_.update([&](device_import_report& report) {
    report.created += recent.created;
    report.updated += recent.updated;
    report.disconnected += recent.disconnected;
    report.unchanged += recent.unchanged;
    report.failed += recent.failed;
    report.groups_created = planner_.missing_groups();
    for (auto& error : recent.errors)
      if (report.errors.size() < device_import_report::errors_max)
        report.errors.push_back(std::move(error));
    std::move(recent.warnings.begin(), recent.warnings.end(),
              std::back_inserter(report.warnings));
  });
}

} // namespace troupe::admin
