#include "admin/operations/audit/audit_log.hpp"

#include "actors/node.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/node_storage.hpp"
#include "admin/operations/audit/audit_cache.hpp"
#include "base/ascii.hpp"
#include "base/background_task.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"
#include "protocol/safe_text.hpp"
#include "server/text/json_fields.hpp"
#include "shard/audit/audit_format.hpp"
#include "shard/streams/stream_codec.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <future>
#include <set>
#include <string_view>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr std::chrono::seconds audit_batch_retry{10};
constexpr std::chrono::seconds audit_size_check_interval{5};
/// Entries that nobody waits for gather so long, to save syncs and commits.
constexpr std::chrono::milliseconds audit_gathering_time{100};
/// A node whose disk hangs must still answer, for example to a drain.
constexpr std::chrono::seconds change_write_timeout{2};

constexpr std::size_t value_max = 4'096; ///< bytes of what is noted as text

bool is_secret(std::string_view name) {
  constexpr std::array<std::string_view, 4> parts{"secret", "password", "pwd",
                                                  "token"};
  if (name.ends_with("password_expired_time"))
    return false;
  // The keys of shadows have any case, as in wifiPassword.
  return std::any_of(parts.begin(), parts.end(), [&](std::string_view x) {
    return base::contains_ignoring_case(name, x);
  });
}

/// @param joined  as `audit_event::topics`
json::array distinct_topics(std::string_view joined) {
  std::set<std::string_view> seen;
  json::array topics;
  while (!joined.empty()) {
    const auto topic = joined.substr(0, joined.find('\0'));
    if (seen.insert(topic).second)
      topics.emplace_back(protocol::printable(topic));
    joined.remove_prefix(std::min(joined.size(), topic.size() + 1));
  }
  return topics;
}

/// Tells whether shard 0 has an entry. It reads each writer's mark once.
class stored_audit_entries {
public:
  explicit stored_audit_entries(actors::record_board& records)
    : table_(records, shard::audit_mark_prefix) {}

  bool operator()(const shard::audit_item& item) {
    auto at = marks_.find(item.writer);
    if (at == marks_.end())
      at =
        marks_.try_emplace(item.writer, table_.find(item.writer).value_or(""))
          .first;
    return at->second.covers(item);
  }

private:
  actors::text_table table_;
  std::map<std::string, shard::audit_mark> marks_;
};

/// Warns before a size limit removes entries that are to be kept by time.
void update_audit_alarm(actors::alarm_board& alarms,
                        const std::vector<shard::audit_chain>& chains) {
  constexpr std::string_view name = "audit_log_full";
  std::string full;
  for (const auto& chain : chains)
    if (shard::is_administrative(chain.sort)
        && chain.bytes > chain.max_bytes / 5 * 4)
      full.append(full.empty() ? "" : ", ")
        .append(shard::audit_chain_name(chain.tenant, chain.sort));
  if (full.empty())
    alarms.clear(name, base::wall_ms());
  else
    alarms.raise(name,
                 "these chains of the audit log use over 80 % of their limit, "
                 "at which they lose entries early: "
                   + full + "; raise it with troupe ctl audit set --max-size",
                 {std::pair{std::string{"chains"}, full}}, base::wall_ms());
}

void check_audit_sizes(actors::shared_state& node) {
  if (!node.options.storage)
    return;
  actors::ask_shard(node, shard::shared_records::shard, shard::audit_query{},
                    {actors::freshness::recent},
                    [&node](const actors::shard_answer_ptr& answer) {
                      if (const auto* found =
                            std::get_if<shard::audit_answer>(answer.get()))
                        update_audit_alarm(node.alarms, found->chains);
                    });
}

/// Erases some imported entries from the metadata.
/// @returns false if it is to be called again.
bool erase_audit_records(actors::record_board& records) {
  constexpr std::size_t erased_max = 1'000;
  std::vector<actors::record_update> erasures;
  for (auto& record : records.revisions(audit_records))
    if (erasures.size() < erased_max)
      erasures.push_back(
        {std::move(record.first), std::nullopt, actors::any_revision});
  if (erasures.empty())
    return true;
  // After a failure, the next start tries again.
  return !actors::text_table{records, {}}.put_all(std::move(erasures));
}

