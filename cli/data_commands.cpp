#include "cli/data_commands.hpp"

#include "cli/shard_check.hpp"
#include "server/process/data_directory.hpp"
#include "server/process/exit_codes.hpp"
#include "server/process/user_eyes.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"
#include "shard/log_codec.hpp"
#include "shard/record_error.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/data_format.hpp"
#include "storage/error.hpp"
#include "storage/keys.hpp"
#include "storage/log_store.hpp"
#include "storage/state_store.hpp"

#include <boost/json.hpp>

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <unistd.h>

namespace troupe::cli {

namespace {

constexpr std::size_t families = shard::row_family_names.size();

/// Both databases of a directory that no broker uses.
struct databases {
  explicit databases(const std::filesystem::path& directory)
    : format(whole(directory)),
      lock(directory),
      log(log_options(directory)),
      state(state_options(directory)) {}

  /// Opening would make what is not there.
  static storage::data_format whole(const std::filesystem::path& directory) {
    auto format = storage::data_format::read(directory);
    for (const auto* name : {"log.db", "state.db"})
      if (!std::filesystem::is_directory(directory / name))
        throw storage::storage_error(directory.string() + " has no " + name
                                     + ": restore it from a backup");
    return format;
  }

  static storage::log_store_options
  log_options(const std::filesystem::path& directory) {
    storage::log_store_options options;
    options.directory = directory / "log.db";
    return options;
  }
  static storage::state_store_options
  state_options(const std::filesystem::path& directory) {
    storage::state_store_options options;
    options.directory = directory / "state.db";
    options.families.assign(shard::row_family_names.begin(),
                            shard::row_family_names.end());
    return options;
  }

