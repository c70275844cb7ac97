// Loads the HTTP API: some connections, each with one request after the other,
// and a subscriber that takes what they publish.
//
//   http_load --http PORT --pid PID --key key:secret [--mqtt PORT]
//             [--connections 50] [--seconds 5] [--bulk N] [--qos 1]
//             [--get PATH] [--post PATH --body TEXT]
//   http_load --http PORT --pid PID --key key:secret --mqtt PORT --consume N
//             [--seconds 5]
//
// With --consume, N connections take messages of a group in batches of 100 and
// acknowledge them, while an MQTT client supplies them.
//
// Prints one line of JSON. `--pid` is the broker's, whose processor time
// counts.

#include "base/secrets.hpp"
#include "consume.hpp"
#include "load_tools.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <sys/epoll.h>
#include <unistd.h>
#include <vector>

namespace {

using clock_type = std::chrono::steady_clock;

/// Subscribes to `load/#` and acknowledges what comes.
class subscriber {
public:
  subscriber(int port, int qos) : fd_(connect_to(port)) {
    using namespace std::string_view_literals;
    write_all(fd_, "\x10\x10\0\4MQTT\4\2\0\0\0\4load"sv);
    std::string subscribe{"\x82\x0B\0\1\0\6load/#"sv};
    subscribe += static_cast<char>(qos);
    write_all(fd_, subscribe);
    char answers[9];
    for (std::size_t had = 0; had < sizeof answers;)
      had += static_cast<std::size_t>(
        std::max<ssize_t>(0, ::read(fd_, answers + had, sizeof answers - had)));
    ::fcntl(fd_, F_SETFL, O_NONBLOCK);
  }
  int fd() const { return fd_; }
  std::size_t count() const { return count_; }

