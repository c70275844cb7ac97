#include "cli/setup/setup_directory.hpp"

#include "base/time_text.hpp"
#include "base/whole_file.hpp"
#include "cli/ca_files.hpp"
#include "cli/setup/new_folders.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <span>
#include <utility>

namespace troupe::cli {

namespace {

namespace fs = std::filesystem;

constexpr const char* plan_file = "nodes.json";

/// Keeps Ctrl-C and similar signals from ending the process between two writes.
/// They stay blocked, because the process exits right after its writes.
void block_termination() {
  sigset_t signals;
  ::sigemptyset(&signals);
  for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGXFSZ})
    ::sigaddset(&signals, number);
  ::sigprocmask(SIG_BLOCK, &signals, nullptr);
}

bool is_occupied(const fs::path& path) {
  return fs::exists(fs::symlink_status(path));
}

/// Deletes the directories that are missing now if they are empty in the end.
class provisional_directory {
public:
  explicit provisional_directory(const fs::path& path) {
    for (auto at = path; at.has_relative_path() && !is_occupied(at);
         at = at.parent_path())
      missing_.push_back(at);
  }
  provisional_directory(const provisional_directory&) = delete;
  provisional_directory& operator=(const provisional_directory&) = delete;
  ~provisional_directory() {
    std::error_code not_empty;
    for (const auto& at : missing_)
      fs::remove(at, not_empty);
  }

private:
  std::vector<fs::path> missing_;
};

/// An existing directory, which other commands cannot change meanwhile.
struct opened_setup {
  explicit opened_setup(const fs::path& path)
    : ca_folder(path / "ca"),
      lock(ca_folder),
      ca_lock(ca_folder / plan_file),
      ca(read_ca(ca_folder)) {
    block_termination();
  }

  void save(const cluster_plan& plan) const {
    base::replace_file(ca_folder / plan_file, plan.to_json());
  }

  fs::path ca_folder;
  base::edit_lock lock;
  base::edit_lock ca_lock; ///< the one that `troupe certs` takes
  net::certificate_authority ca;
};

/// Calls `change` with the opened directory and its plan.
template <class Change>
base::result<std::string> change_setup(const fs::path& path, Change change) {
  const auto file = path / "ca" / plan_file;
  if (!fs::exists(file))
    return base::error{base::error_kind::not_found,
                       file.string()
                         + " does not exist: name the directory that troupe "
                           "setup create has written"};
  opened_setup setup{path};
  auto plan = cluster_plan::from_json(base::read_whole_file(file, 64U << 20U));
  if (!plan)
    return base::error{base::error_kind::invalid,
                       file.string() + " is damaged: " + plan.error().message
                         + "; restore it from a backup"};
  return change(setup, *plan);
}

/// Issues the certificates of one command, and writes the nodes' folders.
class node_writer {
public:
  node_writer(const fs::path& path, net::certificate_authority& ca,
              std::string crl, unsigned days)
    : path_(path),
      ca_(ca),
      crl_(std::move(crl)),
      validity_(valid_for(days, std::chrono::system_clock::now())) {
    validity_.to = std::min(validity_.to, ca.good_until());
  }

  /// Records the certificate in `node`, and keeps its key for `write`.
  void issue(planned_node& node) {
    auto& pair = issued_[node.name] = ca_.issue_node(node.name, validity_);
    node.certificates.push_back(pair.certificate);
  }

  base::result<void> write(new_folders& into, const std::string& folder,
                           const planned_node& node,
                           const cluster_plan& contacts) {
    const auto configuration = contacts.configuration_of(node);
    if (!configuration)
      return configuration.error();
    const auto place = (path_ / folder).string();
    if (is_occupied(place))
      return base::error{base::error_kind::exists,
                         place + " exists already: move it away"};
    const auto& pair = issued_.at(node.name);
    into.write(folder, {{"troupe.toml", *configuration},
                        {"ca.pem", ca_.own().certificate},
                        {"crl.pem", crl_},
                        {"node.pem", pair.certificate},
                        {"node.key", pair.key}});
    lines_ +=
      fmt::format("{}  {}, MQTT port {}, HTTP port {}\n", place,
                  node.is_edge()
                    ? fmt::format("edge node {}", node.number)
                    : fmt::format("node {} at {}", node.number, node.address()),
                  node.mqtt_port, node.http_port);
    return {};
  }

  std::string report() const {
    const auto end = std::chrono::duration_cast<std::chrono::milliseconds>(
      validity_.to.time_since_epoch());
    return fmt::format("{}\nThe new certificates expire on {}.\n", lines_,
                       base::print_time(end.count()).substr(0, 10));
  }

private:
  fs::path path_;
  net::certificate_authority& ca_;
  std::string crl_;
  net::certificate_authority::validity validity_;
  std::map<std::string, net::certificate_pair> issued_;
  std::string lines_;
};

std::string crl_of(const opened_setup& setup) {
  return base::read_whole_file(setup.ca_folder / "crl.pem", 64U << 20U);
}

std::string describe_shards(const cluster_plan& plan) {
  if (plan.shards > 1)
    return fmt::format(
      "The cluster gets {} shards, so only the messages of one {}.\n",
      plan.shards,
      plan.topic_keys.empty()
        ? "topic keep their order.\nTo keep a device's commands in order, "
          "create it again with --topic-key"
        : "topic or topic key keep their order");
  return "The cluster gets one shard, which keeps the order across topics.\n";
}

