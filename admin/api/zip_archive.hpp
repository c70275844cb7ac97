#pragma once
// Several files as one download.

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::admin {

/// A ZIP archive without compression, in memory; less than 4 GB in all.
class zip_archive {
public:
  void add(std::string_view name, std::string_view content);
  std::size_t size() const { return files_.size(); }
  std::string finish() &&;

private:
  std::string files_;
  std::string directory_;
  std::uint16_t count_ = 0;
};

} // namespace troupe::admin
