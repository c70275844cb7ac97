#pragma once
// The backup of a Mnesia table: a disk log of terms in Erlang's external
// format. It has a header, the table's schema, and one term for each row.

#include "cli/import/erlang_terms.hpp"
#include "cli/import/tar_reader.hpp"

#include <span>

namespace troupe::cli {

/// The fields of a row, which are borrowed for the call.
using mnesia_visitor = std::function<void(std::span<const erlang_term>)>;

/// Reads one row at a time. Binaries are texts, and maps are lists.
/// @param fields  the names that the schema must have, separated by spaces
/// @throws std::runtime_error  the backup is damaged, or has other fields
void read_mnesia_backup(const byte_source& source, std::string_view table,
                        std::string_view fields, const mnesia_visitor& visit);

/// Whether the table has a row, without decoding it.
/// @throws std::runtime_error  the backup is damaged
bool has_mnesia_rows(const byte_source& source);

} // namespace troupe::cli
