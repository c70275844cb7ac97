#include "cli/setup/setup_commands.hpp"

#include "cli/setup/setup_directory.hpp"
#include "server/process/exit_codes.hpp"

#include <cstdio>
#include <sstream>

namespace troupe::cli {

namespace {

int refuse_setup(const std::string& message, server::exit_code code) {
  std::istringstream lines{message};
  for (std::string line; std::getline(lines, line);)
    std::fprintf(stderr, "troupe: %s\n", line.c_str());
  return code;
}

} // namespace

void setup_commands::add_to(CLI::App& app) {
  setup_ = app.add_subcommand(
    "setup", "Write a folder for each node of a cluster, with its "
             "configuration, key and certificate");
  setup_->require_subcommand(1);
  const auto command = [&](const char* name, const char* help) {
    auto* made = setup_->add_subcommand(name, help);
    made
      ->add_option("DIR", directory_,
                   "The directory with the nodes' folders and the folder ca")
      ->required();
    return made;
  };
  auto* create = command(
    "create",
    "Write DIR/NAME for each node of a new cluster, and DIR/ca with its "
    "certificate authority (CA). The certificates (ECDSA P-256) are fit for "
    "production. The CA is valid for ten years, and its key is not encrypted, "
    "so keep DIR/ca private and off the nodes");
  add_node_options(*create);
  create->get_option("NODE")->required();
  create->add_option("--name", cluster_name_, "The name of the cluster")
    ->type_name("NAME")
    ->capture_default_str();
  create->add_flag("--service", for_service_,
                   "Use the data directory and socket of the systemd service. "
                   "Otherwise each node keeps its data in its folder");
  create
    ->add_option("--shards", shards_,
                 "The number of shards; the default is one. With more, only "
                 "the messages of one topic or topic key keep their order, and "
                 "the number cannot be changed later")
    ->type_name("COUNT")
    ->check(CLI::Range(1U, 1'024U));
  create
    ->add_option("--topic-key", topic_keys_,
                 "A pattern such as cmd/+, whose topics keep their order for "
                 "each value of the +; may be repeated")
    ->type_name("PATTERN")
    ->allow_extra_args(false);
  auto* add = command("add", "Write DIR/NAME for each further node");
  add_node_options(*add);
  auto* renew = command(
    "renew", "Write DIR/NAME.renewed, with a new key and certificate for a "
             "node. Its earlier certificates stay valid");
  auto* revoke = command(
    "revoke", "Add all certificates of a node to the list DIR/ca/crl.pem");
  for (auto* one : {renew, revoke})
    one->add_option("NAME", node_name_, "The name of the node")->required();
  for (auto* one : {create, add, renew})
    one
      ->add_option("--days", days_,
                   "How many days a node certificate is valid, at most until "
                   "the CA expires")
      ->type_name("N")
      ->check(CLI::Range(1U, ca_days))
      ->capture_default_str();
}

void setup_commands::add_node_options(CLI::App& command) {
  command.add_option(
    "NODE", request_.storing,
    "Storing nodes, each as NAME=HOST or NAME=HOST:PORT. HOST is the host name "
    "or IP address under which the other nodes reach the node, with IPv6 in "
    "brackets. The default port is 7883");
  command
    .add_option("--edge", request_.edges,
                "An edge node. Write NAME=HOST if it shares a machine with "
                "another node")
    ->type_name("NAME")
    ->allow_extra_args(false);
  command
    .add_option("--zones", request_.zones,
                "Zones, separated by commas, that the storing nodes get in "
                "turn")
    ->type_name("LIST")
    ->delimiter(',')
    ->allow_extra_args(false);
  command
    .add_option("--site", request_.site,
                "The site of these nodes. Nodes that are added with another "
                "site than the first node's form the standby site")
    ->type_name("NAME");
  const auto port = [&](const char* name, std::uint16_t& value,
                        const std::string& protocol) {
    command
      .add_option(name, value,
                  "The port for " + protocol
                    + ". Further nodes on a machine get the following ports")
      ->type_name("PORT")
      ->check(CLI::Range(1, 65'535))
      ->capture_default_str();
  };
  port("--mqtt-port", request_.mqtt_port, "MQTT");
  port("--http-port", request_.http_port, "HTTP");
  command.add_flag("--ipv6", request_.ipv6,
                   "Nodes with a host name listen for other nodes on IPv6 "
                   "instead of IPv4");
}

base::result<std::string> setup_commands::execute() const {
  if (directory_.empty()
      || std::filesystem::path{directory_}.filename().string().find('=')
           != std::string::npos)
    return base::error{base::error_kind::invalid,
                       "the first argument must be a directory, without = in "
                       "its name; the nodes follow it"};
  const setup_directory directory{directory_, days_};
  if (setup_->got_subcommand("create"))
    return directory.create({.name = cluster_name_,
                             .for_service = for_service_,
                             .nodes = {},
                             .shards = shards_,
                             .topic_keys = topic_keys_},
                            request_);
  if (setup_->got_subcommand("renew"))
    return directory.renew(node_name_);
  if (setup_->got_subcommand("revoke"))
    return directory.revoke(node_name_);
  if (request_.storing.empty() && request_.edges.empty())
    return base::error{base::error_kind::invalid,
                       "name a node to add, as NAME=HOST or --edge NAME"};
  return directory.add(request_);
}

int setup_commands::run() const {
  try {
    const auto report = execute();
    if (!report)
      return refuse_setup(report.error().message, server::exit_usage);
    std::fputs(report->c_str(), stdout);
    return server::exit_success;
  } catch (const net::certificate_error& e) {
    return refuse_setup(e.what(), server::exit_usage);
  } catch (const std::filesystem::filesystem_error& e) {
    return refuse_setup(e.path1().string() + ": " + e.code().message(),
                        server::exit_unavailable);
  }
}

} // namespace troupe::cli
