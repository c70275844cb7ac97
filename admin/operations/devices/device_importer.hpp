#pragma once
// Carries out one import of devices.

#include "actors/devices/device_store.hpp"
#include "admin/operations/devices/device_import.hpp"
#include "admin/operations/devices/device_row_planner.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace troupe::admin {

/// Reads, plans and writes the rows in batches. Each write expects the version
/// that was read, so a batch can be repeated after any failure. It blocks.
class device_importer {
public:
  /// Borrows `progress`, in which it reports, and the text of `table`.
  device_importer(actors::shared_state& node, devices::device_table table,
                  device_import& progress);

  /// Returns early, and without an error, if the import is canceled. The rows
  /// that were written before an error stay.
  base::result<void> run();

private:
  struct open_row {
    devices::table_row row;
    device_row_plan planned{};
    std::uint64_t expected_id = 0;
    std::uint64_t expected_version = 0;
    std::optional<devices::device_settings> replaced{};
    /// Whether a write without an answer would have created the device.
    std::optional<bool> unanswered_creation{};
    bool is_settled = false;
    bool disconnects = false; ///< The write ends a connection of the device.
  };
  using batch = std::vector<open_row>;

  base::result<void> index_names();
  /// The line of the first row with this name; 0 if there is none.
  std::size_t first_line_of(std::string_view name) const;

  /// Fails if an export would lose the head office's devices, whose namespace
  /// older exports leave empty. It precedes the first write.
  base::result<void> check_export() const;
  base::result<void> check_office_rows(const batch& rows) const;

  static batch read_batch(devices::device_table& table);
  base::result<void> import_batch(batch& rows);
  base::result<void> plan_rows(batch& rows);
  void plan_row(open_row& open, const devices::device* existing);
  base::result<void> check_gateways(batch& rows,
                                    const std::vector<std::size_t>& positions);
  base::result<void> create_groups(batch& rows);
  base::result<void> write_rows(batch& rows);
  base::result<void> confirm_rows(const std::vector<open_row*>& committed);

  void accept(open_row& open, bool is_new);
  void refuse(open_row& open, std::string message);
  void warn_of_skipped_gateways();
  void publish_progress();

  actors::shared_state& node_;
  const actors::device_store store_;
  devices::device_table table_;
  device_import& progress_;
  device_row_planner planner_;
  /// The hash and the line of each name, ascending. The names themselves would
  /// take five times the memory.
  std::vector<std::pair<std::uint64_t, std::size_t>> lines_;
  /// What has happened since `publish_progress`.
  device_import_report recent_;
  std::uint64_t without_credential_ = 0;
  std::uint64_t with_old_credential_ = 0;
  bool has_warned_of_case_ = false;
  std::vector<std::size_t> skipped_lines_;
  /// The lines of gateways that were not registered when a row named them.
  std::set<std::size_t> gateway_lines_;
};

} // namespace troupe::admin
