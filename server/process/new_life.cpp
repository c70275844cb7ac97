#include "server/process/new_life.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <linux/close_range.h>
#include <unistd.h>

namespace troupe::server {

namespace {

constexpr auto variable = "TROUPE_BEGAN_AGAIN";

/// Texts that each end with a zero byte.
std::vector<std::string> read_texts(const char* path) {
  std::ifstream in{path, std::ios::binary};
  std::vector<std::string> texts;
  for (std::string text; std::getline(in, text, '\0');)
    texts.push_back(text);
  return texts;
}

std::vector<char*> pointers_to(std::vector<std::string>& texts) {
  std::vector<char*> all;
  all.reserve(texts.size() + 1);
  for (auto& x : texts)
    all.push_back(x.data());
  all.push_back(nullptr);
  return all;
}

std::int64_t seconds_since_boot() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return now.tv_sec;
}

/// Keeps the next program from inheriting sockets and locks. Other threads
/// still use the files, so they are not closed here.
std::error_code close_files_on_exec() {
  constexpr int first = STDERR_FILENO + 1;
  std::error_code error;
  if (::close_range(first, ~0U, CLOSE_RANGE_CLOEXEC) == 0)
    return error;
  // Linux before 5.11 lacks the call or its flag.
  for (std::filesystem::directory_iterator entry{"/proc/thread-self/fd", error};
       !error && entry != std::filesystem::directory_iterator{};
       entry.increment(error)) {
    const auto name = entry->path().filename().string();
    int descriptor = -1;
    std::from_chars(name.data(), name.data() + name.size(), descriptor);
    if (descriptor >= first)
      ::fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  }
  return error;
}

} // namespace

new_lives::new_lives(std::string_view text) {
  while (!text.empty()) {
    std::int64_t x = 0;
    const auto [to, error] =
      std::from_chars(text.data(), text.data() + text.size(), x);
    if (error != std::errc{})
      return;
    began_.push_back(x);
    text.remove_prefix(static_cast<std::size_t>(to - text.data()));
    text.remove_prefix(std::min<std::size_t>(text.size(), 1));
  }
}

new_lives new_lives::take() {
  const char* text = std::getenv(variable); // NOLINT(concurrency-mt-unsafe)
  new_lives made{text == nullptr ? std::string_view{} : text};
  ::unsetenv(variable); // NOLINT(concurrency-mt-unsafe): one thread
  return made;
}

std::optional<std::string> new_lives::next(std::int64_t now) const {
  std::string text;
  std::size_t count = 0;
  for (const auto x : began_)
    if (now - x < span.count()) {
      text += std::to_string(x) + ' ';
      ++count;
    }
  return count < most ? std::optional{text + std::to_string(now)}
                      : std::nullopt;
}

std::string begin_again(const new_lives& before) {
  const auto text = before.next(seconds_since_boot());
  if (!text)
    return "it has restarted itself " + std::to_string(new_lives::most)
           + " times within " + std::to_string(new_lives::span.count() / 60)
           + " minutes";
  // As they were at the start: what was removed since is there again.
  auto words = read_texts("/proc/self/cmdline");
  auto variables = read_texts("/proc/self/environ");
  if (words.empty())
    return "its command line cannot be read in /proc/self";
  const auto name = std::string{variable} + '=';
  std::erase_if(variables,
                [&](const std::string& x) { return x.starts_with(name); });
  variables.push_back(name + *text);
  if (const auto error = close_files_on_exec())
    return "its open files cannot be listed in /proc: " + error.message();
  // In the portable archive, this is the loader, and the words are its own.
  ::execve("/proc/self/exe", pointers_to(words).data(),
           pointers_to(variables).data());
  return std::string{"its program cannot be started: "} + std::strerror(errno);
}

} // namespace troupe::server
