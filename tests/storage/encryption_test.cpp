// Encryption at rest: key files, the encrypted file system, torn logs and the
// conversion of a directory.

#include "base/secrets.hpp"
#include "base/whole_file.hpp"
#include "storage/data_format.hpp"
#include "storage/encryption/conversion.hpp"
#include "storage/encryption/directory_keys.hpp"
#include "storage/encryption/encrypted_env.hpp"
#include "storage/encryption/file_header.hpp"
#include "storage/log_store.hpp"
#include "storage/row_files.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>
#include <rocksdb/env.h>

#include <fstream>
#include <set>
#include <thread>

BOOST_AUTO_TEST_SUITE(encryption_test)

using namespace troupe::storage;
using namespace troupe::test;
namespace base = troupe::base;
namespace fs = std::filesystem;

namespace {

using shared_ring = std::shared_ptr<const key_ring>;

const std::string payload = "the balance of account 4711";

shared_ring ring_of(const std::string& text) {
  return std::make_shared<const key_ring>(*key_ring::parse(text, "keys"));
}

std::string content_of(const fs::path& file) {
  return base::read_whole_file(file, std::uint64_t{1} << 30);
}

void overwrite(const fs::path& file, const std::string& bytes) {
  std::ofstream{file, std::ios::binary} << bytes;
}

bool contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

bool shows_payload(const fs::path& directory) {
  bool found = false;
  for (const auto& entry : fs::recursive_directory_iterator{directory})
    found |=
      entry.is_regular_file() && contains(content_of(entry.path()), payload);
  return found;
}

template <class F>
std::string refusal_of(F step) {
  try {
    step();
  } catch (const storage_error& error) {
    return error.what();
  }
  return {};
}

/// A log that opens its directory as a node does.
struct node_log {
  node_log(const fs::path& directory, const shared_ring& keys)
    : env(unlock_directory(directory, keys)),
      log({.directory = directory / "log.db",
           .sync = false,
           .env = env.get(),
           .how = {.stepped = true}}) {
    log.start([](auto) {});
  }
  void append(std::uint64_t index) {
    log.append(1, index, payload);
    log.step();
  }

  encrypted_env env;
  log_store log;
};

struct fixture {
  temporary_directory home;
  const fs::path data = home / "data";
  const fs::path copy = home / "copy";
  const std::string key_line = new_key_line(cipher_kind::aes_256_ctr);
  const shared_ring keys = ring_of(key_line);

  /// Makes `data` with three entries in a table and three in the log file.
  void fill(const shared_ring& with) const {
    fs::create_directory(data);
    prepare_encryption(data, 2, with.get());
    require_format(data, 2);
    for (std::uint64_t index = 1; index <= 6;) {
      node_log opened{data, with};
      for (const auto end = index + 3; index < end; ++index)
        opened.append(index);
    }
  }
  void renew_copy() const {
    fs::remove_all(copy);
    fs::copy(data, copy, fs::copy_options::recursive);
  }
};

/// The newest file of the log database whose name contains `part`.
fs::path newest_file(const fs::path& directory, const std::string& part) {
  fs::path newest;
  for (const auto& entry : fs::directory_iterator{directory / "log.db"})
    if (contains(entry.path().filename().string(), part))
      newest = std::max(newest, entry.path());
  return newest;
}

std::uint64_t last_entry(const fs::path& directory, const shared_ring& keys) {
  return node_log{directory, keys}.log.last_index(1);
}

std::string hex_of_stream(cipher_kind cipher, const char* key,
                          const char* counter) {
  std::string block(cipher_block_size, '\0');
  key_stream stream{{cipher, base::from_hex(key).value()},
                    base::from_hex(counter).value()};
  BOOST_REQUIRE(stream.apply(block.data(), block.data(), block.size()));
  return base::to_hex(block);
}

} // namespace

