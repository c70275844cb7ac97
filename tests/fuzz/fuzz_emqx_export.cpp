// Any bytes as the backup of a Mnesia table, and as a tar archive of such
// backups. They are read or refused with a reason.

#include "cli/import/mnesia_backup.hpp"

#include <array>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <stdexcept>

namespace {

using namespace troupe;

/// Stops the fuzzer: the property named does not hold.
[[noreturn]] void broken(std::string_view property) {
  std::cerr << property << "\n";
  std::abort();
}

cli::byte_source source_of(std::string_view bytes) {
  return [bytes](std::string& into, std::size_t size) mutable {
    into = bytes.substr(0, size);
    bytes.remove_prefix(into.size());
  };
}

void read_or_refuse(const std::function<void()>& read) try {
  read();
} catch (const std::runtime_error& why) {
  if (*why.what() == '\0')
    broken("a refusal has a reason");
}

void read_table(std::string_view bytes) {
  constexpr auto tables = std::to_array<std::array<std::string_view, 2>>(
    {{"emqx_acl", "who rules"},
     {"emqx_banned_rules", "who by reason at until"}});
  for (const auto& table : tables)
    read_or_refuse([&] {
      cli::read_mnesia_backup(
        [bytes](const auto& read) { read(source_of(bytes)); }, table[0],
        table[1],
        [&](auto row) {
          if (row.size() != (table[0] == "emqx_acl" ? 2U : 5U))
            broken("a row has the fields of its table");
          if (!cli::has_mnesia_rows(source_of(bytes)))
            broken("a table with a row is not empty");
        });
    });
}

void read_archive(std::string_view bytes) {
  constexpr std::size_t bytes_max = 100'000;
  cli::tar_reader tar{source_of(bytes), bytes_max};
  std::size_t total = 0;
  read_or_refuse([&] {
    while (const auto path = tar.next()) {
      if (path->starts_with('/') || path->starts_with("../"))
        broken("no path leaves the archive");
      std::string content;
      tar.read(content, 2 * bytes_max);
      total += content.size();
      if (total > bytes_max)
        broken("the content keeps within the limit");
      read_table(content);
    }
  });
}

/// A changed header would hardly ever pass its checksum.
std::string with_first_checksum(std::string bytes) {
  if (bytes.size() < 512)
    return bytes;
  bytes.replace(148, 8, 8, ' ');
  unsigned sum = 0;
  for (const char c : bytes.substr(0, 512))
    sum += static_cast<unsigned char>(c);
  std::snprintf(&bytes[148], 8, "%06o", sum & 0777777U);
  return bytes;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data,
                                      std::size_t size) {
  const std::string bytes{reinterpret_cast<const char*>(data), size};
  read_table(bytes);
  read_archive(with_first_checksum(bytes));
  return 0;
}
