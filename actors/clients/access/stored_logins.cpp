// The `known_logins` of a node, and the `admission` that uses them.

#include "actors/clients/access/admission.hpp"
#include "actors/clients/access/known_logins.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "actors/routing/routing_shared.hpp"
#include "base/secrets.hpp"

#include <cassert>
#include <chrono>
#include <mutex>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace troupe::actors {

namespace {

constexpr std::uint64_t login_buckets = 4'096;
/// Beyond this, as without a quorum, a login is noted when it is repeated.
constexpr std::size_t unwritten_logins_max = 262'144;
/// Without the pause, a storm of first logins would keep the log busy.
constexpr std::size_t login_buckets_per_round = 64;
constexpr std::chrono::milliseconds login_round_pause{100};

/// The result is stored, so its calculation never changes.
std::uint64_t login_entry(const auth::login& who, bool with_client) {
  auto text = std::to_string(who.address.size()) + ':'
              + std::to_string(who.user_name.size()) + ':';
  text.append(who.address).append(who.user_name);
  if (with_client)
    text.append(":").append(who.client_id);
  const auto hash = base::sha256(text);
  std::uint64_t entry = 0;
  for (std::size_t i = 0; i < sizeof entry; ++i)
    entry = entry << 8 | hash[i];
  return entry % (login_buckets << 32);
}

std::string login_record_key(std::uint64_t entry) {
  return "logins/" + std::to_string(entry >> 32);
}

login_bucket stored_bucket(const record_board& records, std::uint64_t entry) {
  auto found = records.find(login_record_key(entry));
  return login_bucket{found ? std::move(found->value) : std::string{}};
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

private:
  /// The number of a bucket in the upper half, and a mark in the lower one.
  using entry = std::uint64_t;

  bool has(entry wanted) const;
  /// Ends the pause after a round, on the reactor of shard 0.
  void on_timer() override;
  /// Proposes the next buckets that lack marks. The caller holds `mutex_`.
  void write_round();
  void write_bucket(std::vector<entry> marks);

  routing_shared& node_;
  std::mutex mutex_; ///< guards the members below
  std::set<entry> unwritten_;
  entry next_ = 0;             ///< Buckets take turns.
  std::size_t unanswered_ = 0; ///< buckets of this round
  bool is_writing_ = false;    ///< A round or its pause is under way.
};

bool stored_logins::has(entry wanted) const {
  return stored_bucket(node_.records, wanted)
    .has(static_cast<std::uint32_t>(wanted));
}

bool stored_logins::has_user(const auth::login& who) const {
  return has(login_entry(who, false));
}

bool stored_logins::has_client(const auth::login& who) const {
  return has(login_entry(who, true));
}

void stored_logins::add(const auth::login& who) {
  for (const bool with_client : {true, false}) {
    const auto made = login_entry(who, with_client);
    if (!stored_bucket(node_.records, made)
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
  std::optional<entry> first;
  while (is_writing_ && unanswered_ < login_buckets_per_round) {
    auto at = unwritten_.lower_bound(next_);
    if (at == unwritten_.end())
      at = unwritten_.begin();
    if (first == *at)
      break;
    first = first.value_or(*at);
    next_ = ((*at >> 32) + 1) << 32;
    write_bucket({at, unwritten_.lower_bound(next_)});
  }
}

void stored_logins::write_bucket(std::vector<entry> marks) {
  auto key = login_record_key(marks.front());
  const auto found = node_.records.find(key);
  login_bucket bucket{found ? found->value : std::string{}};
  for (const auto one : marks)
    bucket.add(static_cast<std::uint32_t>(one));
  ++unanswered_;
  node_.records.put(
    std::move(key), bucket.bytes(), found ? found->revision : 0,
    [this, marks = std::move(marks)](record_board::answer answer) {
      const std::lock_guard lock(mutex_);
      if (answer.what == record_board::outcome::done)
        for (const auto one : marks)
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
