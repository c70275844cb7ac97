// The `known_logins` of a node, and the `admission` that uses them.

#include "actors/clients/access/admission.hpp"
#include "actors/clients/access/known_logins.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "actors/routing/routing_shared.hpp"
#include "auth/recent_marks.hpp"
#include "base/features/logins.hpp"
#include "base/secrets.hpp"
#include "shard/state/login_marks.hpp"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <mutex>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace troupe::actors {

namespace {

/// Beyond this, as without a quorum, a login is noted when it is repeated.
constexpr std::size_t unwritten_logins_max = 262'144;
/// Without the pause, a storm of first logins would keep the log busy.
constexpr std::chrono::milliseconds login_round_pause{100};
constexpr std::size_t login_entries_per_round = 4'096;
constexpr std::size_t login_buckets_per_round = 64;
/// A login needs its two entries only until its password is checked.
constexpr std::size_t vouched_logins_max = 32'768;

/// The result is stored, so its calculation never changes.
shard::login_entry entry_of_login(const auth::login& who, bool with_client) {
  auto text = std::to_string(who.address.size()) + ':'
              + std::to_string(who.user_name.size()) + ':';
  text.append(who.address).append(who.user_name);
  if (with_client)
    text.append(":").append(who.client_id);
  const auto hash = base::sha256(text);
  std::uint64_t entry = 0;
  for (std::size_t i = 0; i < sizeof entry; ++i)
    entry = entry << 8 | hash[i];
  return entry % shard::login_entry_end;
}

shard::login_bucket stored_bucket(const record_board& records,
                                  const std::string& key) {
  auto found = records.find(key);
  return shard::login_bucket{found ? std::move(found->value) : std::string{}};
}

/// Keeps hashes of the logins in the cluster metadata, so they outlast their
/// node. A node writes them in rounds, and no login waits for that.
class stored_logins final : public known_logins,
                            private net::timing_wheel::timer {
public:
  explicit stored_logins(routing_shared& node) : node_(node) {}

  bool has_user(const auth::login& who) const override;
  bool has_client(const auth::login& who) const override;
  void add(const auth::login& who) override;
  void vouch_for(const auth::login& who) override;

private:
  using entry = shard::login_entry;

  bool has(entry wanted) const;
  bool is_vouched_for(entry wanted) const;
  bool is_among_newest(entry wanted) const;
  bool logs_only_entries() const {
    return has_feature(node_, base::features::added_logins);
  }
  /// Ends the pause after a round, on the reactor of shard 0.
  void on_timer() override;
  /// Proposes the next entries. The caller holds `mutex_`.
  void write_round();
  /// Before cluster version 13, a round rewrites whole buckets.
  void write_buckets();
  void put(std::string key, std::string value, std::uint64_t expected,
           std::vector<entry> entries);

  routing_shared& node_;
  mutable std::mutex mutex_; ///< guards the members below
  std::set<entry> unwritten_;
  auth::recent_marks vouched_{vouched_logins_max}; ///< entries plus one
  entry next_ = 0;                                 ///< Buckets take turns.
  std::size_t unanswered_ = 0;                     ///< writes of this round
  bool is_writing_ = false; ///< A round or its pause is under way.
};

bool stored_logins::is_vouched_for(entry wanted) const {
  const std::lock_guard lock(mutex_);
  return vouched_.has(wanted + 1);
}

bool stored_logins::is_among_newest(entry wanted) const {
  return stored_bucket(node_.records, shard::newest_logins_key(wanted))
    .has(static_cast<std::uint32_t>(wanted));
}

// In this order, it finds a mark that moves to its bucket meanwhile.
bool stored_logins::has(entry wanted) const {
  return is_vouched_for(wanted) || is_among_newest(wanted)
         || stored_bucket(node_.records, shard::login_bucket_key(wanted))
              .has(static_cast<std::uint32_t>(wanted));
}

bool stored_logins::has_user(const auth::login& who) const {
  return has(entry_of_login(who, false));
}

bool stored_logins::has_client(const auth::login& who) const {
  return has(entry_of_login(who, true));
}

void stored_logins::vouch_for(const auth::login& who) {
  for (const bool with_client : {true, false}) {
    const auto made = entry_of_login(who, with_client);
    const std::lock_guard lock(mutex_);
    vouched_.add(made + 1);
  }
}

void stored_logins::add(const auth::login& who) {
  for (const bool with_client : {true, false}) {
    const auto made = entry_of_login(who, with_client);
    // The nodes of release 0.11 do not look at a device's row.
    if (is_vouched_for(made) && logs_only_entries())
      return;
    if (is_among_newest(made)
        || !stored_bucket(node_.records, shard::login_bucket_key(made))
              .needs(static_cast<std::uint32_t>(made))
        || node_.disk_full.load(std::memory_order_relaxed))
      continue;
    const std::lock_guard lock(mutex_);
    if (unwritten_.size() < unwritten_logins_max)
      unwritten_.insert(made);
    if (!is_writing_)
      write_round();
  }
}

void stored_logins::on_timer() {
  const std::lock_guard lock(mutex_);
  write_round();
}

void stored_logins::write_round() {
  assert(unanswered_ == 0);
  is_writing_ = !unwritten_.empty();
  if (!is_writing_)
    return;
  if (!logs_only_entries())
    return write_buckets();
  std::vector<entry> entries(
    std::min(unwritten_.size(), login_entries_per_round));
  std::string added;
  auto at = unwritten_.lower_bound(next_);
  for (auto& one : entries) {
    if (at == unwritten_.end())
      at = unwritten_.begin();
    one = *at++;
    shard::append_login(added, one);
  }
  next_ = entries.back() + 1;
  put(std::string{shard::added_logins_key}, std::move(added),
      shard::put_record_command::any, std::move(entries));
}

void stored_logins::write_buckets() {
  std::optional<entry> first;
  while (unanswered_ < login_buckets_per_round) {
    auto at = unwritten_.lower_bound(next_);
    if (at == unwritten_.end())
      at = unwritten_.begin();
    if (first == *at)
      break;
    first = first.value_or(*at);
    next_ = ((*at >> 32) + 1) << 32;
    std::vector<entry> entries(at, unwritten_.lower_bound(next_));
    auto key = shard::login_bucket_key(*at);
    const auto found = node_.records.find(key).value_or(shard::shared_record{});
    shard::login_bucket bucket{found.value};
    for (const auto one : entries)
      bucket.add(static_cast<std::uint32_t>(one));
    put(std::move(key), bucket.bytes(), found.revision, std::move(entries));
  }
}

void stored_logins::put(std::string key, std::string value,
                        std::uint64_t expected, std::vector<entry> entries) {
  ++unanswered_;
  node_.records.put(
    std::move(key), std::move(value), expected,
    [this, written = std::move(entries)](record_board::answer answer) {
      const std::lock_guard lock(mutex_);
      if (answer.what == record_board::outcome::done)
        for (const auto one : written)
          unwritten_.erase(one);
      auto& on = *node_.reactors.front();
      if (--unanswered_ == 0)
        on.wheel().arm(*this, on.now() + login_round_pause);
    });
}

} // namespace

// It is defined here because the rest of the class links without the actors.
admission::admission(const admission_options& how, routing_shared* node)
  : how_(how),
    guard_(how.guard),
    flapping_(how.flapping),
    table_(how.bans),
    known_(node != nullptr ? std::make_unique<stored_logins>(*node) : nullptr) {
}

} // namespace troupe::actors
