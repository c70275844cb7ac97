#include "tests/support/broker.hpp"

#include "tests/support/paths.hpp"

#include <chrono>
#include <cstdlib>
#include <fcntl.h>
#include <fstream>
#include <iostream>
#include <signal.h>
#include <sstream>
#include <stdexcept>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <utility>

namespace troupe::test {

namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

constexpr auto start_deadline = 30s; // a cluster's nodes await each other
constexpr auto stop_deadline = 5s;

fs::path make_directory() {
  auto name = (fs::temp_directory_path() / "troupe-test-XXXXXX").string();
  if (::mkdtemp(name.data()) == nullptr)
    throw std::runtime_error{"cannot make a directory " + name};
  return name;
}

/// The number behind the last "127.0.0.1:" of the lines that say "listening",
/// of this listener.
std::uint16_t port_in(const std::string& log, const std::string& listener) {
  const std::string address = listener + " 127.0.0.1:";
  std::istringstream lines{log};
  std::uint16_t port = 0;
  for (std::string line; std::getline(lines, line);) {
    const auto at = line.rfind(address);
    // The last line may not be whole yet.
    if (lines.eof() || line.find("listening") == std::string::npos
        || at == std::string::npos)
      continue;
    port = static_cast<std::uint16_t>(
      std::strtoul(line.c_str() + at + address.size(), nullptr, 10));
  }
  return port;
}

/// By program and settings.
using shared_map = std::map<std::pair<std::string, std::vector<std::string>>,
                            std::unique_ptr<broker>>;

shared_map& shared() {
  static shared_map all;
  return all;
}

/// Replaces this process. What it writes goes to `log`.
[[noreturn]] void become(std::vector<std::string>& words,
                         const std::string& log, pid_t parent) {
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (auto& word : words)
    arguments.push_back(word.data());
  arguments.push_back(nullptr);
  // It must not outlive a test program that was killed.
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent)
    ::_exit(126);
  const auto out = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0644);
  const auto in = ::open("/dev/null", O_RDONLY);
  if (out < 0 || in < 0)
    ::_exit(126);
  ::dup2(in, 0);
  ::dup2(out, 1);
  ::dup2(out, 2);
  ::close_range(3, ~0U, 0);
  ::execv(words.front().c_str(), arguments.data());
  ::_exit(127);
}

std::size_t nodes_wanted() {
  const auto* given = std::getenv("TROUPE_TEST_NODES");
  const auto count = given != nullptr ? std::strtoul(given, nullptr, 10) : 1;
  if (count < 1 || count > 7)
    throw std::runtime_error{"TROUPE_TEST_NODES is no number from 1 to 7"};
  return count;
}

/// A loopback address that no other process has, so that ports can be chosen
/// before anybody listens there.
std::string own_address() {
  const auto pid = static_cast<unsigned>(::getpid());
  return "127." + std::to_string(64 + ((pid >> 16U) & 63U)) + '.'
         + std::to_string((pid >> 8U) & 255U) + '.'
         + std::to_string(pid & 255U);
}

/// What node `i` of a cluster is told beside what all brokers are told.
std::vector<std::string> membership(std::size_t i, std::size_t count,
                                    unsigned first_port,
                                    const fs::path& certificates) {
  const auto name = [](std::size_t x) {
    return std::string(1, static_cast<char>('a' + x));
  };
  const auto address = [&](std::size_t x) {
    return own_address() + ':' + std::to_string(first_port + x);
  };
  std::string all;
  for (std::size_t x = 0; x < count; ++x)
    all += (x == 0 ? "" : ",") + std::to_string(x + 1) + ' ' + name(x) + ' '
           + address(x);
  const auto file = (certificates / name(i)).string();
  return {"node.name=" + name(i),
          "cluster.enable=true",
          "cluster.bind=" + address(i),
          "cluster.nodes=" + all,
          "cluster.cacertfile=" + (certificates / "ca.pem").string(),
          "cluster.certfile=" + file + ".pem",
          "cluster.keyfile=" + file + ".key"};
}

} // namespace

broker::broker(const std::vector<std::string>& settings,
               const std::string& program) {
  if (const auto* given = std::getenv("TROUPE_TEST_BROKER")) {
    const std::string text = given;
    const auto colon = text.rfind(':');
    if (colon == std::string::npos)
      throw std::runtime_error{"TROUPE_TEST_BROKER is not host:port"};
    host_ = text.substr(0, colon);
    port_ = static_cast<std::uint16_t>(std::stoul(text.substr(colon + 1)));
    return;
  }
  const auto count = nodes_wanted();
  directory_ = make_directory();
  try {
    start(settings, program, count);
  } catch (...) {
    stop();
    fs::remove_all(directory_);
    throw;
  }
}

broker::~broker() {
  stop();
  if (!keep_log_ && !directory_.empty()) {
    std::error_code ignored;
    fs::remove_all(directory_, ignored);
  }
}

