#include "cli/import/emqx_environment.hpp"

#include "base/ascii.hpp"
#include "config/text.hpp"
#include "net/drivers/settings.hpp"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <stdexcept>

namespace troupe::cli {

namespace {

bool has_line_start(const import_file& file, const std::string& start) {
  return file.text.starts_with(start)
         || file.text.find('\n' + start) != std::string::npos;
}

bool is_compose_file(const import_file& file) {
  return file.name.ends_with(".yml") || file.name.ends_with(".yaml")
         || has_line_start(file, "services:");
}

/// `emqx` and `5.8.0` of `registry:5000/emqx/emqx:5.8.0`.
std::pair<std::string, std::string> name_and_tag(const std::string& image) {
  auto last = image.substr(image.rfind('/') + 1);
  last = last.substr(0, last.find('@'));
  const auto colon = last.find(':');
  return {last.substr(0, colon),
          colon == std::string::npos ? "" : last.substr(colon + 1)};
}

bool has_emqx_image(const compose_service& service) {
  const auto name = name_and_tag(service.image.text).first;
  return name == "emqx" || name == "emqx-enterprise" || name == "emqx-ee";
}

bool is_named_emqx(const compose_service& service) {
  return service.name == "emqx";
}

/// Applications have variables such as `EMQX_HOST` too.
bool has_emqx_settings(const compose_service& service) {
  return std::ranges::any_of(service.environment,
                             [](const auto& entry) {
                               return entry.first.starts_with("EMQX_")
                                      && entry.first.find("__")
                                           != std::string::npos;
                             })
         || std::ranges::any_of(service.mounts, [](const auto& entry) {
              return entry.first.starts_with("/opt/emqx/");
            });
}

bool is_configuration_path(const std::string& target) {
  return target == "/opt/emqx" || target == "/opt/emqx/etc"
         || target == "/opt/emqx/etc/plugins"
         || target == "/opt/emqx/data/configs"
         || (target.starts_with("/opt/emqx/")
             && (target.ends_with(".conf") || target.ends_with(".hocon")
                 || target.find("/loaded_") != std::string::npos));
}

/// What the nodes of one cluster have in common.
std::map<std::string, std::string>
shared_part_of(const compose_service& service) {
  std::map<std::string, std::string> shared;
  for (const auto& [name, value] : service.environment)
    if (const auto key = base::lower_case(name);
        key.starts_with("emqx_") && !key.starts_with("emqx_node_")
        && !key.starts_with("emqx_cluster_") && key != "emqx_name"
        && key != "emqx_host")
      shared[key] = value.text;
  for (const auto& [target, source] : service.mounts)
    if (is_configuration_path(target))
      shared[target] = source.text;
  return shared;
}

void add_env_files(compose_service& service, const import_files& from,
                   const env_scope& known) {
  env_variables variables;
  for (const auto& path : service.env_files) {
    const auto file = std::filesystem::exists(path.text)
                        ? std::optional{from.read(path.text)}
                        : from.find(path.text, path.at.file);
    if (!file)
      throw std::runtime_error(path.at.text() + ": the file " + path.text
                               + " is missing; add it to the command");
    override_variables(variables, read_env_file(*file, known));
  }
  service.environment.merge(variables);
}

/// @returns the services that may be meant, of which there is at least one.
std::vector<compose_service>
emqx_services(std::vector<compose_service> services,
              const std::string& wanted) {
  const auto file = services.front().at.file;
  std::string names;
  for (const auto& service : services)
    names += (names.empty() ? "" : ", ") + service.name;
  const auto runs_emqx =
    std::ranges::any_of(services, has_emqx_image)  ? &has_emqx_image
    : std::ranges::any_of(services, is_named_emqx) ? &is_named_emqx
                                                   : &has_emqx_settings;
  std::erase_if(services, [&](const compose_service& service) {
    return wanted.empty() ? !runs_emqx(service) : service.name != wanted;
  });
  if (services.empty())
    throw std::runtime_error(
      file
      + ": name the service that runs EMQX with --service; the services are "
      + names);
  return services;
}

/// @param known  from the named files of variables, which Compose would get
///               with `--env-file`
compose_service read_emqx_service(const import_files& from,
                                  std::vector<import_file> files,
                                  env_variables known,
                                  const std::string& wanted,
                                  env_budget& budget) {
  const env_scope scope{budget, &known};
  std::stable_partition(
    files.begin(), files.end(), [](const import_file& file) {
      return file.name.find(".override.") == std::string::npos;
    });
  auto path = std::filesystem::absolute(files.front().name);
  known.try_emplace("PWD", env_value{path.parent_path().string(), {}});
  if (const auto beside = path.parent_path() / ".env";
      std::filesystem::is_regular_file(beside))
    known.merge(read_env_file(from.read(beside.string()), scope));
  path.replace_extension(".override" + path.extension().string());
  if (files.size() == 1 && std::filesystem::exists(path))
    files.push_back(from.read(path.string()));
  std::vector<compose_service> all;
  for (const auto& file : files)
    read_compose_file(file, scope, all);
  auto services = emqx_services(std::move(all), wanted);
  std::optional<std::map<std::string, std::string>> first_part;
  for (auto& service : services) {
    if (service.extends_another)
      throw std::runtime_error(
        service.at.text()
        + ": the import does not follow extends; name a file with the output "
          "of docker compose config");
    add_env_files(service, from, scope);
    if (!first_part)
      first_part = shared_part_of(service);
    else if (shared_part_of(service) != *first_part)
      throw std::runtime_error(
        service.at.text() + ": the services " + services.front().name + " and "
        + service.name
        + " configure EMQX differently; choose one with --service");
  }
  return std::move(services.front());
}

emqx_environment enter_container(import_draft& into, import_files& from,
                                 const compose_service& service) {
  demand_resolved("the image", service.image);
  for (const auto& ports : service.ports)
    demand_resolved("the port", ports.host);
  emqx_environment result;
  result.at = service.at;
  if (!service.uses_host_network)
    result.published = service.ports;
  result.variables = service.environment;
  result.has_stock_files = has_emqx_image(service) && !service.is_customized;
  result.has_fresh_data = result.has_stock_files;
  result.hides_files = !result.has_stock_files;
  if (auto tag = name_and_tag(service.image.text).second;
      has_emqx_image(service)) {
    tag.erase(0, tag.find_first_not_of("ve"));
    if (tag.find_first_of("456") == 0 && (tag.size() == 1 || tag[1] == '.'))
      result.major_version = tag[0] - '0';
    if (int minor = 0;
        result.major_version != 0 && tag.size() > 2
        && std::from_chars(tag.data() + 2, tag.data() + tag.size(), minor).ec
             == std::errc{})
      result.minor_version = minor;
  }
  for (const auto& [target, source] : service.mounts) {
    from.mount(target, source.text);
    const bool is_data = target == "/opt/emqx" || target == "/opt/emqx/data";
    if (is_data || target.starts_with("/opt/emqx/data/mnesia"))
      result.has_fresh_data = false;
    if (target == "/opt/emqx" || target == "/opt/emqx/etc")
      result.has_stock_files = false;
    if (std::error_code ignored;
        std::filesystem::exists(source.text, ignored)
        || (!is_data && !is_configuration_path(target)))
      continue;
    const std::filesystem::path inside{target};
    if (!inside.has_extension()
        && !inside.filename().string().starts_with("loaded_"))
      result.hides_files = true;
    else if (!from.has_named(inside.filename().string()))
      into.close_all(source.at, "the file that is mounted as " + target
                                  + " is missing; add it to the command under "
                                    "that name, and import again");
  }
  for (const auto* path :
       {"etc/emqx.conf", "etc/base.hocon", "data/configs/cluster.hocon",
        "data/configs/cluster-override.conf", "data/loaded_plugins",
        "data/loaded_modules"})
    from.name_mounted(path);
  into.leave_out(service.at,
                 "the listeners keep the port numbers that they have in the "
                 "container of the service "
                   + service.name
                   + "; check them, and the host names of other services");
  if (result.hides_files)
    into.leave_out(service.at,
                   "a volume or a custom image may have further settings; copy "
                   "/opt/emqx/etc and /opt/emqx/data with docker compose cp, "
                   "and add their files to the command");
  else if (result.has_fresh_data)
    into.leave_out(
      service.at,
      "the import describes a new container, so it misses whatever was changed "
      "in the running one, unless you name those files too");
  return result;
}

bool is_every_address(const std::string& host) {
  return host.empty() || host == "0.0.0.0" || host == "::";
}

/// @returns the entry that opens the port most widely, or null if none has it.
const env_value* publishing_host(const std::vector<compose_ports>& published,
                                 std::uint16_t port, bool is_udp) {
  const env_value* widest = nullptr;
  for (const auto& ports : published) {
    if (port < ports.first || port > ports.last || ports.is_udp != is_udp)
      continue;
    if (is_every_address(ports.host.text))
      return &ports.host;
    if (widest == nullptr
        || !config::address{ports.host.text, port}.is_loopback())
      widest = &ports.host;
  }
  return widest;
}

} // namespace

bool is_environment_file(const import_file& file) {
  if (is_compose_file(file) || file.name.ends_with(".env")
      || file.own_name().starts_with(".env"))
    return true;
  // The name of a user may begin like that of a variable.
  return !file.name.ends_with(".csv")
         && (has_line_start(file, "EMQX_")
             || has_line_start(file, "export EMQX_"));
}

emqx_environment read_emqx_environment(import_draft& into, import_files& from,
                                       const std::string& service) {
  std::vector<import_file> compose_files;
  std::vector<import_file> env_files;
  for (const auto& file : from.named())
    if (is_environment_file(file))
      (is_compose_file(file) ? compose_files : env_files).push_back(file);
  emqx_environment result;
  env_budget budget;
  if (compose_files.empty()) {
    if (!service.empty())
      throw std::runtime_error(
        "--service needs a Compose file among the files");
    for (const auto& file : env_files) {
      result.at = {file.name};
      override_variables(result.variables, read_env_file(file, {budget}));
    }
  } else {
    env_variables known;
    for (const auto& file : env_files)
      override_variables(known, read_env_file(file, {budget, &known}));
    result = enter_container(into, from,
                             read_emqx_service(from, std::move(compose_files),
                                               known, service, budget));
    for (const auto& [name, value] : known)
      if (name.starts_with("EMQX_") && !result.variables.contains(name))
        into.leave_out(value.at, name
                                   + " is not a setting, because the service "
                                     "does not pass it to EMQX");
  }
  std::erase_if(result.variables, [](const auto& entry) {
    return !entry.first.starts_with("EMQX_");
  });
  return result;
}

void bind_as_published(import_draft& into,
                       const emqx_environment& environment) {
  if (!environment.published)
    return;
  for (const auto& section : into.listener_sections()) {
    const auto key = section + ".bind";
    auto written = into.value_of(key);
    std::erase(written, '"');
    const auto inside = config::read_address(written);
    if (!inside || inside->is_loopback())
      continue;
    const auto* host = publishing_host(*environment.published, inside->port,
                                       section.starts_with("listeners.quic."));
    if (host != nullptr && is_every_address(host->text))
      continue;
    const auto& at = host != nullptr ? host->at : environment.at;
    const auto outside = config::print(config::address{
      host != nullptr ? host->text : "127.0.0.1", inside->port});
    into.set_text(key, outside, at);
    into.leave_out(at, key + " is " + outside + ", because the service "
                         + (host != nullptr ? "publishes the port there"
                                            : "does not publish the port")
                         + "; change it if other machines or containers must "
                           "connect, or if this broker runs in a container");
  }
}

} // namespace troupe::cli