audit_log::local_matches match_audit_items(audit_cache::item_list items,
                                           const shard::audit_filter& filter,
                                           std::size_t limit) {
  std::erase_if(items, [&filter](const shard::audit_item* item) {
    return !shard::matches_audit_entry(filter, item->summary, item->tenant,
                                       item->devices);
  });
  std::sort(items.begin(), items.end(), [](const auto* a, const auto* b) {
    return a->summary < b->summary;
  });
  const auto is_same = [](const auto* a, const auto* b) {
    return a->summary == b->summary;
  };
  items.erase(std::unique(items.begin(), items.end(), is_same), items.end());
  audit_log::local_matches found{.count = items.size()};
  items.resize(std::min(items.size(), limit));
  for (const auto* item : items)
    found.newest.push_back(
      {item->summary.substr(0, shard::audit_rank_size), item->line});
  return found;
}

} // namespace

/// The work that other threads hand to the audit log's thread. It has a mutex
/// of its own, because a reactor must not wait for a query.
struct audit_log::inbox {
  template <class F>
  void wake_after(F update) {
    const std::lock_guard lock(mutex);
    update();
    has_work = true;
    task.wake();
  }
  void wake() {
    const std::lock_guard lock(mutex);
    if (!std::exchange(has_work, true))
      task.wake();
  }

  std::mutex mutex;
  bool has_work = true;
  bool have_sizes_changed = false;
  std::size_t waiters = 0; ///< callers that wait for their entries
  base::background_task task;
};

audit_log::audit_log(std::filesystem::path directory, std::string node)
  : node_(std::move(node)),
    instance_(base::to_hex(base::random_bytes(4))),
    files_(std::move(directory)),
    inbox_(std::make_shared<inbox>()) {}

audit_log::~audit_log() { stop(); }

void audit_log::start(actors::node& node, audit_error_handler on_error) {
  shared_ = &node.shared();
  on_error_ = std::move(on_error);
  cache_ = std::make_unique<audit_cache>(*shared_);
  auto* const disk = node.storage();
  files_.open(disk != nullptr ? disk->options().keys : nullptr, on_error_);
  files_.begin_encrypting();
  for (const auto prefix : {shard::audit_mark_prefix, shard::audit_limits_key})
    actors::text_table{shared_->records, prefix}.watch(
      [to = inbox_](const actors::record_update&) {
        to->wake_after([&] { to->have_sizes_changed = true; });
      });
  inbox_->task.start({"audit"}, [this] { return run(); });
}

void audit_log::stop() {
  if (!inbox_->task.is_running())
    return;
  const auto record_repeats = [this] {
    const std::lock_guard lock(mutex_);
    for (const auto& event : throttle_.flush())
      create(event);
  };
  record_repeats();
  // This node may never start again to send them from its files.
  if (!shared_->cut_off.load())
    await_replication();
  inbox_->task.stop();
  cache_->stop();
  record_repeats(); // Requests may have been refused during the wait.
  files_.close();
}

// ---- new entries -----------------------------------------------------------

void audit_log::add(json::object&& change, audit_kind kind) {
  {
    const std::lock_guard lock(mutex_);
    stamp(kind, change);
    // The file gets the whole line, however large it is.
    const auto line = json::serialize(change);
    auto entry = audit_entry::parse(line, node_);
    files_.add(entry ? entry->file() : to_string(kind), line);
    enqueue(std::move(entry));
  }
  inbox_->wake_after([this] { ++inbox_->waiters; });
  files_.flush().wait_for(change_write_timeout);
  inbox_->wake_after([this] { --inbox_->waiters; });
}

bool audit_log::await_replication() {
  inbox_->wake_after([this] { ++inbox_->waiters; });
  std::unique_lock lock(mutex_);
  const auto ticket = sequence_;
  const bool is_done = replicated_.wait_for(lock, std::chrono::seconds{1}, [&] {
    return is_imported_ && queue_.has_passed(ticket);
  });
  lock.unlock();
  inbox_->wake_after([this] { --inbox_->waiters; });
  return is_done;
}

void audit_log::note(audit_event event) {
  const std::lock_guard lock(mutex_);
  if (event.kind == audit_kind::command)
    create(event);
  else if (const auto first = throttle_.admit(std::move(event), clock::now()))
    create(*first);
}

void audit_log::stamp(audit_kind kind, json::object& fields) {
  fields["id"] =
    audit_id(server::text_in(fields, "at"), ++sequence_, instance_);
  fields["kind"] = to_string(kind);
  fields["node"] = node_;
  make_audit_fields_parsable(fields);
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
  const auto put = [&fields](const char* key, const std::string& given) {
    if (!given.empty())
      fields[key] = given;
  };
  put("detail", protocol::printable(event.detail)); // It may quote any bytes.
  put("namespace", event.tenant);
  put("device", event.device);
  put("receipt", event.receipt);
  if (auto topics = distinct_topics(event.topics); topics.size() > 1)
    fields["topics"] = std::move(topics);
  stamp(event.kind, fields);
  auto entry = audit_entry::from_fields(std::move(fields));
  if (entry)
    files_.add(entry->file(), entry->item.line);
  enqueue(std::move(entry));
  inbox_->wake();
}