void broker::start(const std::vector<std::string>& settings,
                   const std::string& name, std::size_t count) {
  static unsigned next_port = 7'000; // for other nodes, at `own_address`
  const auto program = program_path(name);
  auto all = settings;
  if (const auto* more = std::getenv("TROUPE_TEST_SETTINGS")) {
    std::istringstream in{more};
    for (std::string one; in >> one;)
      all.push_back(one);
  }
  const auto certificates = directory_ / "certs";
  if (count > 1) {
    std::vector<std::string> words{program, "certs", certificates.string()};
    for (std::size_t i = 0; i < count; ++i) {
      words.emplace_back("--node");
      words.emplace_back(1, static_cast<char>('a' + i));
    }
    node maker;
    maker.directory = directory_;
    maker.start(std::move(words));
    if (!maker.succeeds())
      throw std::runtime_error{"no certificates:\n" + maker.log()};
  }
  for (std::size_t i = 0; i < count; ++i) {
    node one;
    one.directory = directory_;
    auto its = all;
    if (count > 1) {
      one.directory /= std::string(1, static_cast<char>('a' + i));
      fs::create_directory(one.directory);
      const auto more = membership(i, count, next_port, certificates);
      its.insert(its.end(), more.begin(), more.end());
    }
    std::vector<std::string> words{
      program,      "serve",
      "--data-dir", (one.directory / "data").string(),
      "--set",      "listeners.tcp.default.bind=127.0.0.1:0",
      "--set",      "http.enable=false"};
    for (const auto& x : its) {
      words.emplace_back("--set");
      words.push_back(x);
    }
    one.start(std::move(words));
    nodes_.push_back(std::move(one));
  }
  next_port += static_cast<unsigned>(count);
  for (const auto& x : nodes_)
    x.port_of("tcp:default");
}

void broker::node::start(std::vector<std::string> words) {
  const auto file = (directory / "log").string();
  const auto parent = ::getpid();
  pid = ::fork();
  if (pid < 0)
    throw std::runtime_error{"fork fails"};
  if (pid == 0)
    become(words, file, parent);
}

bool broker::node::succeeds() {
  int status = 1;
  ::waitpid(std::exchange(pid, 0), &status, 0);
  return status == 0;
}

bool broker::node::alive() const {
  if (pid > 0 && ::waitpid(pid, nullptr, WNOHANG) == pid)
    pid = 0;
  return pid > 0;
}

std::string broker::node::log() const {
  std::ifstream in{directory / "log"};
  std::ostringstream out;
  out << in.rdbuf();
  return out.str();
}

std::uint16_t broker::node::port_of(const std::string& listener) const {
  auto& port = ports[listener];
  const auto deadline = std::chrono::steady_clock::now() + start_deadline;
  for (;;) {
    if (port == 0)
      port = port_in(log(), listener);
    if (port != 0)
      return port;
    if (!alive())
      throw std::runtime_error{"the broker ended at its start:\n" + log()};
    if (std::chrono::steady_clock::now() > deadline)
      throw std::runtime_error{"the broker names no port of " + listener + ":\n"
                               + log()};
    std::this_thread::sleep_for(5ms);
  }
}

std::uint16_t broker::port() const {
  return nodes_.empty() ? port_ : port_of("tcp:default");
}

std::uint16_t broker::port_of(const std::string& listener) const {
  return nodes_.at(turn_++ % nodes_.size()).port_of(listener);
}

void broker::stop() {
  for (const auto& x : nodes_) // all at once: the last ones are no majority
    if (x.alive())
      ::kill(x.pid, SIGTERM);
  const auto deadline = std::chrono::steady_clock::now() + stop_deadline;
  for (const auto& x : nodes_)
    while (x.alive()) {
      if (std::chrono::steady_clock::now() > deadline) {
        ::kill(x.pid, SIGKILL);
        ::waitpid(x.pid, nullptr, 0);
        x.pid = 0;
      }
      std::this_thread::sleep_for(2ms);
    }
}

std::vector<std::pair<fs::path, std::string>> broker::logs() const {
  std::vector<std::pair<fs::path, std::string>> all;
  for (const auto& x : nodes_)
    all.emplace_back(x.directory / "log", x.log());
  return all;
}

broker& broker_with(const std::vector<std::string>& settings,
                    const std::string& program) {
  auto& one = shared()[{program, settings}];
  if (!one)
    one = std::make_unique<broker>(settings, program);
  return *one;
}

void end_shared_brokers(bool failed) {
  for (auto& [settings, one] : shared()) {
    if (!failed || !one || one->directory().empty())
      continue;
    one->keep_log();
    for (const auto& [file, log] : one->logs())
      std::cerr << "The log of the broker is kept in " << file.string()
                << "; it ends with:\n"
                << log.substr(log.size() > 2000 ? log.size() - 2000 : 0)
                << '\n';
  }
  shared().clear();
}

} // namespace troupe::test