BOOST_AUTO_TEST_CASE(the_ciphers_give_the_examples_of_their_standards) {
  // FIPS 197, appendix C.3, and GB/T 32907, example 1.
  BOOST_TEST(
    hex_of_stream(
      cipher_kind::aes_256_ctr,
      "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f",
      "00112233445566778899aabbccddeeff")
    == "8ea2b7ca516745bfeafc49904b496089");
  BOOST_TEST(hex_of_stream(cipher_kind::sm4_ctr,
                           "0123456789abcdeffedcba9876543210",
                           "0123456789abcdeffedcba9876543210")
             == "681edf34d206965e86b3e94f536e4246");
}

BOOST_AUTO_TEST_CASE(an_error_in_a_key_file_names_the_line_but_not_the_key) {
  const std::string digits(32, 'c');
  for (const auto& line :
       {digits, "des " + digits, "aes-256-ctr " + digits,
        "sm4-ctr " + digits + "0", "sm4-ctr " + digits + " " + digits}) {
    const auto keys = key_ring::parse("# comment\n" + line, "keys");
    BOOST_REQUIRE(!keys);
    BOOST_TEST(contains(keys.error().message, "line 2"));
    BOOST_TEST(!contains(keys.error().message, "cccc"));
  }
  BOOST_TEST(!key_ring::parse("# comment\n\n", "keys"));
}

BOOST_AUTO_TEST_CASE(a_key_file_may_come_from_a_windows_editor) {
  const std::string line = "sm4-ctr " + std::string(32, 'c') + "\r\n";
  BOOST_TEST(!!key_ring::parse("\xEF\xBB\xBF" + line, "keys"));
  std::string wide = "\xFF\xFE";
  for (const char c : line)
    wide += {c, '\0'};
  BOOST_TEST(!!key_ring::parse(wide, "keys"));
  const auto keys = key_ring::parse(wide.substr(2), "keys");
  BOOST_REQUIRE(!keys);
  BOOST_TEST(contains(keys.error().message, "line 1 has a zero byte"));
}

BOOST_FIXTURE_TEST_CASE(every_changed_byte_of_a_header_is_damage, fixture) {
  const auto made = create_file_key(keys->active());
  BOOST_TEST(unwrap_file_key(made->header, *keys)->bytes == made->key.bytes);
  BOOST_TEST(!contains(made->header, made->key.bytes));
  for (std::size_t i = 0; i < file_header_size; ++i) {
    auto changed = made->header;
    changed[i] ^= '\x10';
    for (const auto& header : {changed, made->header.substr(0, i)})
      BOOST_TEST(
        contains(unwrap_file_key(header, *keys).error().message, "damaged"));
  }
}

