// The descriptors of a .proto file and of the files that it imports.
#pragma once

#include "rules/sql/schemas/schema.hpp"

#include <google/protobuf/descriptor.h>
#include <vector>

namespace troupe::rules::sql::protobuf {

/// The folder of the well-known types, which libprotobuf has built in.
inline constexpr std::string_view well_known_folder = "google/protobuf/";

/// Each file follows the files that it imports, so the source is the last.
using built_files = std::vector<const google::protobuf::FileDescriptor*>;

/// A missing import is an error only if a field needs one of its types, because
/// many files are imported for options, which are ignored.
/// @throws std::invalid_argument  with the file, line and column.
built_files build_files(std::string_view source, const schema_imports& imports,
                        google::protobuf::DescriptorPool& pool);

} // namespace troupe::rules::sql::protobuf
