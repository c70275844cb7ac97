#pragma once
// Structured lines of the log, in text or JSON.

#include "actors/shards/reactor.hpp"
#include "config/sections.hpp"

#include <memory>
#include <string_view>

namespace troupe::server {

class recent_refusals;

/// Writes lines with level, cause, text and the client's names; long
/// values are cut. A cause with more lines than `log.rate_limit` is
/// silenced until the period is over; then its next line has their number.
/// Thread-safe.
class log_writer {
public:
  /// @throws std::runtime_error if the file cannot be opened.
  explicit log_writer(const config::log& settings);
  ~log_writer();

  void write(const actors::log_line& line);
  /// A command of an operator, which neither rate limit nor level leaves out.
  void audit(std::string_view text);
  /// A line of the server itself.
  void info(std::string_view cause, std::string_view text);
  void warning(std::string_view cause, std::string_view text);
  void error(std::string_view cause, std::string_view text);
  void flush();
  /// Goes on in a new `log.file` after the old one was renamed.
  /// @returns false if that cannot be opened, which the log says then.
  bool reopen();
  /// Takes over level and rate limit; the rest needs a new writer.
  void set_limits(const config::log& settings);
  /// Until the next `set_limits`.
  void set_level(config::log_level to);
  config::log_level level() const;
  /// Of the lines `connect.refused`, whatever level and rate limit are.
  const recent_refusals& refusals() const;
  /// The same for the lines `publish.denied` and `subscribe.denied`.
  const recent_refusals& denials() const;

private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace troupe::server