const char* how_to_start(const cluster_plan& plan) {
  return plan.for_service
           ? "Copy each new node's folder to its machine, and run there:\n"
             "  install -m 0640 -g troupe FOLDER/* /etc/troupe/\n"
             "  systemctl restart --no-block troupe\n"
             "Except on node 1, first stop the service and empty "
             "/var/lib/troupe.\n"
           : "Copy each new node's folder to its machine, and run there:\n"
             "  troupe serve --config FOLDER/troupe.toml\n";
}

} // namespace

base::result<std::string>
setup_directory::create(cluster_plan plan, const node_request& request) const {
  if (const auto added = plan.add(request); !added)
    return added.error();
  const provisional_directory provisional{path_};
  base::make_directories(path_);
  const auto ca_folder = path_ / "ca";
  const base::edit_lock lock{ca_folder};
  block_termination();
  if (is_occupied(ca_folder))
    return base::error{base::error_kind::exists,
                       ca_folder.string()
                         + " exists already: add nodes with troupe setup add, "
                           "or choose another directory"};
  const auto now = std::chrono::system_clock::now();
  auto ca = net::certificate_authority::make("Troupe cluster CA",
                                             valid_for(ca_days, now));
  const auto crl = ca.revoked(now - std::chrono::hours{1});
  node_writer writer{path_, ca, crl, days_};
  for (auto& node : plan.nodes)
    writer.issue(node);
  new_folders folders{path_};
  const auto own = ca.own();
  folders.write("ca", {{"ca.pem", own.certificate},
                       {"ca.key", own.key},
                       {"crl.pem", crl},
                       {plan_file, plan.to_json()}});
  for (const auto& node : plan.nodes)
    if (const auto done = writer.write(folders, node.name, node, plan); !done)
      return done.error();
  folders.publish();
  folders.keep();
  return fmt::format(
    "{}  the CA's key: keep it off the nodes, and back it up\n{}{}{}{}",
    ca_folder.string(), writer.report(), describe_shards(plan),
    how_to_start(plan),
    request.storing.size() < 3
      ? "With fewer than three storing nodes, no node may fail.\n"
      : "");
}

base::result<std::string>
setup_directory::add(const node_request& request) const {
  return change_setup(
    path_,
    [&](opened_setup& setup, cluster_plan& plan) -> base::result<std::string> {
      // The new nodes do not list each other, so they may join in any order.
      const auto earlier = plan;
      if (const auto added = plan.add(request); !added)
        return added.error();
      node_writer writer{path_, setup.ca, crl_of(setup), days_};
      new_folders folders{path_};
      std::string joins;
      for (auto& node : std::span{plan.nodes}.subspan(earlier.nodes.size())) {
        writer.issue(node);
        if (const auto done = writer.write(folders, node.name, node, earlier);
            !done)
          return done.error();
        if (!node.is_edge()) // a shell would expand the brackets of IPv6
          joins += fmt::format(
            "  troupe ctl{0} cluster join {1} {2} {4}{3}{4}{5}\n",
            plan.for_service ? "" : " --config FOLDER/troupe.toml", node.number,
            node.name, node.address(), node.host.starts_with('[') ? "'" : "",
            node.site.empty() ? std::string{} : " --site " + node.site);
      }
      folders.publish();
      setup.save(plan);
      folders.keep();
      return writer.report()
             + (joins.empty() ? "" : "Run on a node of the cluster:\n") + joins
             + how_to_start(plan);
    });
}

base::result<std::string>
setup_directory::renew(const std::string& name) const {
  return change_setup(
    path_,
    [&](opened_setup& setup, cluster_plan& plan) -> base::result<std::string> {
      const auto found = plan.find(name);
      if (!found)
        return found.error();
      auto& node = **found;
      auto folder = name + ".renewed";
      for (int count = 2; is_occupied(path_ / folder); ++count)
        folder = fmt::format("{}.renewed-{}", name, count);
      node_writer writer{path_, setup.ca, crl_of(setup), days_};
      writer.issue(node);
      new_folders folders{path_};
      if (const auto done = writer.write(folders, folder, node, plan); !done)
        return done.error();
      folders.publish();
      setup.save(plan);
      folders.keep();
      return writer.report()
             + "Copy node.key, node.pem and crl.pem over the node's files, and "
               "run troupe ctl reload there.\n";
    });
}

base::result<std::string>
setup_directory::revoke(const std::string& name) const {
  return change_setup(
    path_,
    [&](opened_setup& setup, cluster_plan& plan) -> base::result<std::string> {
      const auto found = plan.find(name);
      if (!found)
        return found.error();
      const auto now = std::chrono::system_clock::now();
      for (const auto& certificate : std::exchange((*found)->certificates, {}))
        setup.ca.revoke(certificate, now);
      const auto file = setup.ca_folder / "crl.pem";
      const auto before = crl_of(setup);
      // The list comes first: after a crash, the command can be repeated.
      base::replace_file(file, setup.ca.revoked(now - std::chrono::hours{1}));
      try {
        setup.save(plan);
      } catch (const fs::filesystem_error&) {
        base::replace_file(file, before);
        throw;
      }
      return fmt::format(
        "{}  revokes all certificates of node {}\n\nCopy this file over "
        "crl.pem on the other nodes, and run troupe ctl reload on each.\n",
        file.string(), name);
    });
}

} // namespace troupe::cli
