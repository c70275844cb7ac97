#pragma once
// The rows of a shard in memory: written down, put back, and as text.

#include "shard/state/retained_scan.hpp"
#include "shard/state/row_codec.hpp"
#include "tests/shard/memory_rows.hpp"
#include "tests/shard/support.hpp"

#include <algorithm>
#include <deque>

namespace troupe::test {

/// As the times of these tests are stored.
inline const shard::time_base test_times{start_time, 1'700'000'000'000};

inline std::int64_t describe(time_point x) {
  return x == shard::never ? -1 : (x - start_time).count();
}

inline std::string describe(const message_ptr& x) {
  return text(x->topic(), '=', payload_of(*x), " qos ",
              static_cast<int>(x->qos()), x->retain() ? " retain" : "", " at ",
              describe(x->received_at()), " expires ",
              x->has_expiry() ? describe(x->expires_at()) : -1, " by ",
              x->publisher());
}

inline std::string describe(const std::vector<shard::cursor>& all) {
  std::string made;
  for (const auto& x : all)
    made += text(' ', x.shard, ':', x.sequence);
  return made;
}

inline std::string describe(const shard::session_record& of) {
  auto made = text("next ", of.next_packet_identifier,
                   of.published_qos2 ? " qos2" : "", " subscriptions");
  for (const auto& x : of.subscriptions)
    made += text(' ', x.share_name, ':', x.filter, ':',
                 static_cast<int>(x.options.maximum_qos), ':', x.identifier,
                 x.exclusive ? ":exclusive" : "");
  made += " kept";
  for (const auto& x : of.kept)
    made += text(' ', x.packet_identifier, ':', payload_of(*x.what.message),
                 ':', static_cast<int>(x.what.qos), ':', x.released);
  made += " awaiting";
  for (const auto& x : of.awaiting_release)
    made += text(' ', x.packet_identifier, ':', x.shard);
  made += " outbound";
  for (const auto& x : of.outbound)
    made += text(' ', x.packet_identifier, ':', x.position.shard, ':',
                 x.position.sequence, ':', static_cast<int>(x.now));
  return made + " cursors" + describe(of.cursors);
}

/// The rows of a shard, decoded.
class row_store final : public shard::row_target {
public:
  shard::applied_row at;
  std::map<std::string, shard::shared_record> records;
  std::map<std::string, shard::session_row> sessions;
  std::set<std::string> owned;
  std::map<std::uint32_t, shard::filter_name> filters;
  std::map<std::uint32_t, std::uint64_t> holder_counts;
  std::map<std::uint32_t, std::uint64_t> floors; ///< of filters
  std::map<std::pair<std::uint32_t, std::string>, shard::holder_row> holders;
  std::map<std::string, std::uint64_t> cursors;
  std::map<std::uint32_t, shard::group_row> groups;
  /// By sequence: what is on pages, for which filters.
  std::map<std::uint64_t, std::pair<message_ptr, std::set<std::uint32_t>>>
    messages;
  std::map<std::string, shard::retained_row> retained_messages;
  std::map<shard::timer_key, message_ptr> timers;
  std::set<std::string> exclusive; ///< "client filter"
  std::map<std::pair<std::uint16_t, std::uint64_t>, shard::forward_command>
    forwards;
  std::map<std::pair<std::string, std::uint16_t>, shard::inbound_row>
    inbound_publications;
  std::map<std::string, std::string> device_values; ///< encoded, by key

  row_store() = default;
  row_store(const memory_rows& from, std::uint16_t shard) {
    for (std::size_t i = 0; i < shard::row_family_names.size(); ++i) {
      const auto family = static_cast<shard::row_family>(i);
      for (const auto& [key, value] : from.rows(family))
        shard::load_row(family, key, value, shard, test_times, *this);
    }
    for (auto& [sequence, x] : messages) // null: nobody needs it any more
      if (!x.first && several_.contains(sequence))
        x.first = several_.at(sequence);
  }

