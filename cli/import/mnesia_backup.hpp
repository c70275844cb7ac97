#pragma once
// The backup of a Mnesia table: a disk log of terms in Erlang's external
// format. It has a header, the table's schema, and one term for each row.

#include "cli/import/erlang_terms.hpp"
#include "cli/import/tar_reader.hpp"

#include <span>

namespace troupe::cli {

/// The fields of a row, which are borrowed for the call.
using mnesia_visitor = std::function<void(std::span<const erlang_term>)>;

/// Calls its argument with the bytes of a backup, from their start.
using mnesia_opener =
  std::function<void(const std::function<void(const byte_source&)>&)>;

/// Reads the backup twice, and one row at a time. Mnesia appends a deletion,
/// and perhaps a row, for each key that was changed during the backup; only a
/// key's last record counts. Binaries are texts, and maps are lists.
/// @param fields  the names that the schema must have, separated by spaces
/// @throws std::runtime_error  the backup is damaged, or has other fields
void read_mnesia_backup(const mnesia_opener& open, std::string_view table,
                        std::string_view fields, const mnesia_visitor& visit);

/// Whether the table has a row, without decoding it.
/// @throws std::runtime_error  the backup is damaged
bool has_mnesia_rows(const byte_source& source);

} // namespace troupe::cli
