#include "admin/operations/audit_log.hpp"

#include "actors/observation/trace_event.hpp"
#include "admin/operations/worker_pool.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"
#include "protocol/safe_text.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <future>
#include <string_view>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// Proposals wait in memory while there is no majority, so they are limited.
constexpr std::size_t proposals_max = 256;
constexpr std::chrono::seconds proposal_retry{30};
/// A node whose disk hangs must still answer, for example to a drain.
constexpr std::chrono::seconds change_write_timeout{2};
constexpr std::size_t unwritten_changes_max = 4'096;

constexpr std::size_t value_max = 4'096; ///< bytes of what is noted as text

bool is_secret(std::string_view name) {
  constexpr std::array<std::string_view, 4> parts{"secret", "password", "pwd",
                                                  "token"};
  // The keys of shadows have any case, as in wifiPassword.
  const auto is_same_letter = [](char any, char lower) {
    return (any | 0x20) == lower;
  };
  return std::any_of(parts.begin(), parts.end(), [&](std::string_view x) {
    return std::search(name.begin(), name.end(), x.begin(), x.end(),
                       is_same_letter)
           != name.end();
  });
}

} // namespace

/// The work that other threads hand to the audit log's threads. It has a mutex
/// of its own, because a reactor must not wait for a query.
struct audit_log::inbox {
  template <class F>
  void wake_after(F update) {
    const std::lock_guard lock(mutex);
    update();
    has_work = true;
    woken.notify_one();
  }
  void wake() {
    wake_after([] {});
  }

  std::mutex mutex;
  std::condition_variable woken;
  bool has_work = true;
  bool is_stopped = false;
  std::vector<actors::record_update> changes;
  /// Appends to the file of changes, so that replication goes on meanwhile.
  worker_pool change_writer{1, unwritten_changes_max};
};

audit_log::audit_log(std::filesystem::path file, std::string node)
  : node_(std::move(node)),
    instance_(base::to_hex(base::random_bytes(4))),
    files_(std::move(file)),
    inbox_(std::make_shared<inbox>()) {}

audit_log::~audit_log() { stop(); }

void audit_log::start(actors::record_board& records, error_handler on_error) {
  records_.emplace(records, audit_records);
  on_error_ = std::move(on_error);
  {
    const std::lock_guard lock(mutex_);
    for (const auto& record : records_->all())
      insert_replicated(record.value);
  }
  for (std::size_t i = 0; i != audit_kind_names.size(); ++i)
    load_file(static_cast<audit_kind>(i));
  records_->watch([to = inbox_](actors::record_update update) {
    to->wake_after([&] {
      if (!to->is_stopped)
        to->changes.push_back(std::move(update));
    });
  });
  thread_ = std::thread([this] { run(); });
}

void audit_log::stop() {
  inbox_->change_writer.join();
  if (!thread_.joinable())
    return;
  inbox_->wake_after([this] { inbox_->is_stopped = true; });
  thread_.join();
  {
    const std::lock_guard lock(mutex_);
    for (const auto& event : throttle_.flush())
      create(event);
  }
  write_events();
}

void audit_log::load_file(audit_kind kind) {
  const auto text = files_.read(kind);
  if (!text)
    return on_error_("cannot read the audit log: " + text.error().message);
  const std::lock_guard lock(mutex_);
  for (std::string_view rest = *text; !rest.empty();) {
    const auto line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    if (auto entry = audit_entry::parse(line, node_))
      insert_own(std::move(*entry));
  }
}

// ---- new entries -----------------------------------------------------------

void audit_log::add(json::object&& change, audit_kind kind) {
  std::unique_lock lock(mutex_);
  const auto line = create(kind, std::move(change));
  lock.unlock();
  inbox_->wake();
  const auto written = std::make_shared<std::promise<void>>();
  const auto finished = written->get_future();
  const auto append = [this, kind, line, written] {
    write(kind, line);
    written->set_value();
  };
  if (inbox_->change_writer.submit(append))
    finished.wait_for(change_write_timeout);
  else
    append();
}

void audit_log::await_replication() {
  std::unique_lock lock(mutex_);
  const auto id = last_change_id_;
  replicated_.wait_for(lock, std::chrono::seconds{1},
                       [&] { return !unreplicated_.contains(id); });
}

void audit_log::note(audit_event event) {
  const std::lock_guard lock(mutex_);
  if (const auto admitted = throttle_.admit(std::move(event), clock::now())) {
    create(*admitted);
    inbox_->wake();
  }
}

