#include "cluster/members/state_receiver.hpp"

#include "actors/shards/replica_driver.hpp"
#include "shard/flat_record.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/record_error.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <exception>
#include <utility>

namespace troupe::cluster::members {

using shard::node_id;
using what = state_answer::what;

namespace {

constexpr auto applied = static_cast<std::uint8_t>(shard::row_family::applied);
/// A disk that is busy for longer has probably hung. The sender must then not
/// keep the snapshot's files any longer.
constexpr std::chrono::minutes disk_wait_max{5};

/// Notes how far a split has come in a snapshot.
struct split_stage final : shard::row_target {
  split_stage(std::uint64_t& last, std::uint64_t& at, std::uint16_t& count)
    : sequence(last),
      cut(at),
      shards(count) {}
  void load(const shard::applied_row& row) override { sequence = row.sequence; }
  void load_record(std::string&& key, shard::shared_record&& row) override {
    if (key == shard::split_record::key)
      if (const auto split = shard::split_record::parse(row.value)) {
        cut = split->sequence;
        shards = split->shards;
      }
  }
  std::uint64_t& sequence;
  std::uint64_t& cut;
  std::uint16_t& shards;
};

/// The place at which the logs of a split begin, as `readLoss` in `repair.go`
/// reads it: the index, the term, and no commit index.
std::string encode_missed_cut() {
  std::string bytes;
  for (const auto number : std::initializer_list<std::uint64_t>{
         shard::split_record::first_index, 1, 0})
    shard::put_number(bytes, number);
  return bytes;
}

} // namespace

void state_receiver::take(node_id from, state_part x) {
  if (x.compressed_rows.empty() && decompressing_ == 0)
    return take_rows(from, x);
  // The thread may be busy with the disk, and `tick` then has to tell the
  // sender.
  if (x.number == 0 && !(now_ && now_->installs) && !begin(from, x))
    return;
  ++decompressing_;
  at_.disk.run_later([this, from, part = std::move(x), on = &at_.on,
                      alive = std::weak_ptr{alive_}]() mutable {
    std::exception_ptr failure;
    try {
      decompress_rows(part);
    } catch (const shard::record_error&) {
      failure = std::current_exception();
    }
    on->post([this, from, alive, failure, plain = std::move(part)] {
      if (alive.expired())
        return;
      --decompressing_;
      try {
        if (failure)
          std::rethrow_exception(failure);
        take_rows(from, plain);
      } catch (const shard::record_error& e) { // The transfer times out.
        at_.on.log({.level = actors::log_level::warning,
                    .cause = "cluster.letter",
                    .text = "dropped a malformed snapshot of node "
                            + std::to_string(std::to_underlying(from)) + ": "
                            + e.what()});
      }
    });
  });
}

void state_receiver::take_rows(node_id from, const state_part& x) {
  if (now_ && now_->installs) { // one that its sender did not hear of
    at_.send(from, letter_kind::answer,
             encode(state_answer{x.transfer, what::fails, 0}));
    return;
  }
  const bool is_next = now_ && now_->from == from
                       && now_->transfer == x.transfer
                       && now_->parts == x.number && !now_->has_last;
  if (x.number == 0 ? !begin(from, x) : !is_next)
    return;
  if (now_->start.index <= log_.raft().trimmed()) {
    answer(what::has, now_->start.index);
    return end();
  }
  now_->heard = at_.on.now();
  ++now_->parts;
  now_->has_last = x.last;
  std::vector<storage::row> rows;
  try {
    rows = read(x);
  } catch (const shard::record_error&) {
    give_up();
    throw;
  }
  for (const auto& row : x.rows)
    now_->size += row.size();
  bytes_received_ = now_->size;
  const bool fits_memory = now_->size <= memory_;
  auto& all = fits_memory ? now_->rows->few : now_->unwritten;
  all.insert(all.end(), std::make_move_iterator(rows.begin()),
             std::make_move_iterator(rows.end()));
  if (fits_memory)
    go_on(now_->parts);
  else if (!now_->writes)
    write();
}

bool state_receiver::begin(node_id from, const state_part& x) {
  end();
  now_ = arrival{};
  now_->number = ++arrivals_;
  now_->from = from;
  now_->heard = at_.on.now();
  now_->transfer = x.transfer;
  now_->start = shard::decode_log_start(
    {reinterpret_cast<const std::uint8_t*>(x.start.data()), x.start.size()});
  now_->start_row = x.start;
  now_->rows = std::make_shared<arrived_rows>();
  if (log_.raft().may_begin_with(now_->start))
    return true;
  give_up();
  return false;
}

/// Reads each row as a start would, so that a state that cannot be used is
/// known before it takes the place of one that can. The place of our log is
/// written together with the rows, in its place among them.
std::vector<storage::row> state_receiver::read(const state_part& x) {
  std::vector<storage::row> rows;
  const auto prefix = storage::key_of(at_.shard);
  const auto add_start = [&] {
    if (!now_->start_row.empty())
      rows.push_back({applied, shard::start_key(at_.shard),
                      std::exchange(now_->start_row, {})});
  };
  split_stage target{now_->sequence, now_->cut, now_->shards};
  for (const auto& [family, key, value] : x.rows) {
    if (family >= shard::row_family_names.size() || !key.starts_with(prefix))
      throw shard::record_error{"a snapshot contains rows of another shard"};
    if (family != applied || key > shard::start_key(at_.shard))
      add_start();
    load_row(static_cast<shard::row_family>(family), key, value, at_.shard,
             at_.disk.times(), target);
    rows.push_back({family, key, value});
  }
  if (x.last)
    add_start();
  return rows;
}

/// Writes the unwritten rows on a thread that may wait.
void state_receiver::write() {
  now_->writes = true;
  at_.disk.run_later([this, to = now_->rows, parts = now_->parts,
                      rows = std::exchange(now_->unwritten, {}),
                      last = now_->has_last, on = &at_.on, disk = &at_.disk,
                      shard = at_.shard, number = now_->number,
                      alive = std::weak_ptr{alive_}] {
    bool written = true;
    try {
      if (!to->many)
        to->many = std::make_unique<storage::row_files>(
          disk->options().directory / "state.new" / std::to_string(shard),
          storage::key_of(shard), shard::row_family_names.size(), disk->env());
      for (const auto* some : {&std::as_const(to->few), &rows})
        for (const auto& x : *some)
          to->many->add(x.family, x.key, *x.value);
      to->few = {};
      if (last)
        to->few = to->many->finish();
    } catch (const storage::storage_error&) {
      written = false; // the sender's order is wrong, or there is no room
    }
    on->post([this, alive, number, written, parts] {
      if (alive.expired() || !now_ || now_->number != number)
        return;
      now_->writes = false;
      now_->heard = at_.on.now();
      if (written)
        go_on(parts);
      else
        give_up();
    });
  });
}

void state_receiver::go_on(std::uint32_t parts) {
  const bool has_more = parts != now_->parts;
  if (now_->has_last && !has_more)
    return install();
  now_->confirmed = parts;
  answer(what::next, parts);
  if (has_more)
    write();
}

/// A voter whose undivided rows give way to a snapshot gets no rows of the new
/// shards. Blank replicas would not vote, so two such nodes would stop those
/// shards for good. This one has never acted in them, so it may vote like a
/// repaired replica that lacks their first entry (ADR 71).
bool state_receiver::has_noted_missed_cut() {
  if (at_.shard != 0 || now_->cut == 0 || shard_.state().shard_count() != 1)
    return true;
  const auto& voters = log_.raft().members().voters;
  const auto self =
    static_cast<node_id>(shard::node_of(at_.on.shared().options.life));
  if (at_.disk.is_split() || shard_.state().applied_index() == 0
      || std::ranges::find(voters, self) == voters.end())
    return true;
  auto& store = at_.disk.log();
  if (!std::exchange(now_->awaits_log, true))
    for (std::uint16_t shard = 1; shard < now_->shards; ++shard)
      store.set_lost(shard, encode_missed_cut());
  return store.lost(static_cast<std::uint16_t>(now_->shards - 1)).has_value();
}

void state_receiver::install() {
  // Only a replica that has applied the cut knows the new shards' members, and
  // a second division would overwrite them. The leader sends later rows soon.
  if (now_->sequence < now_->cut || shard_.replica()->is_installing()
      || (at_.shard == 0 && now_->cut == 0 && at_.disk.is_split()))
    return give_up();
  if (!has_noted_missed_cut())
    return;
  if (!log_.raft().expect(now_->start.index)) { // entries were faster
    answer(what::has, now_->start.index);
    return end();
  }
  now_->installs = true;
  at_.schedule();
  shard_.replace(
    now_->start.index,
    std::make_shared<std::vector<storage::row>>(std::move(now_->rows->few)),
    [this] {
      ++at_.counted.states_received;
      log_.raft().install(now_->start);
      answer(what::has, now_->start.index);
      end();
    });
}

void state_receiver::tick() {
  if (now_ && now_->awaits_log && !now_->installs)
    install();
  if (!now_)
    return;
  const auto now = at_.on.now();
  const auto waited = now - now_->heard;
  if (!now_->installs && !now_->writes && decompressing_ == 0) {
    if (waited > at_.patience)
      end();
  } else if (waited > at_.patience / 10 && waited < disk_wait_max
             && now - now_->repeated > at_.patience / 10) {
    // The sender would otherwise begin again while a large shard is installed.
    now_->repeated = now;
    answer(what::next, now_->confirmed);
  }
}

void state_receiver::answer(what is, std::uint64_t number) {
  at_.send(now_->from, letter_kind::answer,
           encode(state_answer{now_->transfer, is, number}));
}

void state_receiver::give_up() {
  answer(what::fails, 0);
  end();
}

void state_receiver::end() {
  if (now_ && now_->rows)
    at_.disk.run_later([rows = std::move(now_->rows)] {});
  now_.reset();
}

} // namespace troupe::cluster::members
