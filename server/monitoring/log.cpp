#include "server/monitoring/log.hpp"

#include "actors/observation/trace_event.hpp"
#include "base/url_masks.hpp"
#include "base/wall_time.hpp"
#include "net/drivers/server_error.hpp"
#include "server/monitoring/log_file.hpp"
#include "server/monitoring/log_followers.hpp"
#include "server/monitoring/recent_refusals.hpp"
#include "server/text/text.hpp"

#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <map>
#include <mutex>

namespace troupe::server {

struct log_writer::state {
  recent_refusals refusals;
  recent_refusals denials;
  struct window {
    std::chrono::steady_clock::time_point began;
    std::uint64_t written = 0;
    std::uint64_t silenced = 0;
  };
  config::log settings;
  std::shared_ptr<log_file> file; ///< null: standard error
  std::shared_ptr<spdlog::logger> out;
  std::shared_ptr<spdlog::logger> audit; ///< at every level, to the same place
  std::mutex mutex;
  std::map<std::string, window, std::less<>> causes; ///< guarded by mutex
};

namespace {

spdlog::level::level_enum level_of(config::log_level x) {
  switch (x) {
  case config::log_level::trace:
    return spdlog::level::trace;
  case config::log_level::debug:
    return spdlog::level::debug;
  case config::log_level::info:
    return spdlog::level::info;
  case config::log_level::warning:
    return spdlog::level::warn;
  case config::log_level::error:
    return spdlog::level::err;
  case config::log_level::off:
    break;
  }
  return spdlog::level::off;
}

spdlog::level::level_enum level_of(actors::log_level x) {
  switch (x) {
  case actors::log_level::debug:
    return spdlog::level::debug;
  case actors::log_level::info:
    return spdlog::level::info;
  case actors::log_level::warning:
    return spdlog::level::warn;
  case actors::log_level::error:
    break;
  }
  return spdlog::level::err;
}

// Strangers choose most of them, of any length.
constexpr std::size_t longest_text = 2'048;
constexpr std::size_t longest_field = 256;

/// Without keys in URLs, and without what a server repeats of a message.
std::string loggable_text(const actors::log_line& line) {
  if (line.cause == "rule.console") // It prints what it is asked to.
    return std::string{line.text};
  return base::without_url_paths(
    line.text.substr(0, line.text.find(net::drivers::echo_mark)));
}

recent_refusals::refusal refusal_of(const actors::log_line& line) {
  constexpr auto most = recent_refusals::text_max;
  return {.client_id = shortened(line.client, most),
          .user_name = shortened(line.user, most),
          .peer = std::string{line.peer},
          .why = shortened(line.text, most),
          .at = std::chrono::steady_clock::now(),
          .by = std::string{line.verdict.by},
          .reason = line.verdict.reason,
          .is_publish = line.cause == "publish.denied",
          .topic = shortened(line.topic, most),
          .rule = std::string{line.verdict.rule}};
}

} // namespace

log_writer::log_writer(const config::log& settings)
  : state_(std::make_unique<state>()) {
  state_->settings = settings;
  std::shared_ptr<spdlog::sinks::sink> sink;
  if (settings.file.empty())
    sink = std::make_shared<spdlog::sinks::stderr_sink_mt>();
  else
    sink = state_->file = std::make_shared<log_file>(settings.file);
  state_->audit = std::make_shared<spdlog::logger>("troupe", sink);
  state_->audit->flush_on(spdlog::level::info);
  state_->out = std::make_shared<spdlog::logger>("troupe", std::move(sink));
  state_->out->set_level(level_of(settings.level));
  state_->out->flush_on(spdlog::level::info);
  if (settings.format == config::log_format::json)
    state_->out->set_pattern(
      R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l",%v})");
  else
    state_->out->set_pattern("%Y-%m-%dT%H:%M:%S.%e%z [%l] %v");
}

log_writer::~log_writer() = default;

const recent_refusals& log_writer::refusals() const { return state_->refusals; }

const recent_refusals& log_writer::denials() const { return state_->denials; }

void log_writer::write(const actors::log_line& line) {
  if (line.cause == "connect.refused")
    state_->refusals.add(refusal_of(line));
  else if (line.cause == "publish.denied" || line.cause == "subscribe.denied")
    state_->denials.add(refusal_of(line));
  const auto level = level_of(line.level);
  auto& out = line.always ? *state_->audit : *state_->out;
  if (!out.should_log(level))
    return;
  std::uint64_t silenced = 0;
  if (!line.always && !line.skips_rate_limit) {
    const std::lock_guard guard(state_->mutex);
    const auto& limit = state_->settings.rate_limit;
    const auto now = std::chrono::steady_clock::now();
    auto& window = state_->causes[std::string{line.cause}];
    if (!limit || now - window.began >= limit->per) {
      silenced = window.silenced;
      window = {now, 0, 0};
    }
    if (limit && window.written >= limit->count) {
      ++window.silenced;
      return;
    }
    ++window.written;
  }
  const std::pair<std::string_view, std::string_view> fields[] = {
    {"client", line.client},
    {"user", line.user},
    {"peer", line.peer},
    {"listener", line.listener},
    {"topic", line.topic}};
  const auto said = shortened(loggable_text(line), longest_text);
  std::string text =
    "\"cause\":" + json_string(line.cause) + ",\"text\":" + json_string(said);
  for (const auto& [name, value] : fields)
    if (!value.empty())
      text += ",\"" + std::string{name}
              + "\":" + json_string(shortened(value, longest_field));
  if (silenced != 0)
    text += ",\"silenced\":" + std::to_string(silenced);
  const auto word = spdlog::level::to_string_view(level);
  log_followers::of_process().tell(
    "{\"time\":\"" + actors::utc_of(base::wall_ms()) + "\",\"level\":\""
    + std::string{word.data(), word.size()} + "\"," + text + '}');
  if (state_->settings.format != config::log_format::json) {
    text = std::string{line.cause} + ": " + printable(said);
    for (const auto& [name, value] : fields)
      if (!value.empty())
        text += ' ' + std::string{name} + '='
                + one_word(shortened(value, longest_field));
    if (silenced != 0)
      text += " (and " + std::to_string(silenced) + " similar lines before)";
  }
  out.log(level, "{}", text);
}

void log_writer::audit(std::string_view text) {
  write({.level = actors::log_level::info,
         .cause = "ctl",
         .text = text,
         .always = true});
}

void log_writer::info(std::string_view cause, std::string_view text) {
  write({.level = actors::log_level::info, .cause = cause, .text = text});
}

void log_writer::warning(std::string_view cause, std::string_view text) {
  write({.level = actors::log_level::warning, .cause = cause, .text = text});
}

void log_writer::error(std::string_view cause, std::string_view text) {
  write({.level = actors::log_level::error, .cause = cause, .text = text});
}

void log_writer::set_limits(const config::log& settings) {
  const std::lock_guard guard(state_->mutex);
  state_->settings.rate_limit = settings.rate_limit;
  state_->settings.level = settings.level;
  state_->out->set_level(level_of(settings.level));
}

void log_writer::set_level(config::log_level to) {
  const std::lock_guard guard(state_->mutex);
  state_->settings.level = to;
  state_->out->set_level(level_of(to));
}

config::log_level log_writer::level() const {
  const std::lock_guard guard(state_->mutex);
  return state_->settings.level;
}

bool log_writer::reopen() {
  if (!state_->file)
    return true;
  const auto error = state_->file->reopen();
  if (error)
    log_writer::error(
      "log", "log.file cannot be opened again: " + error.message()
               + "; the log continues in the file that is already open");
  return !error;
}

void log_writer::flush() { state_->out->flush(); }

} // namespace troupe::server
