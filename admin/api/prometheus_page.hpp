#pragma once
// The metrics of several nodes as one page for Prometheus.

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::admin {

class prometheus_page {
public:
  enum class mode : std::uint8_t {
    one_node, ///< samples stay as they are
    by_node,  ///< each gets the label `node`; one that it had becomes `peer`
    sums,     ///< what adds up is added up, the rest is as with `by_node`
  };
  struct sample {
    std::string series; ///< name and labels
    double value = 0;
  };
  struct family {
    std::string comments; ///< its lines HELP and TYPE
    std::vector<sample> samples;
    std::map<std::string, std::size_t> places; ///< of `samples`, by series
  };

  /// @param prefixes  of the names of the metrics that are wanted; outlive
  /// this.
  prometheus_page(mode how, std::span<const std::string_view> prefixes)
    : how_(how),
      prefixes_(prefixes) {}

  /// @param text  as `/metrics` of that node has it.
  void add(std::string_view node, std::string_view text);
  /// By name.
  const std::map<std::string, family>& families() const { return families_; }

private:
  /// Null: it is not wanted.
  family* find(std::string_view name);

  mode how_;
  std::span<const std::string_view> prefixes_;
  std::map<std::string, family> families_;
};

} // namespace troupe::admin