  void load(const shard::applied_row& x) override { at = x; }
  void load_record(std::string&& key, shard::shared_record&& x) override {
    records.emplace(std::move(key), std::move(x));
  }
  void load_session(const std::string& id, shard::session_row&& x) override {
    sessions.emplace(id, std::move(x));
  }
  void load_owned(const std::string& id) override { owned.insert(id); }
  void load_filter(shard::filter_name&& name,
                   const shard::filter_row& x) override {
    holder_counts[x.id] = x.holders;
    floors[x.id] = x.floor;
    filters.emplace(x.id, std::move(name));
  }
  void load_holder(const std::string& client_id, std::uint32_t filter,
                   const shard::holder_row& x) override {
    holders.emplace(std::pair{filter, client_id}, x);
  }
  void load_holder_cursor(const std::string& id, std::uint64_t x) override {
    cursors[id] = x;
  }
  void load_group(std::uint32_t filter, shard::group_row&& x) override {
    groups.emplace(filter, std::move(x));
  }
  void load_page(std::uint32_t filter, std::uint64_t,
                 shard::page_row&& x) override {
    for (auto& y : x.entries) {
      auto& [message, wanted] = messages[y.sequence];
      if (y.message)
        message = y.message;
      wanted.insert(filter);
    }
  }
  void load_message(std::uint64_t sequence, shard::message_row&& x) override {
    several_.emplace(sequence, x.message);
  }
  void load_retained(shard::retained_row&& x) override {
    retained_messages.emplace(shard::retained_key(x.message->topic()), x);
  }
  void load_timer(shard::timer_row&& x) override {
    timers.emplace(std::move(x));
  }
  void load_exclusive(const std::string& client_id,
                      const std::string& filter) override {
    exclusive.insert(client_id + ' ' + filter);
  }
  void load_outbox(std::uint16_t to, shard::forward_command&& x) override {
    forwards.emplace(std::pair{to, x.sequence}, x);
  }
  void load_inbound(const std::string& client_id, std::uint16_t identifier,
                    shard::inbound_row x) override {
    inbound_publications.emplace(std::pair{client_id, identifier}, x);
  }

  void load_device_row(std::string_view key, std::string_view value) override {
    device_values.emplace(key, value);
  }

  /// Up to where a holder is done.
  std::uint64_t done(std::uint32_t filter, const std::string& client_id) const {
    const auto start = holders.at({filter, client_id}).start;
    const auto cursor = cursors.find(client_id);
    return cursor == cursors.end() ? start : std::max(start, cursor->second);
  }
  /// The filters that still need a message. More may have it on their pages,
  /// until these are cleaned away.
  std::set<std::uint32_t> wanted_by(std::uint64_t sequence) const {
    std::set<std::uint32_t> made;
    for (const auto id : messages.at(sequence).second) {
      const auto name = filters.find(id);
      if (name == filters.end())
        continue;
      if (name->second.shared()) {
        const auto& of = groups.at(id);
        const auto in = [&](const auto& all) {
          return std::find(all.begin(), all.end(), sequence) != all.end();
        };
        if (sequence <= of.up_to ? in(of.open) : !in(of.done))
          made.insert(id);
        continue;
      }
      if (sequence <= floors.at(id))
        continue;
      for (const auto& [key, x] : holders)
        if (key.first == id && done(id, key.second) < sequence)
          made.insert(id);
    }
    return made;
  }

