// Any text as each of the other inputs of device management: a spreadsheet, the
// URL and the range of a download, a signed login, and a job's window.

#include "admin/http/byte_range.hpp"
#include "base/csv_file.hpp"
#include "base/text_file.hpp"
#include "devices/device_table.hpp"
#include "devices/file_link.hpp"
#include "devices/job_window.hpp"
#include "devices/login_proof.hpp"
#include "devices/topics.hpp"

#include <cstdlib>
#include <iostream>

namespace {

using namespace troupe;

/// Stops the fuzzer unless the property holds.
void require(bool holds, std::string_view property) {
  if (holds)
    return;
  std::cerr << property << "\n";
  std::abort();
}

void read_as_devices(std::string_view text) {
  auto table = devices::device_table::open(text);
  if (!table)
    return;
  while (const auto row = table->next()) {
    require(!row->name.empty() || !row->problem.empty(),
            "a row has a name or a problem");
    devices::device_settings settings;
    row->apply_to(settings);
  }
}

void read_as_spreadsheet(std::string_view input) {
  const auto table = base::decode_text(std::string{input});
  if (!table)
    return;
  read_as_devices(table->text);
  for (const auto separator : base::csv_separators) {
    base::csv_reader reader{table->text, separator};
    std::size_t line = 0;
    while (const auto record = reader.next()) {
      require(record->line > line, "each row begins on a later line");
      line = record->line;
    }
  }
}

void export_as_cell(std::string_view input) {
  if (2 * input.size() + 8 > base::csv_reader::record_bytes_max)
    return;
  std::string row = "name,";
  base::append_text_cell(row, input);
  require(row.substr(5, 2) != "\"=", "an exported cell is no formula");
  const auto record = base::csv_reader{row, ','}.next();
  require(record && record->cells && record->cells->size() == 2
            && base::without_text_mark(record->cells->back().text) == input,
          "an exported cell is imported as it was");
}

void read_as_download(std::string_view input) {
  if (const auto claim = devices::parse_signed_url(input)) {
    const devices::file_link file{claim->name, "1", "the key of the file"};
    require(!devices::is_signed(*claim, file), "no signature is guessed");
    const auto signed_claim = devices::parse_signed_url(
      devices::signed_url({}, file, claim->device, claim->expires_at_s));
    require(signed_claim && devices::is_signed(*signed_claim, file),
            "a signed URL is accepted");
  }
  for (const std::uint64_t size : {0U, 1U, 1'000U}) {
    const auto range = admin::parse_byte_range(input, size);
    require(range.offset <= size && range.size <= size - range.offset,
            "a range lies within its file");
  }
}

/// The first line is the Client Identifier, and the rest the user name.
void read_as_login(std::string_view input) {
  const auto end = input.find('\n');
  if (const auto login = devices::parse_signed_login(input.substr(0, end),
                                                     input.substr(end + 1)))
    require(devices::is_device_name(login->device),
            "a signed login names a device");
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data,
                                      std::size_t size) {
  const std::string_view input{reinterpret_cast<const char*>(data), size};
  read_as_spreadsheet(input);
  export_as_cell(input);
  read_as_download(input);
  read_as_login(input);
  if (const auto window = devices::read_window(input))
    require(devices::read_window(devices::print_window(*window)) == window,
            "a window is read as it was printed");
  return 0;
}
