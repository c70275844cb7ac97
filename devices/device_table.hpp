#pragma once
// Reads the rows of a CSV file of devices.

#include "base/csv_file.hpp"
#include "base/result.hpp"
#include "devices/device.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::devices {

/// What one row says about a device. An empty or missing member changes
/// nothing.
struct table_row {
  std::size_t line = 0;
  std::string name{};
  std::string problem{}; ///< If it is not empty, the row has to be skipped.
  std::string kind{};
  std::string group{}; ///< a path
  std::string tenant{};
  std::string secret{};
  std::optional<std::string> fingerprint{}; ///< empty: any certificate
  std::optional<bool> enabled{};
  std::optional<std::string> gateway{}; ///< empty: it is removed
  /// An empty value removes its attribute.
  std::vector<std::pair<std::string, std::string>> attributes{};
  bool spans_lines = false; ///< A cell of any column has a line break.

  /// Changes what needs no lookup: all but the group and the credentials.
  void apply_to(device_settings& settings) const;
  /// Approximately the memory that the row takes.
  std::size_t bytes() const noexcept;
};

enum class table_column : std::uint8_t {
  name,
  kind,
  group,
  tenant,
  secret,
  certificate,
  enabled,
  gateway,
  status, ///< a presence, which is ignored, or whether the device is enabled
  attribute,
  presence, ///< An export has it, and an import ignores it.
  unknown,
  untitled,
};

/// Borrows its text. A copy goes on from the same row.
class device_table {
public:
  /// The header is searched for in this many rows that are not empty.
  static constexpr std::size_t title_rows_max = 50;
  /// Every row has a cell for each column, so an import's memory and an
  /// export's size grow with their product.
  static constexpr std::size_t attribute_columns_max = 500;

  /// Finds the header and the separator.
  /// @param text  in UTF-8, without a byte order mark.
  static base::result<device_table> open(std::string_view text);

  /// The titles of the columns that the rows leave out.
  std::vector<std::string> unknown_columns() const;
  /// Whether the header has the columns of presence, as Troupe's exports do.
  bool is_export() const;
  /// Returns nullopt after the last row.
  std::optional<table_row> next();

private:
  struct heading {
    table_column column = table_column::untitled;
    std::string title{};     ///< or the name of the attribute
    bool is_foreign = false; ///< The title is that of another product.
  };

  device_table(base::csv_reader reader, std::vector<heading> headings)
    : reader_(reader),
      headings_(std::move(headings)) {}

  static heading heading_of(const base::csv_cell& cell);
  static void prefer_own_titles(std::vector<heading>& headings);
  static bool is_header(const std::vector<heading>& headings);
  base::result<void> check_header(std::size_t line) const;
  /// @returns the problem with the cell, or an empty text.
  std::string take_cell(const heading& title, const base::csv_cell& cell,
                        table_row& row) const;

  base::csv_reader reader_;
  std::vector<heading> headings_;
};

// ---- export ----------------------------------------------------------------

/// Begins with a byte order mark, by which spreadsheets recognize UTF-8.
std::string table_header(const std::vector<std::string>& attributes);
/// Appends a line that an import leaves unchanged. Its secret is empty.
/// @param names_office  writes `@head-office` instead of an empty namespace.
void append_table_row(std::string& table, const device& subject,
                      std::string_view group_path,
                      const std::vector<std::string>& attributes,
                      bool names_office = false);

} // namespace troupe::devices
