#include "cli/data_salvage.hpp"

#include "cli/data_check.hpp"
#include "cli/offline_command.hpp"
#include "server/backup/separation.hpp"
#include "server/process/data_directory.hpp"
#include "shard/state/retained_index.hpp"
#include "shard/state/retained_scan.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/encryption/conversion.hpp"
#include "storage/keys.hpp"
#include "storage/row_files.hpp"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <optional>
#include <system_error>
#include <vector>

namespace troupe::cli {

namespace {

using shard::row_family;

/// It has the new state until the two change places.
constexpr auto damaged_state_name = "state.damaged";

struct salvage_plan {
  std::vector<std::uint64_t> retained{}; ///< readable messages, by shard
  std::size_t losses = 0;
  bool loses_more_than_messages = false;
};

bool is_index_row(std::uint8_t family, std::string_view key) {
  return static_cast<row_family>(family) == row_family::retained
         && shard::is_retained_index_key(key.substr(sizeof(std::uint16_t)));
}

/// The names of the filters at the ends of gaps in a shard's backlogs.
filter_texts filters_at(const databases& in, std::uint16_t number,
                        const std::vector<storage::unreadable_keys>& gaps) {
  struct finder final : shard::row_target {
    filter_texts names;
    void load_filter(shard::filter_name&& name,
                     const shard::filter_row& row) override {
      if (const auto at = names.find(row.id); at != names.end())
        at->second = name.shared()
                       ? "$share/" + name.share_name + '/' + name.filter
                       : name.filter;
    }
  } found;
  for (const auto& gap : gaps)
    for (const auto* key : {&gap.after, &gap.up_to})
      if (key->size() >= sizeof number + sizeof(std::uint32_t))
        found.names.try_emplace(
          storage::get<std::uint32_t>(*key, sizeof number));
  const shard::time_base times{shard::time_point{}, 0};
  const auto read = [&](std::string_view key, std::string_view value) {
    load_row(row_family::filter, key, value, number, times, found);
    return true;
  };
  if (!gaps.empty())
    storage::scan_readable(in.state,
                           static_cast<std::uint8_t>(row_family::filter),
                           storage::key_of(number), read);
  return std::move(found.names);
}

salvage_plan print_losses(const databases& in) {
  salvage_plan plan;
  for (std::uint16_t number = 0; number < in.format.shards; ++number) {
    auto& retained = plan.retained.emplace_back();
    for (std::size_t i = 0; i < shard::row_family_names.size(); ++i) {
      const auto family = static_cast<std::uint8_t>(i);
      const auto kind = static_cast<row_family>(i);
      const auto count = [&](std::string_view key, std::string_view) {
        retained +=
          kind == row_family::retained && !is_index_row(family, key) ? 1 : 0;
        return true;
      };
      const auto gaps = storage::scan_readable(in.state, family,
                                               storage::key_of(number), count);
      const auto filters = kind == row_family::backlog
                             ? filters_at(in, number, gaps)
                             : filter_texts{};
      for (const auto& gap : gaps) {
        if (is_index_row(family, gap.after))
          continue;
        std::printf(
          "lost: %s\n",
          server::printable(describe_loss(family, gap, filters)).c_str());
        ++plan.losses;
        plan.loses_more_than_messages |= kind != row_family::retained
                                         && kind != row_family::backlog
                                         && kind != row_family::message;
      }
    }
  }
  return plan;
}

std::string with_retained_count(std::uint16_t number, std::string_view value,
                                std::uint64_t count) {
  struct position final : shard::row_target {
    shard::applied_row row;
    void load(const shard::applied_row& x) override { row = x; }
  } found;
  const shard::time_base times{shard::time_point{}, shard::stored_time(value)};
  load_row(row_family::applied, shard::applied_key(number), value, number,
           times, found);
  found.row.retained = count;
  return shard::encode_row(found.row, times);
}

/// Leaves out the index of retained topics, which the broker builds again.
void copy_readable_rows(const databases& in, const salvage_plan& plan,
                        const std::filesystem::path& directory) {
  storage::state_store_options options;
  options.directory = directory / damaged_state_name;
  options.families.assign(shard::row_family_names.begin(),
                          shard::row_family_names.end());
  options.env = in.env.get();
  options.how.stepped = true;
  options.on_fatal = [](std::string_view what) {
    throw storage::storage_error{std::string{what}};
  };
  std::filesystem::remove_all(options.directory);
  storage::state_store copy{options};
  copy.start([](std::uint16_t, std::uint64_t) {});
  for (std::uint16_t number = 0; number < in.format.shards; ++number) {
    const auto prefix = storage::key_of(number);
    storage::row_files files{directory / "state.new" / std::to_string(number),
                             prefix, options.families.size(), options.env};
    for (std::size_t i = 0; i < options.families.size(); ++i) {
      const auto family = static_cast<std::uint8_t>(i);
      const auto add = [&](std::string_view key, std::string_view value) {
        if (static_cast<row_family>(i) == row_family::applied
            && key == shard::applied_key(number))
          files.add(family, key,
                    with_retained_count(number, value, plan.retained[number]));
        else if (!is_index_row(family, key))
          files.add(family, key, value);
        return true;
      };
      storage::scan_readable(in.state, family, prefix, add);
    }
    copy.write(number, 0, files.finish());
    copy.step();
  }
  copy.stop();
  std::filesystem::remove_all(directory / "state.new");
}

} // namespace

std::string describe_loss(std::uint8_t family,
                          const storage::unreadable_keys& keys,
                          const filter_texts& filters) {
  const auto kind = static_cast<row_family>(family);
  const auto of_filter = [&](std::uint32_t id) {
    const auto at = filters.find(id);
    return " of filter "
           + (at == filters.end() || at->second.empty()
                ? std::to_string(id)
                : '"' + at->second + '"');
  };
  const auto name = [&](std::string key) {
    constexpr std::size_t shown_max = 256;
    key = key.substr(sizeof(std::uint16_t), shown_max);
    if (kind == row_family::backlog || kind == row_family::message) {
      const auto at = kind == row_family::backlog ? sizeof(std::uint32_t) : 0;
      key.resize(at + sizeof(std::uint64_t));
      return "sequence " + std::to_string(storage::get<std::uint64_t>(key, at))
             + (at == 0 ? "" : of_filter(storage::get<std::uint32_t>(key)));
    }
    return '"'
           + (kind == row_family::retained ? shard::retained_topic(key) : key)
           + '"';
  };
  return "shard " + std::to_string(storage::get<std::uint16_t>(keys.after))
         + ": the " + shard::row_family_names.at(family) + " rows after "
         + name(keys.after) + " up to " + name(keys.up_to);
}

int salvage_data(const std::filesystem::path& directory,
                 const shared_keys& keys, bool accepts_loss) try {
  const owner_rights as{directory};
  require_databases(directory); // The lock would create a missing directory.
  const server::data_directory lock{directory};
  std::optional<databases> in{std::in_place, directory, keys};
  const auto plan = print_losses(*in);
  if (plan.loses_more_than_messages)
    throw storage::storage_error{
      "nothing was changed, because more than messages would be lost: try "
      "another node, or restore a backup"};
  if (plan.losses == 0)
    std::printf("No message is lost.\n");
  if (!accepts_loss) {
    std::printf("Nothing was changed. If %s, run this with --accept-loss.\n",
                plan.losses == 0 ? "the broker reports damage all the same"
                                 : "no node has a whole copy");
    return plan.losses == 0 ? server::exit_success : server::exit_failure;
  }
  copy_readable_rows(*in, plan, directory);
  const bool is_member = in->format.member.has_value();
  in.reset();
  if (is_member) // It differs from its peers now, and must not start as one.
    server::begin_separation(directory);
  const auto damaged = directory / damaged_state_name;
  if (::renameat2(AT_FDCWD, damaged.c_str(), AT_FDCWD,
                  (directory / "state.db").c_str(), RENAME_EXCHANGE)
      != 0)
    throw std::filesystem::filesystem_error{
      "cannot exchange the states", damaged, {errno, std::generic_category()}};
  storage::sync_file_system(directory);
  std::printf("The state is whole again. %s, and then delete %s.\n",
              is_member ? "Run troupe ctl cluster recover" : "Start the broker",
              damaged.c_str());
  return server::exit_success;
} catch (const std::exception& e) {
  return report_failure(e);
}

} // namespace troupe::cli