  /// Every row as a line; equal states have equal lines.
  std::vector<std::string> dump() const {
    std::vector<std::string> made;
    made.push_back(
      text("applied now ", describe(at.now), " sequence ", at.sequence,
           " epoch ", at.last_epoch, " filter ", at.next_filter, " delayed ",
           at.next_delayed, " forwarded", describe(at.forwarded), " from",
           describe(at.applied_from), " sessions ", at.sessions, " offline ",
           at.offline, " retained ", at.retained, " delayed ", at.delayed));
    for (const auto& [key, x] : records)
      made.push_back(text("record ", key, ' ', x.revision, ' ', x.value));
    for (const auto& [name, x] : sessions)
      made.push_back(
        text("session ", name, " incarnation ", x.incarnation, " epoch ",
             x.epoch, x.owned ? " owned" : " away", " expiry ",
             x.expiry_interval, " expires ", describe(x.expires), " will ",
             x.will ? describe(x.will->message) : "none", " delay ",
             x.will ? x.will->delay.count() : 0, " due ", describe(x.will_due),
             ' ', describe(*x.record)));
    for (const auto& x : owned)
      made.push_back("owned " + x);
    for (const auto& [id, x] : filters)
      made.push_back(text("filter ", id, ' ', x.share_name, ' ', x.filter,
                          " holders ", holder_counts.at(id), " floor ",
                          floors.at(id)));
    for (const auto& [key, x] : holders)
      made.push_back(text("holder ", key.first, ' ', key.second, " start ",
                          x.start, " done ", done(key.first, key.second),
                          " qos ", static_cast<int>(x.options.maximum_qos),
                          " no_local ", x.options.no_local, " identifier ",
                          x.identifier));
    for (const auto& [sequence, x] : messages) {
      const auto wanted = wanted_by(sequence);
      if (wanted.empty())
        continue; // about to be cleaned away
      auto line = text("message ", sequence, ' ', describe(x.first), " for");
      for (const auto id : wanted)
        line += text(' ', id);
      made.push_back(line);
    }
    for (const auto& [key, x] : retained_messages)
      made.push_back(
        text("retained ", key, ' ', x.sequence, ' ', describe(x.message)));
    for (const auto& [key, x] : timers)
      made.push_back(text("timer ", describe(key.due), ' ',
                          static_cast<int>(key.kind), ' ', key.of, ' ',
                          x ? describe(x) : ""));
    for (const auto& [id, x] : groups) {
      if (!x.nodes)
        continue;
      auto line =
        text("group ", id, " handed ", x.nodes->handed, " last ", x.nodes->last,
             " revision ", x.nodes->revision, " turn ", x.nodes->turn,
             " choice ", static_cast<int>(x.nodes->choice), " members");
      for (const auto& y : x.nodes->members)
        line += text(' ', shard::node_of(y.life), ':', y.count);
      line += " leases";
      for (const auto& y : x.nodes->leases)
        line += text(' ', y.sequence, ':', shard::node_of(y.life));
      made.push_back(line);
    }
    for (const auto& x : exclusive)
      made.push_back("exclusive " + x);
    for (const auto& [key, x] : forwards)
      made.push_back(text("outbox ", key.first, ' ', key.second, " from ",
                          x.from, ' ', x.sequence, ' ',
                          describe(x.what->what)));
    for (const auto& [key, x] : inbound_publications)
      made.push_back(text("inbound ", key.first, ' ', key.second, ' ',
                          x.incarnation, ' ', x.digest));
    for (const auto& [key, value] : device_values)
      made.push_back(text("device row ", key, ' ', protocol::hash64(value)));
    return made;
  }

private:
  std::map<std::uint64_t, message_ptr> several_;
};

/// A shard with its disk and the log behind it. It may crash.
struct durable_shard : test_shard {
  explicit durable_shard(const shard::shard_options& options)
    : test_shard(with_disk(options)),
      made_with(options) {
    effects.on_read = [this](shard::disk_wants&& x) {
      reads.push_back(std::move(x));
    };
  }