  storage::data_format format;
  server::data_directory lock;
  storage::log_store log;
  storage::state_store state;
};

int report_failure(const std::exception& why) {
  std::fprintf(stderr, "troupe: %s\n", why.what());
  const bool of_data =
    dynamic_cast<const storage::storage_error*>(&why) != nullptr
    || dynamic_cast<const shard::record_error*>(&why) != nullptr;
  return of_data ? server::exit_storage : server::exit_unavailable;
}

/// @returns problems.
std::vector<std::string> check(const databases& in) {
  const shard::time_base times{shard::time_point{}, 0};
  const shard::stored_rows rows{in.state};
  std::vector<std::string> all;
  in.log.verify();
  in.state.verify();
  for (std::uint32_t i = 0; i < in.format.shards; ++i) {
    const auto shard = static_cast<std::uint16_t>(i);
    shard_check one{rows, shard};
    try {
      one.run();
      const auto first = in.log.first_index(shard);
      const auto last = in.log.last_index(shard);
      if (last < one.applied() || first > one.applied() + 1)
        one.tell("its state is at entry " + std::to_string(one.applied())
                 + ", its log has " + std::to_string(first) + " to "
                 + std::to_string(last));
      in.log.read(shard, first,
                  [&](std::uint64_t, std::span<const std::uint8_t> entry) {
                    shard::decode_entry(entry, times);
                    return true;
                  });
    } catch (const std::exception& e) {
      one.tell(e.what());
    }
    const auto problems = one.problems();
    all.insert(all.end(), problems.begin(), problems.end());
  }
  return all;
}

void close_to_others(const std::filesystem::path& of) {
  namespace fs = std::filesystem;
  const auto close = [](const fs::path& x) {
    fs::permissions(x, fs::perms::others_all | fs::perms::group_write,
                    fs::perm_options::remove);
  };
  close(of);
  if (fs::is_directory(of))
    for (const auto& x : fs::recursive_directory_iterator(of))
      close(x.path());
}

/// A database writes as it opens: as the user who will run on it, if that one
/// can come there. A copy may be where only root does.
class owner_rights {
public:
  explicit owner_rights(const std::filesystem::path& directory) {
    as_.emplace(directory);
    if (::eaccess(directory.c_str(), R_OK | W_OK | X_OK) != 0)
      as_.reset();
  }

private:
  std::optional<server::user_eyes> as_;
};

/// All of it or nothing. @throws std::runtime_error
void copy_data(const std::filesystem::path& from,
               const std::filesystem::path& to) {
  // The last one makes it a data directory: then the others are on the disk.
  constexpr const char* names[] = {"log.db", "state.db", server::bans_file_name,
                                   "format"};
  constexpr const char* last = names[std::size(names) - 1];
  const auto sync = [&] {
    const int fd = ::open(to.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool synced = fd >= 0 && ::syncfs(fd) == 0;
    const std::error_code why{errno, std::generic_category()};
    if (fd >= 0)
      ::close(fd);
    if (!synced)
      throw std::filesystem::filesystem_error("cannot sync", to, why);
  };
  try {
    for (const auto* name : names) {
      if (name == last)
        sync();
      if (name == server::bans_file_name
          && !std::filesystem::exists(from / name))
        continue; // nobody was banned, or an earlier version made the backup
      std::filesystem::copy(from / name, to / name,
                            std::filesystem::copy_options::recursive);
      close_to_others(to / name); // a copy has the rights of what was copied
    }
    sync();
  } catch (const std::filesystem::filesystem_error& why) {
    std::error_code ignored;
    for (const auto* name : names)
      std::filesystem::remove_all(to / name, ignored);
    throw std::runtime_error("the backup cannot be copied to " + to.string()
                             + ": " + why.code().message()
                             + "; nothing of it was left there");
  }
}

} // namespace

int check_data(const std::filesystem::path& directory) try {
  const owner_rights as{directory};
  const databases in{directory};
  const auto problems = check(in);
  for (const auto& x : problems)
    std::printf("%s\n", server::printable(x).c_str());
  if (!problems.empty()) {
    std::printf("%zu problem%s: restore the directory from a backup\n",
                problems.size(), problems.size() == 1 ? "" : "s");
    return server::exit_storage;
  }
  std::printf("the data of %u shards is sound\n", in.format.shards);
  return server::exit_success;
} catch (const std::exception& e) {
  return report_failure(e);
}

int show_data(const std::filesystem::path& directory, bool as_json) try {
  const owner_rights as{directory};
  const databases in{directory};
  boost::json::array shards;
  std::vector<std::string> heading{"shard", "first entry", "last entry"};
  for (const auto* name : shard::row_family_names)
    heading.emplace_back(name);
  server::table rows(heading);
  for (std::uint32_t i = 0; i < in.format.shards; ++i) {
    const auto shard = static_cast<std::uint16_t>(i);
    boost::json::object one{{"shard", i},
                            {"first_entry", in.log.first_index(shard)},
                            {"last_entry", in.log.last_index(shard)}};
    std::vector<std::string> cells{std::to_string(i),
                                   std::to_string(in.log.first_index(shard)),
                                   std::to_string(in.log.last_index(shard))};
    for (std::size_t k = 0; k < families; ++k) {
      std::uint64_t count = 0;
      in.state.scan(static_cast<std::uint8_t>(k), storage::key_of(shard),
                    [&](std::string_view, std::string_view) {
                      ++count;
                      return true;
                    });
      one[shard::row_family_names[k]] = count;
      cells.push_back(std::to_string(count));
    }
    rows.add(std::move(cells));
    shards.push_back(std::move(one));
  }
  if (as_json)
    std::printf("%s\n",
                boost::json::serialize(
                  boost::json::object{{"format", in.format.version},
                                      {"shards", std::move(shards)},
                                      {"log_bytes", in.log.disk().total()},
                                      {"state_bytes", in.state.disk().total()}})
                  .c_str());
  else
    std::printf("format %u, log %s, state %s; rows of the state by family:\n%s",
                in.format.version,
                server::print_bytes(in.log.disk().total()).c_str(),
                server::print_bytes(in.state.disk().total()).c_str(),
                rows.text().c_str());
  return server::exit_success;
} catch (const std::exception& e) {
  return report_failure(e);
}

int restore_data(const std::filesystem::path& backup,
                 const std::filesystem::path& directory) try {
  databases::whole(backup);
  {
    const server::data_directory lock{directory};
    for (const auto* name :
         {"format", "log.db", "state.db", server::bans_file_name})
      if (std::filesystem::exists(directory / name))
        throw std::runtime_error(
          directory.string() + " has data already (" + name
          + "): name an empty directory with --data-dir");
    copy_data(backup, directory);
  }
  return check_data(directory);
} catch (const std::exception& e) {
  return report_failure(e);
}

} // namespace troupe::cli