  void receive() {
    char part[65'536];
    const auto size = ::read(fd_, part, sizeof part);
    if (size <= 0)
      return;
    in_.append(part, static_cast<std::size_t>(size));
    std::string acks;
    std::size_t at = 0;
    for (;;) {
      std::size_t length = 0;
      std::size_t head = 1;
      bool whole = false;
      for (unsigned shift = 0; at + head < in_.size() && !whole; shift += 7) {
        const auto x = static_cast<unsigned char>(in_[at + head++]);
        length |= std::size_t{x & 127U} << shift;
        whole = x < 128;
      }
      if (!whole || in_.size() - at < head + length)
        break;
      const auto first = static_cast<unsigned char>(in_[at]);
      if (first >> 4 == 3) {
        ++count_;
        if ((first & 6) != 0) {
          const auto topic = static_cast<std::size_t>(
            static_cast<unsigned char>(in_[at + head]) << 8
            | static_cast<unsigned char>(in_[at + head + 1]));
          acks += "\x40\x02";
          acks.append(in_, at + head + 2 + topic, 2);
        }
      }
      at += head + length;
    }
    in_.erase(0, at);
    if (!acks.empty())
      write_all(fd_, acks);
  }

private:
  int fd_;
  std::string in_;
  std::size_t count_ = 0;
};

struct connection {
  int fd = -1;
  std::string request;
  std::string in;
  clock_type::time_point since;
};

int run(std::map<std::string, std::string> with) {
  const auto number = [&](const char* name, int otherwise) {
    return with.contains(name) ? std::stoi(with[name]) : otherwise;
  };
  const int qos = number("qos", 1);
  const int bulk = number("bulk", 0);
  const int pid = number("pid", 0);
  const auto seconds = number("seconds", 5);
  const int poll = ::epoll_create1(EPOLL_CLOEXEC);
  const auto watch = [&](int fd, std::uint64_t as) {
    epoll_event x{EPOLLIN, {}};
    x.data.u64 = as;
    ::epoll_ctl(poll, EPOLL_CTL_ADD, fd, &x);
  };
  std::vector<connection> all(
    static_cast<std::size_t>(number("connections", 50)));
  std::vector<subscriber> takers;
  if (with.contains("mqtt"))
    takers.emplace_back(number("mqtt", 0), qos);
  if (!takers.empty())
    watch(takers[0].fd(), all.size());
  for (std::size_t i = 0; i < all.size(); ++i) {
    auto& x = all[i];
    const auto one = "{\"topic\":\"load/" + std::to_string(i)
                     + "\",\"qos\":" + std::to_string(qos)
                     + ",\"payload\":\"{\\\"temperature\\\":21.5}\"}";
    std::string body = bulk == 0 ? one : "[";
    for (int k = 0; k < bulk; ++k)
      body += (k == 0 ? "" : ",") + one;
    body += bulk == 0 ? "" : "]";
    const auto get = with["get"];
    const auto post = with["post"];
    x.request =
      !post.empty() ? post_of(post, with["key"], with["body"])
      : get.empty()
        ? post_of(bulk == 0 ? "/api/v5/publish" : "/api/v5/publish/bulk",
                  with["key"], body)
        : "GET " + get + " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic "
            + troupe::base::to_base64(with["key"], troupe::base::base64::padded)
            + "\r\n\r\n";
    x.fd = connect_to(number("http", 18'083));
    ::fcntl(x.fd, F_SETFL, O_NONBLOCK);
    watch(x.fd, i);
  }
  const auto cpu = cpu_of(pid);
  const auto began = clock_type::now();
  const auto until = began + std::chrono::seconds{seconds};
  for (auto& x : all) {
    x.since = clock_type::now();
    write_all(x.fd, x.request);
  }
  std::size_t done = 0;
  std::map<std::string, std::size_t> statuses;
  std::vector<double> took;
  auto now = began;
  while ((now = clock_type::now()) < until) {
    epoll_event ready[128];
    const int count = ::epoll_wait(poll, ready, 128, 100);
    for (int i = 0; i < count; ++i) {
      if (ready[i].data.u64 == all.size()) {
        takers[0].receive();
        continue;
      }
      auto& x = all[ready[i].data.u64];
      read_some(x.fd, x.in);
      const auto whole = answer_size(x.in);
      if (whole == 0)
        continue;
      ++statuses[x.in.substr(9, 3)];
      x.in.erase(0, whole);
      ++done;
      now = clock_type::now();
      took.push_back(std::chrono::duration<double>(now - x.since).count());
      x.since = now;
      write_all(x.fd, x.request);
    }
  }
  const auto spent = cpu_of(pid) - cpu;
  const auto messages = done * static_cast<std::size_t>(std::max(1, bulk));
  std::sort(took.begin(), took.end());
  const auto at = [&](double part) {
    return took.empty() ? 0
                        : 1e3
                            * took[static_cast<std::size_t>(
                              part * static_cast<double>(took.size() - 1))];
  };
  std::printf("{\"requests\":%zu,\"messages\":%zu,\"received\":%zu,"
              "\"messages_per_second\":%.0f,\"broker_cpu_seconds\":%.2f,"
              "\"messages_per_cpu_second\":%.0f,\"p50_ms\":%.2f,"
              "\"p99_ms\":%.2f,\"statuses\":{",
              done, messages, takers.empty() ? 0 : takers[0].count(),
              static_cast<double>(messages) / seconds, spent,
              spent > 0 ? static_cast<double>(messages) / spent : 0, at(0.5),
              at(0.99));
  const char* comma = "";
  for (const auto& [status, times] : statuses) {
    std::printf("%s\"%s\":%zu", comma, status.c_str(), times);
    comma = ",";
  }
  std::printf("}}\n");
  return 0;
}

} // namespace

int main(int count, char** words) {
  std::map<std::string, std::string> with;
  for (int i = 1; i + 1 < count; i += 2)
    with[words[i] + 2] = words[i + 1];
  try {
    if (with.contains("consume"))
      return consume(with);
    return run(std::move(with));
  } catch (const std::exception& e) {
    std::fprintf(stderr, "http_load: %s\n", e.what());
    return 1;
  }
}
