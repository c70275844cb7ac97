#pragma once

#include "config/values.hpp"

/// @file
/// How values are written. Readers take the whole text or answer
/// std::nullopt; printers write the shortest form that reads back as the same.
namespace troupe::config {

/// `15s`, `1h30m`, `500ms`; units are w, d, h, m, s and ms.
std::optional<milliseconds> read_duration(std::string_view text);
std::string print(milliseconds value);

/// `1MB`, `64KB`, `2GB`, `100B` or `100`, in capitals or not.
std::optional<byte_size> read_bytes(std::string_view text);
std::string print(byte_size value);

/// `1000/s`, `5/100ms`: at least one, in more than no time.
std::optional<rate> read_rate(std::string_view text);
std::string print(rate value);

/// `1MB/s`: at least one byte, in more than no time.
std::optional<byte_rate> read_byte_rate(std::string_view text);
std::string print(byte_rate value);

/// `a,b` or `[a, b]`; spaces around are not part of the texts, empty ones are
/// left out.
text_list read_text_list(std::string_view text);
std::string print(const text_list& value);
/// Reads the TOML notation that `print` writes.
std::optional<table_list> read_table_list(std::string_view text);
std::string print(const table_list& value);

/// `127.0.0.1:1883`, `[::1]:1883`, `[fe80::1%eth0]:1883`, `:1883` or `1883`;
/// hosts are numeric.
std::optional<address> read_address(std::string_view text);
std::string print(const address& value);

/// `240,30,5`: the idle seconds, the seconds between probes and their number,
/// within the limits of Linux. `none` gives zeros.
std::optional<std::array<int, 3>> read_tcp_keepalive(std::string_view text);

/// Decimal; a value that does not fit becomes the nearest one that does.
std::optional<std::int64_t> read_integer(std::string_view text);
std::string print(std::int64_t value);

std::optional<double> read_number(std::string_view text);
std::string print(double value);

/// A TOML basic string, quotes included; control characters are escaped.
/// This is an object, because a function of this name would lose against
/// `std::quoted`, which argument-dependent lookup finds for a `std::string`.
inline constexpr struct quoter {
  std::string operator()(std::string_view text) const;
} quoted;

/// A dotted key; parts that TOML does not take bare are quoted.
std::string dotted(const std::string* parts, std::size_t count);

} // namespace troupe::config
