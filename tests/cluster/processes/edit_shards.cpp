// Changes the shards in the data directory of a stopped node, for the tests of
// a recovery.

#include "shard/state/row_codec.hpp"
#include "storage/data_format.hpp"
#include "storage/log_store.hpp"
#include "storage/state_store.hpp"

#include <cstdio>
#include <exception>
#include <filesystem>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace {

using namespace troupe;

/// The next program that opens the directory deletes the rows.
void erase_replica(const std::filesystem::path& directory,
                   std::uint16_t number) {
  storage::log_store_options options;
  options.directory = directory / "log.db";
  storage::log_store log{std::move(options)};
  log.begin_erasing(number);
  log.start([](std::span<const storage::appended>) {});
  log.stop();
}

shard::subscription_record commands_of(const std::string& client_id) {
  shard::subscription_record subscription;
  subscription.filter = "cmd/" + client_id + "/#";
  subscription.options.maximum_qos = protocol::qos::at_least_once;
  return subscription;
}

/// A session whose client was connected to a lost node, and has a Will.
shard::session_row connected_session(const std::string& client_id,
                                     std::uint64_t epoch) {
  shard::session_row row;
  row.incarnation = row.epoch = epoch;
  row.owned = true;
  row.owner = {1, 1, 0, shard::life_of(9, 1)};
  row.expiry_interval = 86'400;
  row.record = std::make_shared<shard::session_record>();
  row.record->subscriptions.push_back(commands_of(client_id));
  row.user = std::make_shared<const shard::session_user>(
    shard::session_user{client_id, {}});
  const auto topic = "gone/" + client_id;
  protocol::message_options will;
  will.topic = topic;
  row.will = std::make_shared<shard::will_record>();
  row.will->message = protocol::message::make(will);
  return row;
}

/// One in a hundred sessions lacks its subscription in one shard, and there are
/// as many subscriptions without a session in every shard.
void add_sessions_to(storage::state_store& state, std::uint16_t number,
                     std::uint32_t shards, std::uint64_t count) {
  struct found_counters final : shard::row_target {
    shard::applied_row row;
    void load(const shard::applied_row& stored) override { row = stored; }
  } found;
  const shard::time_base times{shard::time_point{}, 0};
  shard::load_family(shard::stored_rows{state}, shard::row_family::applied,
                     number, times, found);
  auto& counters = found.row;
  shard::row_collector rows{number, times};
  const auto write = [&] {
    state.write(number, 0, rows.take());
    while (state.step()) {
    }
  };
  // The clients of a fleet do not subscribe in the order of their names.
  constexpr std::uint64_t prime = 2'147'483'647;
  const auto clients = count + count / 100;
  for (std::uint64_t i = 0; i < clients; ++i) {
    const auto client_id = "device-" + std::to_string(100'000'000 + i);
    if (i < count && shard::shard_of(client_id, shards) == number) {
      const auto row = connected_session(client_id, ++counters.last_epoch);
      rows.session(client_id, &row);
      rows.owned(client_id, true);
      ++counters.sessions;
    }
    if (i >= count || i % 100 != 0 || i / 100 % shards != number) {
      const auto subscription = commands_of(client_id);
      const shard::filter_row filter{
        counters.next_filter + static_cast<std::uint32_t>(i * prime % clients),
        1};
      const shard::holder_row holder{counters.sequence, subscription.options};
      rows.filter({{}, subscription.filter}, &filter);
      rows.holder(client_id, filter.id, &holder);
    }
    if (i % 10'000 == 0)
      write();
  }
  counters.next_filter += static_cast<std::uint32_t>(clients);
  rows.applied(counters);
  write();
}

void add_sessions(const std::filesystem::path& directory, std::uint64_t count) {
  const auto shards = storage::data_format::read(directory).shards;
  storage::state_store_options options;
  options.directory = directory / "state.db";
  options.families.assign(shard::row_family_names.begin(),
                          shard::row_family_names.end());
  options.how.stepped = true;
  storage::state_store state{std::move(options)};
  state.start([](std::uint16_t, std::uint64_t) {});
  for (std::uint32_t i = 0; i < shards; ++i)
    add_sessions_to(state, static_cast<std::uint16_t>(i), shards, count);
  state.stop();
}

} // namespace

int main(int argc, char** argv) try {
  const std::string_view action = argc == 4 ? argv[1] : "";
  if (action == "erase") {
    erase_replica(argv[2], static_cast<std::uint16_t>(std::stoul(argv[3])));
  } else if (action == "add-sessions") {
    add_sessions(argv[2], std::stoull(argv[3]));
  } else {
    std::fputs("usage: edit_shards erase DATA_DIR SHARD\n"
               "       edit_shards add-sessions DATA_DIR COUNT\n",
               stderr);
    return 2;
  }
  return 0;
} catch (const std::exception& failure) {
  std::fprintf(stderr, "%s\n", failure.what());
  return 1;
}
