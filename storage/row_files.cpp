#include "storage/row_files.hpp"

#include "storage/database.hpp"
#include "storage/keys.hpp"

#include <rocksdb/file_checksum.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/status.h>
#include <rocksdb/table.h>

#include <system_error>
#include <utility>

namespace troupe::storage {

namespace {

void check(const rocksdb::Status& status) {
  if (!status.ok())
    throw storage_error{"the rows of a snapshot cannot be written to files: "
                        + status.ToString()};
}

} // namespace

row_files::row_files(std::filesystem::path directory, std::string prefix,
                     std::size_t families, rocksdb::Env* env)
  : directory_(std::move(directory)),
    prefix_(std::move(prefix)),
    end_(end_of_prefix(prefix_)),
    families_(families),
    env_(env) {
  std::error_code error;
  std::filesystem::remove_all(directory_, error); // left by a crash
  std::filesystem::create_directories(directory_, error);
  if (error)
    throw storage_error{directory_.string()
                        + " cannot be created: " + error.message()};
}

row_files::~row_files() {
  writer_.reset();
  std::error_code ignored;
  if (!directory_.empty())
    std::filesystem::remove_all(directory_, ignored);
}

void row_files::add(std::uint8_t family, std::string_view key,
                    std::string_view value) {
  while (begun_ <= family)
    begin_next();
  check(family + std::size_t{1} == begun_
          ? writer_->Put(key, value)
          : rocksdb::Status::InvalidArgument("the order of families"));
}

std::vector<row> row_files::finish() {
  while (begun_ < families_)
    begin_next();
  end_file();
  return {{mark, std::exchange(directory_, {}).string(), std::nullopt}};
}

std::vector<std::string> row_files::paths(const std::vector<row>& rows,
                                          std::size_t families) {
  std::vector<std::string> made;
  for (std::size_t i = 0; i < families; ++i)
    made.push_back(rows.front().key + '/' + std::to_string(i));
  return made;
}

void row_files::end_file() {
  if (writer_)
    check(std::exchange(writer_, nullptr)->Finish());
}

void row_files::begin_next() {
  end_file();
  rocksdb::Options options;
  if (env_ != nullptr)
    options.env = env_;
  options.file_checksum_gen_factory =
    rocksdb::GetFileChecksumGenCrc32cFactory();
  options.table_factory.reset(
    rocksdb::NewBlockBasedTableFactory(lookup_table_options()));
  writer_ =
    std::make_unique<rocksdb::SstFileWriter>(rocksdb::EnvOptions{}, options);
  check(writer_->Open((directory_ / std::to_string(begun_++)).string()));
  // It does not reach the rows of its own file.
  check(writer_->DeleteRange(prefix_, end_));
}

} // namespace troupe::storage
