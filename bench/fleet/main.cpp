// Multiplies the devices in the data directories of stopped nodes, which is far
// quicker than storing each of them. See bench/README.md.

#include "bench/fleet/row_copies.hpp"
#include "storage/data_format.hpp"
#include "storage/database.hpp"

#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/utilities/options_util.h>

#include <algorithm>
#include <cstdio>
#include <deque>
#include <exception>
#include <filesystem>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace {

using namespace troupe;
namespace fs = std::filesystem;

constexpr std::size_t family_count = shard::row_family_names.size();

void require(const rocksdb::Status& status) {
  if (!status.ok())
    throw std::runtime_error{status.ToString()};
}

/// The prefixes in the Bloom filters of the family `holder`, as "Files" in
/// docs/formats/state.md has them. RocksDB's options have only their name.
class holder_prefix final : public rocksdb::SliceTransform {
public:
  const char* Name() const override { return "troupe.group"; }
  bool InDomain(const rocksdb::Slice& key) const override {
    return end_in(key) != std::string_view::npos;
  }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override {
    return {key.data(), end_in(key) + 1};
  }

private:
  static std::size_t end_in(const rocksdb::Slice& key) {
    return key.ToStringView().find('\0', sizeof(std::uint16_t));
  }
};

/// The options with which a broker has last opened the database, so that each
/// release gets files as it writes them itself.
std::vector<rocksdb::ColumnFamilyDescriptor>
stored_families(const fs::path& directory) {
  const auto format = storage::data_format::read(directory);
  if (format.shards != 1
      || format.encryption != storage::encryption_state::plain)
    throw std::invalid_argument{directory.string()
                                + " must have one shard, and no encryption"};
  rocksdb::ConfigOptions how;
  how.ignore_unknown_options = true;
  rocksdb::DBOptions unused;
  std::vector<rocksdb::ColumnFamilyDescriptor> stored;
  require(
    rocksdb::LoadLatestOptions(how, directory / "state.db", &unused, &stored));
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  families.reserve(family_count);
  for (const std::string name : shard::row_family_names) {
    const auto at =
      std::ranges::find(stored, name, &rocksdb::ColumnFamilyDescriptor::name);
    if (at == stored.end())
      throw std::invalid_argument{directory.string() + " has no " + name};
    at->options.disable_auto_compactions = true;
    if (name == "holder")
      at->options.prefix_extractor = std::make_shared<holder_prefix>();
    families.push_back(*at);
  }
  return families;
}

/// The sorted files of each family.
using family_files = std::vector<std::vector<std::string>>;

class replica {
public:
  replica(const fs::path& directory, const bench::row_copies& copies)
    : scratch_(directory / "state.copies"),
      db_(directory / "state.db", "state", storage::common_options(nullptr),
          stored_families(directory)) {
    for (std::size_t i = 0; i < family_count; ++i)
      db_.scan(i, {}, {}, [&](std::string_view key, std::string_view value) {
        const auto family = static_cast<shard::row_family>(i);
        (copies.is_of_device(family, key) ? rows_.of_devices : rows_.others)
          .at(i)
          .emplace_back(std::string{key}, std::string{value});
        return true;
      });
    fs::create_directory(scratch_);
  }
  ~replica() {
    std::error_code ignored;
    fs::remove_all(scratch_, ignored);
  }
  replica(const replica&) = delete;
  replica& operator=(const replica&) = delete;

  const bench::seed_rows& rows() const noexcept { return rows_; }

  family_files write_files(const bench::row_copies& copies) const {
    family_files files(family_count);
    for (std::size_t i = 0; i < family_count; ++i)
      files[i] = write_family(i, copies);
    return files;
  }

  /// Hard links would let the replicas share the page cache.
  family_files copy_files(family_files files) const {
    for (auto& of_family : files)
      for (auto& file : of_family) {
        const auto own = scratch_ / fs::path{file}.filename();
        fs::copy_file(file, own);
        file = own;
      }
    return files;
  }

  /// Files reach the last level only in a family without other rows.
  void replace_rows(const family_files& files,
                    const bench::family_rows& others) {
    for (auto* family : db_.families()) {
      require(db_->CompactRange({}, family, nullptr, nullptr));
      require(rocksdb::DeleteFilesInRange(db_.operator->(), family, nullptr,
                                          nullptr));
    }
    require(db_.take(files));
    for (std::size_t i = 0; i < family_count; ++i)
      for (const auto& [key, value] : others.at(i))
        require(db_->Put({}, db_.family(i), key, value));
    require(db_->Flush({}, db_.families()));
  }

private:
  std::vector<std::string> write_family(std::size_t family,
                                        const bench::row_copies& copies) const {
    const auto options = db_->GetOptions(db_.family(family));
    std::vector<std::string> files;
    // The kernel may keep the pages, as it does those of a broker's files.
    rocksdb::SstFileWriter writer{{}, options, db_.family(family), false};
    bool is_open = false;
    copies.for_each(static_cast<shard::row_family>(family), [&](auto& row) {
      if (!is_open)
        require(
          writer.Open(files.emplace_back(scratch_
                                         / (shard::row_family_names.at(family)
                                            + std::to_string(files.size())))));
      require(writer.Put(row.key, row.value));
      is_open = writer.FileSize() < options.target_file_size_base;
      if (!is_open)
        require(writer.Finish());
    });
    if (is_open)
      require(writer.Finish());
    return files;
  }

  fs::path scratch_;
  storage::database db_;
  bench::seed_rows rows_;
};

} // namespace

int main(int argc, char** argv) try {
  if (argc < 4) {
    std::fputs("usage: multiply_fleet PREFIX COPIES DATA_DIR...\n", stderr);
    return 2;
  }
  bench::row_copies copies{argv[1],
                           static_cast<std::uint32_t>(std::stoul(argv[2]))};
  std::deque<replica> replicas;
  for (int i = 3; i < argc; ++i) {
    const auto& rows = replicas.emplace_back(argv[i], copies).rows();
    if (rows.of_devices != replicas.front().rows().of_devices)
      throw std::invalid_argument{std::string{argv[i]}
                                  + " has other devices than " + argv[3]};
  }
  copies.take_seed(replicas.front().rows());
  const auto files = replicas.front().write_files(copies);
  for (; !replicas.empty(); replicas.pop_back()) {
    auto& one = replicas.back();
    one.replace_rows(replicas.size() == 1 ? files : one.copy_files(files),
                     copies.recount(one.rows().others));
  }
  return 0;
} catch (const std::exception& failure) {
  std::fprintf(stderr, "multiply_fleet: %s\n", failure.what());
  return 1;
}