void audit_log::create(const audit_event& event) {
  json::object fields{{"at", actors::utc_of(base::wall_ms())},
                      {"who", event.who},
                      {"from", event.from},
                      {"method", event.method},
                      {"path", event.path},
                      {"before", nullptr},
                      {"after", nullptr},
                      {"status", event.status},
                      {"count", event.count}};
  if (!event.detail.empty())
    fields["detail"] = event.detail;
  unwritten_[static_cast<std::size_t>(event.kind)] +=
    create(event.kind, std::move(fields));
}

std::string audit_log::create(audit_kind kind, json::object&& fields) {
  // The sequence number has a fixed width, so that ids sort as texts.
  constexpr std::uint64_t first_sequence = 1'000'000'000;
  auto id = server::text_in(fields, "at") + '-'
            + std::to_string(first_sequence + ++sequence_) + '-' + instance_;
  fields["id"] = id;
  fields["kind"] = to_string(kind);
  fields["node"] = node_;
  if (records_changes(kind))
    last_change_id_ = std::move(id);
  const auto line = json::serialize(fields);
  if (auto entry = audit_entry::parse(line, node_))
    insert_own(std::move(*entry));
  return line + '\n';
}

void audit_log::insert_own(audit_entry entry) {
  if (index_.contains(entry) || obsolete_ids_.contains(entry.id))
    return;
  unreplicated_.emplace(entry.id, unreplicated_entry{entry.line});
  insert(std::move(entry));
}

void audit_log::insert_replicated(std::string_view line) {
  if (auto entry = audit_entry::parse(line, node_)) {
    unreplicated_.erase(entry->id);
    insert(std::move(*entry));
  }
}

void audit_log::insert(audit_entry entry) {
  for (auto& id : index_.insert(std::move(entry)))
    if (unreplicated_.erase(id) == 0)
      obsolete_ids_.insert(std::move(id));
}

audit_page audit_log::find(const audit_filter& filter, std::size_t skip,
                           std::size_t limit) const {
  const std::lock_guard lock(mutex_);
  return index_.find(filter, skip, limit);
}

// ---- the thread ------------------------------------------------------------

void audit_log::run() {
  for (;;) {
    std::vector<actors::record_update> changes;
    {
      std::unique_lock lock(inbox_->mutex);
      inbox_->woken.wait_for(lock, std::chrono::seconds{5},
                             [this] { return inbox_->has_work; });
      if (inbox_->is_stopped)
        return;
      inbox_->has_work = false;
      changes.swap(inbox_->changes);
    }
    for (const auto& change : changes) {
      const std::lock_guard lock(mutex_);
      if (change.value)
        insert_replicated(*change.value);
      else
        obsolete_ids_.erase(change.name);
    }
    replicated_.notify_all();
    {
      const std::lock_guard lock(mutex_);
      for (const auto& event : throttle_.expire(clock::now()))
        create(event);
    }
    replicate();
    write_events();
  }
}

void audit_log::write(audit_kind kind, const std::string& lines) {
  if (const auto written = files_.append(kind, lines); !written && on_error_)
    on_error_("cannot write the audit log: " + written.error().message);
}

void audit_log::write_events() {
  std::unique_lock lock(mutex_);
  const auto lines = std::exchange(unwritten_, {});
  lock.unlock();
  for (std::size_t i = 0; i != lines.size(); ++i)
    if (!lines[i].empty())
      write(static_cast<audit_kind>(i), lines[i]);
}

void audit_log::replicate() {
  const auto now = clock::now();
  const std::lock_guard lock(mutex_);
  bool has_proposed = false;
  std::size_t in_flight = 0;
  for (auto at = unreplicated_.begin();
       at != unreplicated_.end() && in_flight++ < proposals_max; ++at) {
    auto& entry = at->second;
    if (entry.proposed && now < *entry.proposed + proposal_retry)
      continue;
    entry.proposed = now;
    records_->propose(at->first, entry.line, 0);
    has_proposed = true;
  }
  // Every node drops the same entries. Only a node that adds records erases
  // them, so that one node does it in most cases.
  if (has_proposed)
    for (const auto& id : std::exchange(obsolete_ids_, {}))
      records_->propose(id, std::nullopt, actors::any_revision);
}

json::value without_secrets(const json::value& x) {
  if (const auto* all = x.if_array()) {
    json::array made;
    for (const auto& one : *all) {
      if (made.size() == 100)
        break;
      made.push_back(without_secrets(one));
    }
    return made;
  }
  if (const auto* all = x.if_object()) {
    json::object made;
    for (const auto& one : *all)
      made[one.key()] = is_secret({one.key().data(), one.key().size()})
                          ? json::value("******")
                          : without_secrets(one.value());
    return made;
  }
  if (const auto* text = x.if_string();
      text != nullptr && text->size() > value_max)
    return json::value(protocol::shortened(*text, value_max));
  return x;
}

} // namespace troupe::admin