  std::vector<std::string> operator()(const shard::command& x) override {
    apply(x, shard::needs_log(x));
    if (!disk_is_slow)
      go_on();
    return effects.take();
  }
  /// Answers what is asked, and applies what the shard proposes itself.
  void go_on() {
    answer_reads();
    while (!effects.proposed.empty()) {
      propose_next();
      answer_reads();
    }
  }
  /// Applies what the shard proposed first.
  void propose_next() {
    const auto next = std::move(effects.proposed.front());
    effects.proposed.erase(effects.proposed.begin());
    apply(next, true);
  }
  /// The rows are up to date; what is logged before is not needed any more.
  void snapshot() {
    flush();
    while (!flushed.empty())
      write_next();
    give_memory_back();
    answer_reads();
    rows = row_store{disk, made_with.shard};
  }
  /// Rows are on their way to the disk, which has them after `write_next`. As
  /// the shard's actor does it: see there.
  void flush() {
    const auto before = flushed.empty() ? 0 : flushed.back().logged;
    if (log.size() == before && index != 0) {
      if (written != index)
        return;
      written = index - 1;
    }
    index += log.size() - before; // as a log counts its entries
    shard::row_collector changes{made_with.shard, test_times};
    state.take_changes(index, changes);
    flushed.push_back({index, log.size(), changes.take()});
  }
  void write_next() {
    const auto next = std::move(flushed.front());
    flushed.pop_front();
    disk.write(next.rows);
    log.erase(log.begin(),
              log.begin() + static_cast<std::ptrdiff_t>(next.logged));
    for (auto& x : flushed)
      x.logged -= next.logged;
    written = next.index;
  }
  void give_memory_back() { state.stored(written, now); }
  /// Cleans away what nobody needs.
  void sweep() {
    for (int i = 0; i < 3; ++i) { // sum up, find, delete
      state.sweep(now);
      go_on();
      snapshot();
    }
  }
  void answer_reads() {
    while (!reads.empty() && !disk_is_slow)
      answer_next();
  }
  void answer_next() {
    if (found.empty())
      find_next();
    auto next = std::move(found.front());
    found.pop_front();
    state.answer(std::move(next), now);
  }
  /// The disk is read now, and the shard has the answer later.
  void find_next() {
    const auto wants = std::move(reads.front());
    reads.erase(reads.begin());
    found.push_back(find(wants));
  }
  /// What the node has of this shard when it starts again: rows and log.
  std::unique_ptr<durable_shard> started_again() const {
    auto made = std::make_unique<durable_shard>(made_with);
    made->now = now;
    made->disk = disk;
    made->rows = rows;
    made->effects.on_forward = [](auto, auto&&) {};
    made->effects.on_forwarded = [](auto, auto) {};
    // What it did before is done, and what it proposed is in the log.
    made->effects.leads = false;
    made->effects.self = shard::life_of(shard::most_nodes, 1);
    shard::load_shard(disk, made_with.shard, test_times, made->state);
    made->index = made->written = made->state.applied_index();
    for (const auto& [at, x] : log) {
      made->now = at;
      made->apply(x, false);
      made->reads.clear();
    }
    made->now = now;
    made->log = log;
    made->effects.take();
    made->effects.proposed.clear();
    made->effects.leads = effects.leads;
    made->effects.self = effects.self;
    return made;
  }

  shard::shard_options made_with;
  memory_rows disk;
  row_store rows; ///< of the disk, as of `snapshot`
  std::vector<shard::disk_wants> reads;
  std::deque<shard::disk_finds> found; ///< not answered yet
  /// `answer_next` and `propose_next` have to be called.
  bool disk_is_slow = false;
  /// Called when the disk has read what a command needs. Memory is not given
  /// back then.
  std::function<void()> while_waiting;
  std::vector<std::pair<time_point, shard::command>> log;
  std::function<void(const shard::command&)> on_logged; ///< before it applies
  std::uint64_t index = 0;
  struct flushed_rows {
    std::uint64_t index;
    std::size_t logged; ///< of `log`: not needed when these are written
    std::vector<storage::row> rows;
  };
  std::deque<flushed_rows> flushed; ///< not written yet
  std::uint64_t written = 0;        ///< index of what the disk has

private:
  static shard::shard_options with_disk(shard::shard_options options) {
    options.has_disk = true;
    // What is on the disk is read from there, unless a test says otherwise.
    if (options.tail_bytes == shard::shard_options{}.tail_bytes)
      options.tail_bytes = 0;
    if (options.resident_wildcards == shard::shard_options{}.resident_wildcards)
      options.resident_wildcards = 0;
    return options;
  }
  shard::disk_finds find(const shard::disk_wants& what) const {
    return shard::find(disk, made_with.shard, test_times, what);
  }
  void apply(const shard::command& x, bool logs) {
    auto own = copy_of(x);
    while (true) {
      shard::row_wants wants;
      state.want(own, now, wants);
      if (wants.empty())
        break;
      auto rows_found = find(std::move(wants));
      if (while_waiting)
        while_waiting();
      state.answer(std::move(rows_found), now);
    }
    if (logs && on_logged)
      on_logged(x);
    if (logs)
      log.emplace_back(now, copy_of(x));
    state.apply(own, now);
  }
};

} // namespace troupe::test
