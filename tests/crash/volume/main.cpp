// Publishes many messages through a cluster and judges every one of them.
//
// Each byte on standard input starts a burst at once. At the end of the input
// the program waits for the outstanding messages and prints its result as JSON.

#include "tests/crash/volume/publisher.hpp"
#include "tests/crash/volume/subscriber.hpp"

#include <algorithm>
#include <iomanip>
#include <iostream>
#include <unistd.h>

namespace troupe::volume {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t stream_count = 8;

struct stream {
  stream(client_context& context, std::size_t index, double rate)
    : checker(index % 4 == index / 4 ? 2 : 1), // streams 0 and 5 have QoS 2
      sender(context, checker, index, rate / stream_count),
      receiver(context, checker, index) {}

  stream_checker checker;
  publisher sender;
  subscriber receiver;
};

class volume_run {
public:
  volume_run(client_context& context, double rate) : context_(context) {
    for (std::size_t index = 0; index < stream_count; ++index) {
      auto& added = streams_.emplace_back(context, index, rate);
      clients_.insert(clients_.end(), {&added.sender, &added.receiver});
    }
  }

  void run(std::chrono::milliseconds stall_limit) {
    while (!context_.finishing)
      iterate();
    if (!settle(stall_limit)) {
      // A reconnect tells a stalled delivery from a lost message.
      for (auto& each : streams_)
        if (outstanding(each) > 0) {
          each.checker.violate(
            "the stream stalled with " + std::to_string(each.sender.in_flight())
            + " messages in flight from the publisher and "
            + std::to_string(each.checker.totals().missing) + " undelivered");
          each.sender.drop();
          each.receiver.drop();
        }
      settle(stall_limit);
    }
    // A duplicate may follow the last message.
    for (const auto until = context_.now + 300ms; context_.now < until;)
      iterate();
    for (auto& each : streams_)
      each.checker.report_missing();
  }

  void print(std::ostream& out) const {
    out << std::fixed << '[';
    for (const auto& each : streams_) {
      out << (&each == &streams_.front() ? "" : ",\n");
      print(out, each);
    }
    out << "]\n";
  }

private:
  static std::uint64_t outstanding(const stream& each) {
    return each.sender.in_flight() + each.checker.totals().missing;
  }

  /// @returns false if messages are outstanding and none has moved for `limit`.
  bool settle(std::chrono::milliseconds limit) {
    std::pair<std::uint64_t, std::uint64_t> last{};
    for (auto until = context_.now + limit; context_.now < until; iterate()) {
      decltype(last) state{};
      for (const auto& each : streams_) {
        state.first += outstanding(each);
        state.second += each.checker.totals().acknowledged;
      }
      if (state.first == 0)
        return true;
      if (std::exchange(last, state) != state)
        until = context_.now + limit;
    }
    return false;
  }

  void iterate() {
    for (auto& each : streams_)
      if (each.receiver.subscribed())
        each.sender.publish(burst_wanted_);
    burst_wanted_ = false;
    events_.clear();
    for (auto* client : clients_)
      events_.push_back(client->prepare());
    events_.push_back({context_.finishing ? -1 : STDIN_FILENO, POLLIN, 0});
    ::poll(events_.data(), events_.size(), 20);
    context_.now = steady::now();
    for (std::size_t i = 0; i < clients_.size(); ++i)
      if ((events_[i].revents & ~POLLOUT) != 0)
        clients_[i]->read();
    if (events_.back().revents != 0) {
      char input[64];
      burst_wanted_ = ::read(STDIN_FILENO, input, sizeof input) > 0;
      context_.finishing = !burst_wanted_;
    }
  }

  static void print(std::ostream& out, const stream& each) {
    using seconds = std::chrono::duration<double>;
    const auto& totals = each.checker.totals();
    out << R"({"qos":)" << int{each.checker.qos()} << R"(,"acknowledged":)"
        << totals.acknowledged << R"(,"refused":)" << totals.refused
        << R"(,"lost":)" << totals.missing << R"(,"doubled":)" << totals.doubled
        << R"(,"repeated":)" << totals.repeated << R"(,"out_of_order":)"
        << totals.out_of_order << R"(,"connections":)"
        << each.sender.connections() + each.receiver.connections()
        << R"(,"pauses":[)";
    const char* separator = "";
    for (const auto& [began, length] : each.sender.pauses())
      out << std::exchange(separator, ",") << '['
          << seconds{began.time_since_epoch()}.count() << ','
          << seconds{length}.count() << ']';
    out << R"(],"violations":[)";
    separator = "";
    for (const auto& text : each.checker.violations())
      out << std::exchange(separator, ",") << std::quoted(text);
    out << "]}";
  }

  client_context& context_;
  std::deque<stream> streams_;
  std::vector<roaming_client*> clients_;
  std::vector<pollfd> events_;
  bool burst_wanted_ = false;
};

void run(const std::vector<std::string>& words) {
  if (words.size() < 5)
    throw std::invalid_argument{"too few arguments"};
  const auto rate = std::stod(words[1]);
  if (!(rate >= 1))
    throw std::invalid_argument{"RATE must be at least 1"};
  client_context context;
  context.random.seed(std::stoul(words[0]));
  context.timeout = std::chrono::milliseconds{std::stoul(words[2])};
  context.now = steady::now();
  for (std::size_t i = 4; i < words.size(); ++i)
    context.nodes.push_back(
      bench::resolve("127.0.0.1", static_cast<unsigned>(std::stoul(words[i]))));
  volume_run volume{context, rate};
  volume.run(std::chrono::milliseconds{std::stoul(words[3])});
  volume.print(std::cout);
}

} // namespace

} // namespace troupe::volume

int main(int argc, char** argv) {
  try {
    troupe::volume::run({argv + 1, argv + argc});
    return 0;
  } catch (const std::exception& error) {
    std::cerr
      << "crash_volume: " << error.what()
      << "\nusage: crash_volume SEED RATE TIMEOUT_MS STALL_MS PORT...\n";
    return 2;
  }
}
