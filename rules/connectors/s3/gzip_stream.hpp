#pragma once
// Compresses an object while its parts leave.

#include <memory>
#include <string>
#include <string_view>

struct z_stream_s;

namespace troupe::rules::connectors {

/// One thread at a time.
class gzip_stream {
public:
  /// @throws std::bad_alloc
  gzip_stream();
  ~gzip_stream();

  /// @param is_last  ends the stream.
  void write(std::string_view bytes, bool is_last = false);
  /// The compressed bytes. The caller erases those that it has used.
  std::string& output() { return output_; }

private:
  std::unique_ptr<z_stream_s> stream_;
  std::string output_;
};

} // namespace troupe::rules::connectors
