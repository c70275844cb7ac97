// Protocol Buffers: dynamic messages of libprotobuf, from the text of a .proto.
#pragma once

#include "rules/sql/schemas/schema.hpp"

namespace google::protobuf {
class Message;
}

namespace troupe::rules::sql::protobuf {

/// For the dynamic messages of one call.
inline constexpr std::size_t memory_max = std::size_t{32} << 20;

/// About what a dynamic message takes, even an empty one.
constexpr std::size_t bytes_of_message(int fields) {
  return 64 + 32 * static_cast<std::size_t>(fields);
}

// As `compile_schema`, `schema::decode` and `schema::encode`.
schema_ptr compile(std::string_view source, const schema_imports& imports);
value read(const google::protobuf::Message& prototype, std::string_view bytes,
           workspace with);
std::string write(const google::protobuf::Message& prototype, value data,
                  budget& limits);

} // namespace troupe::rules::sql::protobuf
