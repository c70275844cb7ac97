#pragma once
// The two forms of a report: one JSON object, or a table.

#include "bench/load/histogram.hpp"

#include <array>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <string>

namespace troupe::bench {

inline double ratio(double a, double b) { return b > 0 ? a / b : 0; }

/// Writes one JSON object; nested ones are opened and closed by name.
class json_writer {
public:
  void open(const char* name) {
    key(name);
    text_ += '{';
    first_ = true;
  }
  void close() {
    text_ += '}';
    first_ = false;
  }
  void add(const char* name, double x) {
    key(name);
    std::array<char, 32> digits{};
    const auto end = std::to_chars(digits.data(), digits.data() + digits.size(),
                                   std::round(x * 1e6) / 1e6);
    text_.append(digits.data(), end.ptr);
  }
  void add(const char* name, std::uint64_t x) {
    key(name);
    text_ += std::to_string(x);
  }
  void add(const char* name, bool x) {
    key(name);
    text_ += x ? "true" : "false";
  }
  void add(const char* name, const std::string& x) {
    key(name);
    text_ += '"';
    for (const auto c : x) {
      if (c == '"' || c == '\\')
        text_ += '\\';
      text_ += c;
    }
    text_ += '"';
  }
  std::string take() { return "{" + text_ + "}\n"; }

private:
  void key(const char* name) {
    if (!first_)
      text_ += ", ";
    first_ = false;
    text_ += '"';
    text_ += name;
    text_ += "\": ";
  }

  std::string text_;
  bool first_ = true;
};

inline void add_latency(json_writer& json, const char* name,
                        const histogram& in) {
  json.open(name);
  json.add("count", in.total());
  json.add("mean", in.mean_us());
  json.add("p50", in.quantile_us(0.5));
  json.add("p90", in.quantile_us(0.9));
  json.add("p99", in.quantile_us(0.99));
  json.add("p99.9", in.quantile_us(0.999));
  json.add("max", in.max_us());
  json.close();
}

class table {
public:
  void row(const char* name, const char* format, auto... values) {
    std::array<char, 160> line{};
    std::snprintf(line.data(), line.size(), "%-28s", name);
    text_ += line.data();
    std::snprintf(line.data(), line.size(), format, values...);
    text_ += line.data();
    text_ += '\n';
  }
  void latency(const char* name, const histogram& in) {
    if (in.total() > 0)
      row(name, "p50 %.0f  p90 %.0f  p99 %.0f  p99.9 %.0f  max %.0f us",
          in.quantile_us(0.5), in.quantile_us(0.9), in.quantile_us(0.99),
          in.quantile_us(0.999), in.max_us());
  }
  std::string take() { return std::move(text_); }

private:
  std::string text_;
};

} // namespace troupe::bench
