#include "consume.hpp"

#include "load_tools.hpp"

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <stdexcept>
#include <string>
#include <string_view>
#include <sys/epoll.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace {

using clock_type = std::chrono::steady_clock;

constexpr std::string_view group = "/api/v5/groups/load/";
constexpr std::size_t ahead = 20'000; ///< messages that wait, at most
constexpr std::size_t unacknowledged = 8'000;

/// Publishes to `load/0` at QoS 1 as long as not too much waits.
class supplier {
public:
  explicit supplier(int port) : fd_(connect_to(port)) {
    using namespace std::string_view_literals;
    write_all(fd_, "\x10\x12\0\4MQTT\4\2\0\0\0\6supply"sv);
    while (in_.size() < 4)
      read_some(fd_, in_);
    in_.erase(0, 4);
    ::fcntl(fd_, F_SETFL, O_NONBLOCK);
  }
  int fd() const { return fd_; }

  void receive() {
    using namespace std::string_view_literals;
    while (read_some(fd_, in_)) {
    }
    for (; in_.size() >= 4; in_.erase(0, 4)) { // each is a PUBACK
      if (in_.compare(0, 2, "\x40\x02"sv) != 0)
        throw std::runtime_error("the broker refuses a message");
      ++acknowledged_;
    }
  }
  void supply(std::size_t taken) {
    using namespace std::string_view_literals;
    std::string out;
    while (sent_ - acknowledged_ < unacknowledged && sent_ - taken < ahead) {
      ++sent_;
      const auto identifier = sent_ % 65'535 + 1;
      out += "\x32\x1E\0\6load/0"sv;
      out += static_cast<char>(identifier >> 8);
      out += static_cast<char>(identifier & 255);
      out += "{\"temperature\":21.5}"sv;
    }
    if (!out.empty())
      write_all(fd_, out);
  }

private:
  int fd_;
  std::string in_;
  std::size_t sent_ = 0;
  std::size_t acknowledged_ = 0;
};

struct consumer {
  int fd = -1;
  std::string in;
  std::size_t has = 0; ///< messages that it acknowledges; 0: it fetches
};

/// The body that acknowledges what `answer` has.
std::string ids_in(std::string_view answer, std::size_t& count) {
  constexpr std::string_view name = "\"id\":\"";
  std::string made{"{\"ids\":["};
  count = 0;
  for (auto at = answer.find(name); at != std::string_view::npos;
       at = answer.find(name, at)) {
    at += name.size();
    made += count++ == 0 ? "\"" : ",\"";
    made += answer.substr(at, answer.find('"', at) - at);
    made += '"';
  }
  return made + "]}";
}

/// The first fetch creates the group. Messages that are published before it
/// has been answered would reach nobody.
void create_group(int port, const std::string& key) {
  const int fd = connect_to(port);
  write_all(fd, post_of(std::string{group} + "fetch", key,
                        "{\"topic\":\"load/#\",\"wait\":0}"));
  std::string answer;
  while (answer_size(answer) == 0)
    read_some(fd, answer);
  ::close(fd);
  if (answer.compare(9, 3, "200") != 0)
    throw std::runtime_error("the broker answers " + answer);
}

} // namespace

int consume(const std::map<std::string, std::string>& with) {
  const auto number = [&](const char* name, int otherwise) {
    const auto at = with.find(name);
    return at == with.end() ? otherwise : std::atoi(at->second.c_str());
  };
  const auto key = with.at("key");
  const auto fetch = post_of(std::string{group} + "fetch", key,
                             "{\"topic\":\"load/#\",\"limit\":100,\"wait\":1}");
  create_group(number("http", 18'083), key);
  const int poll = ::epoll_create1(EPOLL_CLOEXEC);
  const auto watch = [&](int fd, std::size_t as) {
    epoll_event x{EPOLLIN, {}};
    x.data.u64 = as;
    ::epoll_ctl(poll, EPOLL_CTL_ADD, fd, &x);
  };
  std::vector<consumer> all(static_cast<std::size_t>(number("consume", 1)));
  for (std::size_t i = 0; i < all.size(); ++i) {
    all[i].fd = connect_to(number("http", 18'083));
    ::fcntl(all[i].fd, F_SETFL, O_NONBLOCK);
    watch(all[i].fd, i);
    write_all(all[i].fd, fetch);
  }
  supplier from{number("mqtt", 1883)};
  watch(from.fd(), all.size());
  std::size_t done = 0;
  std::size_t batches = 0;
  // The first second lets the group fill.
  const auto began = clock_type::now() + std::chrono::seconds{1};
  const auto until = began + std::chrono::seconds{number("seconds", 5)};
  std::size_t before = 0;
  double cpu = -1;
  for (auto now = clock_type::now(); now < until; now = clock_type::now()) {
    if (cpu < 0 && now >= began) {
      cpu = cpu_of(number("pid", 0));
      before = done;
      batches = 0;
    }
    from.supply(done);
    epoll_event ready[128];
    const int count = ::epoll_wait(poll, ready, 128, 100);
    for (int i = 0; i < count; ++i) {
      if (ready[i].data.u64 == all.size()) {
        from.receive();
        continue;
      }
      auto& x = all[ready[i].data.u64];
      read_some(x.fd, x.in);
      const auto whole = answer_size(x.in);
      if (whole == 0)
        continue;
      if (x.in.compare(9, 3, "200") != 0)
        throw std::runtime_error("the broker answers " + x.in);
      if (x.has != 0) {
        if (x.in.find("{\"unknown\":[]}") == std::string::npos)
          throw std::runtime_error("a lease was over: " + x.in);
        done += std::exchange(x.has, 0);
        ++batches;
        write_all(x.fd, fetch);
      } else {
        const auto ids = ids_in(x.in, x.has);
        write_all(x.fd, x.has == 0
                          ? fetch
                          : post_of(std::string{group} + "ack", key, ids));
      }
      x.in.erase(0, whole);
    }
  }
  if (done == before)
    throw std::runtime_error("no message was consumed");
  const auto spent = cpu_of(number("pid", 0)) - cpu;
  const auto messages = static_cast<double>(done - before);
  std::printf(
    "{\"consumed\":%.0f,\"messages_per_batch\":%.1f,"
    "\"messages_per_second\":%.0f,\"broker_cpu_seconds\":%.2f,"
    "\"messages_per_cpu_second\":%.0f}\n",
    messages, batches == 0 ? 0 : messages / static_cast<double>(batches),
    messages / number("seconds", 5), spent, spent > 0 ? messages / spent : 0);
  return 0;
}