BOOST_FIXTURE_TEST_CASE(a_file_is_read_from_any_offset, fixture) {
  const auto bytes = base::random_bytes(600'000);
  const auto file = home.path("file");
  for (const auto cipher : {cipher_kind::aes_256_ctr, cipher_kind::sm4_ctr}) {
    const encrypted_env env{ring_of(new_key_line(cipher))};
    BOOST_REQUIRE(rocksdb::WriteStringToFile(env.get(), bytes, file).ok());
    std::string whole;
    BOOST_REQUIRE(rocksdb::ReadFileToString(env.get(), file, &whole).ok());
    BOOST_REQUIRE(whole == bytes);
    std::unique_ptr<rocksdb::RandomAccessFile> opened;
    BOOST_REQUIRE(env.get()->NewRandomAccessFile(file, &opened, {}).ok());
    for (std::size_t at = 0; at < bytes.size(); at += 9'973) {
      std::string buffer(2'000, '\0');
      rocksdb::Slice part;
      BOOST_REQUIRE(opened->Read(at, buffer.size(), &part, buffer.data()).ok());
      BOOST_REQUIRE(part.ToString() == bytes.substr(at, buffer.size()));
    }
  }
}

BOOST_FIXTURE_TEST_CASE(no_key_stream_is_used_twice, fixture) {
  const encrypted_env encrypted{keys};
  auto* env = encrypted.get();
  const auto file = home.path("file");
  std::set<std::string> ciphertexts;
  for (int i = 0; i < 3; ++i) {
    BOOST_REQUIRE(rocksdb::WriteStringToFile(env, payload, file).ok());
    ciphertexts.insert(content_of(file).substr(file_header_size));
  }
  BOOST_TEST(ciphertexts.size() == 3U);

  const auto before = content_of(file);
  std::unique_ptr<rocksdb::WritableFile> writable;
  std::unique_ptr<rocksdb::RandomRWFile> random;
  BOOST_TEST(!env->NewRandomRWFile(file, &random, {}).ok());
  BOOST_REQUIRE(env->ReopenWritableFile(file, &writable, {}).ok());
  BOOST_TEST(!writable->Append(payload).ok());
  BOOST_TEST(writable->Fsync().ok());
  writable.reset();
  BOOST_REQUIRE(content_of(file) == before);

  BOOST_REQUIRE(env->ReuseWritableFile(file + "2", file, &writable, {}).ok());
  BOOST_TEST(writable->Append(payload).ok());
  BOOST_TEST(
    !ciphertexts.contains(content_of(file + "2").substr(file_header_size)));

  BOOST_REQUIRE(env->NewWritableFile(file, &writable, {}).ok());
  BOOST_TEST(writable->Append(payload).ok());
  BOOST_TEST(writable->Truncate(3).ok());
  BOOST_TEST(!writable->Append(payload).ok());
}

BOOST_FIXTURE_TEST_CASE(the_files_of_a_snapshot_are_encrypted, fixture) {
  for (const auto& with : {shared_ring{}, keys}) {
    const encrypted_env env{with};
    row_files files{data, "a", 1, env.get()};
    files.add(0, "ab", payload);
    files.finish();
    BOOST_TEST(shows_payload(data) == (with == nullptr));
  }
}

BOOST_FIXTURE_TEST_CASE(a_missing_or_wrong_key_is_named, fixture) {
  fill(keys);
  BOOST_TEST(!shows_payload(data));
  const auto missing = refusal_of([&] { last_entry(data, nullptr); });
  BOOST_TEST(contains(missing, "missing encryption key"), missing);
  const auto wrong = refusal_of(
    [&] { last_entry(data, ring_of(new_key_line(cipher_kind::aes_256_ctr))); });
  BOOST_TEST(contains(wrong, "wrong encryption key"), wrong);
  BOOST_TEST(contains(wrong, keys->active().id), wrong);
  BOOST_TEST(last_entry(data, keys) == 6U);
}

BOOST_FIXTURE_TEST_CASE(a_log_may_end_inside_its_header, fixture) {
  fill(keys);
  const auto bytes = content_of(newest_file(data, ".log"));
  for (const std::size_t kept : {0U, 1U, 16U, 40U, 75U, 76U})
    for (const std::size_t zeros : {0U, 4'096U}) {
      renew_copy();
      overwrite(newest_file(copy, ".log"),
                bytes.substr(0, kept) + std::string(zeros, '\0'));
      BOOST_TEST_INFO(kept << " bytes and " << zeros << " zeros");
      BOOST_TEST(last_entry(copy, keys) == 3U);
    }
}

BOOST_FIXTURE_TEST_CASE(zeros_behind_a_log_or_a_manifest_are_harmless,
                        fixture) {
  fill(keys);
  for (const auto* part : {".log", "MANIFEST-"})
    for (const std::size_t zeros : {1U, 6U, 7U, 4'096U, 2'000'000U}) {
      renew_copy();
      const auto file = newest_file(copy, part);
      fs::resize_file(file, fs::file_size(file) + zeros);
      BOOST_TEST_INFO(part << " with " << zeros << " zeros");
      BOOST_TEST(last_entry(copy, keys) == 6U);
    }
  // The zeros may also begin inside the last record.
  const auto file = newest_file(data, ".log");
  const auto size = fs::file_size(file);
  fs::resize_file(file, size - 20);
  fs::resize_file(file, size + 100);
  BOOST_TEST(last_entry(data, keys) == 5U);
}

BOOST_FIXTURE_TEST_CASE(a_record_whose_ciphertext_ends_with_zero_is_kept,
                        fixture) {
  fill(keys);
  std::uint64_t last = 6;
  {
    node_log opened{data, keys};
    const auto file = newest_file(data, ".log");
    do
      opened.append(++last);
    while (content_of(file).back() != '\0');
  }
  for (const std::size_t zeros : {0U, 100U}) {
    renew_copy();
    const auto file = newest_file(copy, ".log");
    fs::resize_file(file, fs::file_size(file) + zeros);
    BOOST_TEST(last_entry(copy, keys) == last);
  }
}

BOOST_FIXTURE_TEST_CASE(damage_in_the_middle_of_a_log_is_still_refused,
                        fixture) {
  fill(keys);
  const auto file = newest_file(data, ".log");
  auto bytes = content_of(file);
  bytes[file_header_size + 20] ^= '\x01';
  overwrite(file, bytes + std::string(100, '\0'));
  BOOST_TEST(contains(refusal_of([&] { last_entry(data, keys); }), "damaged"));
}

BOOST_FIXTURE_TEST_CASE(a_conversion_continues_from_any_step_in_both_directions,
                        fixture) {
  fill(nullptr);
  BOOST_TEST(contains(
    refusal_of([&] { prepare_encryption(data, 2, keys.get()); }), "convert"));
  const auto ignore = [](std::size_t, std::size_t) {};
  const auto rotated = ring_of(key_line + new_key_line(cipher_kind::sm4_ctr));
  const auto convert = [&](const shared_ring& with, bool encrypts) {
    const bool is_rotation = encrypts && with == rotated;
    int steps = 0;
    // A copy of the directory is what a kill would leave at this moment.
    const auto crash = [&](std::size_t, std::size_t) {
      renew_copy();
      const auto refusal = refusal_of([&] { last_entry(copy, with); });
      BOOST_TEST(
        (is_rotation ? refusal.empty() : contains(refusal, "interrupted")),
        refusal);
      const bool goes_on_encrypted = ++steps / 2 % 2 == 0;
      BOOST_REQUIRE(convert_directory(copy, *with, goes_on_encrypted, ignore));
      BOOST_TEST(shows_payload(copy) == !goes_on_encrypted);
      BOOST_TEST(last_entry(copy, goes_on_encrypted ? with : nullptr) == 6U);
    };
    BOOST_REQUIRE(convert_directory(data, *with, encrypts, crash));
    BOOST_TEST(steps >= 10);
    const auto usage = usage_of_keys(data);
    BOOST_TEST(usage.size() == 1U);
    BOOST_TEST(usage.contains(encrypts ? with->active().id : std::string{}));
  };
  convert(keys, true);
  convert(rotated, true);
  convert(rotated, false);
  BOOST_TEST(last_entry(data, nullptr) == 6U);
}

BOOST_FIXTURE_TEST_CASE(the_format_keeps_its_version_but_looks_too_new,
                        fixture) {
  prepare_encryption(home.path(), 2, keys.get());
  raise_format(home.path(), 13);
  BOOST_TEST(content_of(home / "format") == "troupe-data 1013\nshards 2\n");
  BOOST_TEST(data_format::read(home.path()).cluster_version() == 13U);
}

BOOST_FIXTURE_TEST_CASE(a_sync_skips_files_that_are_deleted_meanwhile,
                        fixture) {
  const std::jthread compaction{[&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      fs::create_directory(home / "tables");
      for (int i = 0; i < 20; ++i)
        std::ofstream{home / "tables" / std::to_string(i)} << payload;
      fs::remove_all(home / "tables");
    }
  }};
  for (int i = 0; i < 30; ++i)
    BOOST_REQUIRE_NO_THROW(sync_file_system(home.path()));
  BOOST_CHECK_THROW(sync_file_system(home / "missing"), fs::filesystem_error);
}

BOOST_AUTO_TEST_SUITE_END()
