// Delays TCP connections on 127.0.0.1, as a network between data centres does.
//
// usage: delay_line MICROSECONDS PORT...
// For each PORT, it prints a port that leads there with that delay in each
// direction. It ends with its standard input.

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <list>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string>
#include <string_view>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

namespace {

using steady = std::chrono::steady_clock;

/// The bytes that are on their way from one socket to another.
class direction {
public:
  direction(int from, int to) : from_(from), to_(to) {}

  bool has_ended() const { return is_read_ && chunks_.empty(); }
  pollfd input() const {
    return {is_read_ || bytes_ >= bytes_max ? -1 : from_, POLLIN, 0};
  }
  pollfd output() const { return {is_blocked_ ? to_ : -1, POLLOUT, 0}; }
  steady::time_point next_due() const {
    return chunks_.empty() || is_blocked_ ? steady::time_point::max()
                                          : chunks_.front().due;
  }

  void receive(steady::time_point due) {
    static std::array<char, 65'536> buffer;
    const auto got = ::recv(from_, buffer.data(), buffer.size(), MSG_DONTWAIT);
    if (got <= 0) {
      is_read_ = got == 0 || errno != EAGAIN;
      return;
    }
    chunks_.push_back({due, {buffer.data(), static_cast<std::size_t>(got)}});
    bytes_ += chunks_.back().bytes.size();
  }

  void send_due() {
    is_blocked_ = false;
    while (next_due() <= steady::now()) {
      auto& bytes = chunks_.front().bytes;
      const auto sent =
        ::send(to_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
      if (sent >= 0) {
        bytes_ -= static_cast<std::size_t>(sent);
        if (bytes.erase(0, static_cast<std::size_t>(sent)).empty())
          chunks_.pop_front();
      } else if (errno == EAGAIN) {
        is_blocked_ = true;
      } else {
        is_read_ = true;
        chunks_.clear();
      }
    }
  }

  void close() const { ::close(from_); }

private:
  static constexpr std::size_t bytes_max = std::size_t{4} << 20;
  struct chunk {
    steady::time_point due;
    std::string bytes;
  };

  int from_;
  int to_;
  std::deque<chunk> chunks_;
  std::size_t bytes_ = 0;
  bool is_read_ = false; ///< to its end
  bool is_blocked_ = false;
};

using connection = std::array<direction, 2>;

struct entrance {
  int fd;
  int target_port;
};

sockaddr_in loopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  return address;
}

/// Listens on a free port and prints it. @returns the socket, or -1.
int open_entrance() {
  auto address = loopback(0);
  auto* const name = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
  if (fd < 0 || ::bind(fd, name, size) != 0 || ::listen(fd, 64) != 0
      || ::getsockname(fd, name, &size) != 0)
    return -1;
  std::printf("%d\n", ntohs(address.sin_port));
  return fd;
}

void accept_one(const entrance& at, std::list<connection>& connections) {
  const int near = ::accept(at.fd, nullptr, nullptr);
  if (near < 0)
    return;
  const int far = ::socket(AF_INET, SOCK_STREAM, 0);
  const auto target = loopback(at.target_port);
  if (::connect(far, reinterpret_cast<const sockaddr*>(&target), sizeof target)
      != 0) {
    ::close(near);
    ::close(far);
    return;
  }
  const int on = 1;
  for (const int fd : {near, far})
    ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  connections.push_back({direction{near, far}, direction{far, near}});
}

void wait_until(std::vector<pollfd>& sockets, steady::time_point due) {
  const auto ns = std::clamp<std::int64_t>(
    std::chrono::nanoseconds{due - steady::now()}.count(), 0, 999'999'999);
  const timespec timeout{0, ns};
  ::ppoll(sockets.data(), sockets.size(), &timeout, nullptr);
}

void carry(const std::vector<entrance>& entrances,
           std::chrono::microseconds delay) {
  std::list<connection> connections;
  std::vector<pollfd> sockets;
  do {
    sockets.clear();
    auto due = steady::time_point::max();
    for (const auto& both : connections)
      for (const auto& way : both) {
        sockets.insert(sockets.end(), {way.input(), way.output()});
        due = std::min(due, way.next_due());
      }
    for (const auto& at : entrances)
      sockets.push_back({at.fd, POLLIN, 0});
    sockets.push_back({STDIN_FILENO, POLLIN, 0});
    wait_until(sockets, due);
    const auto now = steady::now();
    auto polled = sockets.begin();
    for (auto& both : connections)
      for (auto& way : both) {
        way.send_due();
        if (polled->revents != 0)
          way.receive(now + delay);
        polled += 2;
      }
    connections.remove_if([](const connection& both) {
      if (!both[0].has_ended() && !both[1].has_ended())
        return false;
      for (const auto& way : both)
        way.close();
      return true;
    });
    for (const auto& at : entrances)
      if (polled++->revents != 0)
        accept_one(at, connections);
  } while (sockets.back().revents == 0);
}

/// @returns 0 unless the text is a number from 1 to `most`.
int number_in(std::string_view text, int most) {
  int value = 0;
  const auto* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, value).ptr == end && value > 0
             && value <= most
           ? value
           : 0;
}

} // namespace

int main(int argc, char** argv) {
  std::vector<int> numbers;
  for (int i = 1; i < argc; ++i)
    numbers.push_back(number_in(argv[i], i == 1 ? 10'000'000 : 65'535));
  if (numbers.size() < 2
      || std::count(numbers.begin(), numbers.end(), 0) != 0) {
    std::fputs("usage: delay_line MICROSECONDS PORT...\n", stderr);
    return 2;
  }
  std::vector<entrance> entrances;
  for (std::size_t i = 1; i < numbers.size(); ++i) {
    entrances.push_back({open_entrance(), numbers[i]});
    if (entrances.back().fd < 0) {
      std::perror("delay_line: cannot listen on 127.0.0.1");
      return 1;
    }
  }
  std::fflush(stdout);
  ::prctl(PR_SET_TIMERSLACK, 1UL);
  carry(entrances, std::chrono::microseconds{numbers.front()});
}