void audit_log::enqueue(std::optional<audit_entry> entry) {
  if (!entry || !queue_.add(std::move(entry->item), sequence_))
    ++dropped_;
}

// ---- queries ---------------------------------------------------------------

audit_log::local_matches
audit_log::find_local(const shard::audit_filter& filter, std::size_t limit) {
  if (await_replication())
    return {};
  const std::lock_guard lock(mutex_);
  return match_audit_items(queue_.items(), filter, limit);
}

audit_log::local_matches
audit_log::find_cached(const shard::audit_filter& filter,
                       std::size_t limit) const {
  const std::lock_guard lock(mutex_);
  local_matches found;
  cache_->visit([&](const audit_cache::item_list& cached) {
    auto items = queue_.items();
    items.insert(items.end(), cached.begin(), cached.end());
    found = match_audit_items(std::move(items), filter, limit);
  });
  return found;
}

audit_log::statistics audit_log::stats() const {
  const std::lock_guard lock(mutex_);
  return {queue_.size(), dropped_, cache_ ? cache_->size() : 0};
}

// ---- the thread ------------------------------------------------------------

audit_log::clock::duration audit_log::run() {
  constexpr std::size_t gathered_max = 1'000;
  bool checks_sizes = false;
  {
    const std::lock_guard lock(inbox_->mutex);
    const auto now = clock::now();
    gathers_until_ = gathers_until_.value_or(now + audit_gathering_time);
    if (inbox_->has_work && inbox_->waiters == 0
        && last_stats_.waiting <= gathered_max && now < *gathers_until_)
      return *gathers_until_ - now;
    gathers_until_.reset();
    inbox_->has_work = false;
    checks_sizes = now >= next_size_check_
                   && std::exchange(inbox_->have_sizes_changed, false);
  }
  if (!is_imported_)
    import_earlier_entries();
  cache_->refresh();
  send_batches();
  replicated_.notify_all();
  std::unique_lock lock(mutex_);
  for (const auto& event : throttle_.expire(clock::now()))
    create(event);
  const bool has_moved_records = queue_.has_passed(0);
  lock.unlock();
  files_.flush();
  if (has_moved_records && !are_records_erased_)
    are_records_erased_ = erase_audit_records(shared_->records);
  if (checks_sizes) {
    next_size_check_ = clock::now() + audit_size_check_interval;
    check_audit_sizes(*shared_);
  }
  if (const auto before = std::exchange(last_stats_, stats());
      last_stats_.dropped != before.dropped)
    on_error_(std::to_string(last_stats_.dropped - before.dropped)
              + " audit entries are only in this node's files, because too "
                "many wait for shard 0; check troupe ctl cluster status");
  return std::chrono::seconds{5};
}

/// Queues what earlier processes have left in the files or in the metadata.
void audit_log::import_earlier_entries() {
  stored_audit_entries is_stored{shared_->records};
  std::vector<shard::audit_item> earlier;
  files_.read([&](std::string_view line) {
    // The queue has the entries of this process.
    if (auto entry = audit_entry::parse(line, node_);
        entry && !entry->id.ends_with(instance_) && !is_stored(entry->item))
      earlier.push_back(std::move(entry->item));
  });
  const actors::text_table records{shared_->records, audit_records};
  for (const auto& record : records.all())
    if (auto entry = audit_entry::parse(record.value, node_))
      earlier.emplace_back(std::move(entry->item)).is_from_record = true;

  const std::lock_guard lock(mutex_);
  queue_.add_earlier(std::move(earlier));
  is_imported_ = true;
}

void audit_log::send_batches() {
  std::unique_lock lock(mutex_);
  queue_.confirm(stored_audit_entries{shared_->records});
  if (queue_.is_sending() && clock::now() > sent_at_ + audit_batch_retry) {
    // Without a majority, further copies would only pile up in memory.
    lock.unlock();
    const actors::shard_queries probe{
      *shared_, {actors::freshness::current, std::chrono::seconds{1}}};
    const auto leader =
      probe.ask(shard::shared_records::shard, actors::status_query{});
    sent_at_ = clock::now();
    lock.lock();
    if (leader)
      queue_.send_again();
  }
  const auto batches = queue_.take_batches();
  lock.unlock();
  for (const auto& batch : batches) {
    sent_at_ = clock::now();
    shared_->records.put(std::string{shard::audit_batch_key},
                         shard::encode_audit_batch(batch), actors::any_revision,
                         {});
  }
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
