// Writes the seeds of the fuzzers of stored records below the folder given.

#include "shard/log/raft_records.hpp"
#include "tests/shard/codec_support.hpp"

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>

namespace {

using namespace troupe;
using namespace troupe::test;

void write(const std::filesystem::path& path, std::string_view content) {
  std::filesystem::create_directories(path.parent_path());
  std::ofstream out{path, std::ios::binary};
  out.write(content.data(), static_cast<std::streamsize>(content.size()));
}

/// A command of each kind, and a few of them together.
void write_entries(const std::filesystem::path& folder) {
  static constexpr const char* names[] = {"publish",
                                          "claim",
                                          "release",
                                          "subscribe",
                                          "checkpoint",
                                          "inbound",
                                          "inbound_end",
                                          "inbound_forget",
                                          "outbound",
                                          "hold",
                                          "advance",
                                          "group_done",
                                          "group_return",
                                          "remove_retained",
                                          "time",
                                          "restart",
                                          "forwarded",
                                          "group_cursor",
                                          "limits",
                                          "node_ended",
                                          "group_member",
                                          "group_hand",
                                          "owner_silent",
                                          "put_record",
                                          "give_up",
                                          "exclusive",
                                          "fence",
                                          "settled",
                                          "group_failure",
                                          "remove_delayed",
                                          "node_slow",
                                          "version",
                                          "checksum",
                                          "node_behind",
                                          "repeated_publish",
                                          "device",
                                          "device_request",
                                          "tracked_publish",
                                          "leader_term",
                                          "forward"};
  static_assert(std::size(names) == record_source::kinds);
  record_source random{1};
  const auto write_entry = [&](const std::string& name,
                               std::vector<shard::command>&& commands) {
    shard::log_entry x;
    x.at = random.time();
    x.commands = std::move(commands);
    write(folder / name, shard::encode_entry(x, record_times));
  };
  for (std::uint32_t kind = 0; kind < record_source::kinds; ++kind) {
    // Of some of them the one that has most in it, and is not long.
    std::string longest;
    for (auto i = 0; i < 30; ++i) {
      shard::log_entry x;
      x.at = random.time();
      x.commands.push_back(random.command(kind));
      auto bytes = shard::encode_entry(x, record_times);
      if (bytes.size() > longest.size() && bytes.size() < 1'200)
        longest = std::move(bytes);
    }
    write(folder / names[kind], longest);
  }
  write_entry("empty", {});
  std::vector<shard::command> several;
  for (const std::uint32_t kind : {0U, 2U, 0U, 14U})
    several.push_back(random.command(kind));
  write_entry("several", std::move(several));
}

/// See `fuzz_state_row.cpp`: family, size of the key, key, value.
void write_row(const std::filesystem::path& file, shard::row_family family,
               const std::string& key, const std::string& value) {
  const std::string sizes{static_cast<char>(family),
                          static_cast<char>(key.size())};
  write(file, sizes + key + value);
}

/// The rows of the log and of streams, which share the family `applied`.
void write_other_applied_rows(const std::filesystem::path& folder) {
  using namespace shard;
  constexpr auto family = row_family::applied;
  write_row(folder / "log_start", family, start_key(3), {});
  const stream_row stream{{7, "audit", "", "atm/#", 60'000, 1 << 20}, 4, 5, {}};
  write_row(folder / "stream", family, stream_key(3, 7),
            encode_stream_part(stream));
  const auto segment = segment_key(3, 7, 5);
  stream_message message;
  message.position = 5;
  message.topic = "atm/1";
  write_row(folder / "stream_message", family, stream_message_key(segment, 5),
            encode_stream_part(message));
  write_row(folder / "stream_index", family,
            stream_index_key(segment, segment_part::by_topic, "atm/1", 5), {});
}

void write_rows(const std::filesystem::path& folder) {
  record_source random{2};
  row_recorder lines;
  // Both kinds of rows that `holder` has, and of filters and timers.
  std::map<std::string, int> seen;
  for (int round = 0; round < 4; ++round)
    for (const auto& x : random_rows(random, 3, lines)) {
      const auto family = static_cast<shard::row_family>(x.family);
      const bool several = family == shard::row_family::filter
                           || family == shard::row_family::timer;
      std::string name = shard::row_family_names.at(x.family);
      if (family == shard::row_family::holder && x.key.ends_with('\0'))
        name += "_cursor";
      if (const auto number = ++seen[name]; number > 1) {
        if (!several)
          continue;
        name += '_' + std::to_string(number);
      }
      write_row(folder / name, family, x.key, *x.value);
    }
  write_other_applied_rows(folder);
}

} // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::fputs("make_record_corpus <folder>\n", stderr);
    return 1;
  }
  const std::filesystem::path folder = argv[1];
  write_entries(folder / "fuzz_log_entry");
  write_rows(folder / "fuzz_state_row");
  return 0;
}
