// The program: commands and their options.

#include "admin/ctl/ctl_server.hpp"
#include "base/time_text.hpp"
#include "cli/certs_commands.hpp"
#include "cli/config_commands.hpp"
#include "cli/ctl_client.hpp"
#include "cli/data_commands.hpp"
#include "cli/data_export.hpp"
#include "cli/data_salvage.hpp"
#include "cli/encryption_commands.hpp"
#include "cli/import/import_commands.hpp"
#include "cli/passwd_commands.hpp"
#include "cli/self_description.hpp"
#include "cli/serve.hpp"
#include "cli/setup/setup_commands.hpp"
#include "cli/version.hpp"
#include "config/load.hpp"
#include "net/record_buffers.hpp"
#include "net/tls_library.hpp"
#include "server/membership/recover_command.hpp"
#include "server/monitoring/metrics.hpp"
#include "server/process/exit_codes.hpp"
#include "server/settings/encryption_keys.hpp"
#include "server/text/text.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <stdexcept>

namespace {

using namespace troupe;

struct configuration_options {
  std::string file;
  std::string data_dir;
  std::string key_file;
  std::string key_command;
  std::vector<std::string> overrides;

  void add_files_to(CLI::App& app) {
    app.add_option("-c,--config", file, "Configuration file (TOML)")
      ->type_name("FILE");
    app.add_option("-d,--data-dir", data_dir, "Directory for data")
      ->type_name("DIR");
  }

  /// For the commands that read data without a broker.
  void add_files_and_key_to(CLI::App& app) {
    add_files_to(app);
    app
      .add_option("--key-file", key_file,
                  "Overrides storage.encryption_key_file")
      ->type_name("FILE");
    add_key_command_to(app);
  }

  void add_key_command_to(CLI::App& app) {
    app
      .add_option("--key-command", key_command,
                  "Overrides storage.encryption_key_command")
      ->type_name("PROGRAM");
  }

  /// `create-key` without a key store works whatever the other variables are.
  bool may_name_key_command() const {
    return !file.empty() || !key_command.empty()
           || config::process_environment().contains(
             "TROUPE_STORAGE__ENCRYPTION_KEY_COMMAND");
  }

  void add_to(CLI::App& app) {
    add_files_to(app);
    app
      .add_option("-s,--set", overrides,
                  "A setting, e.g. --set mqtt.max_inflight=64")
      ->type_name("KEY=VALUE")
      ->take_all();
  }

  bool says_nothing() const {
    return file.empty() && data_dir.empty() && overrides.empty();
  }

  config::sources sources() const {
    config::sources from;
    from.file = file;
    from.environment = config::process_environment();
    from.overrides = overrides;
    if (!data_dir.empty())
      from.overrides.push_back("node.data_dir=" + data_dir);
    if (!key_file.empty())
      from.overrides.push_back("storage.encryption_key_file=" + key_file);
    if (!key_command.empty())
      from.overrides.push_back("storage.encryption_key_command=" + key_command);
    return from;
  }

  /// @param finds_broker  only the socket of a running broker is needed.
  config::load_result load(bool finds_broker) const {
    auto from = sources();
    // Other variables may be valid only together with the broker's file.
    if (finds_broker && says_nothing())
      std::erase_if(from.environment, [](const auto& variable) {
        return variable.first != "TROUPE_NODE__DATA_DIR"
               && variable.first != "TROUPE_CTL__SOCKET";
      });
    return config::load(from);
  }
};

/// A script's variable that is not set must not read as an option that is not
/// given: `--for "$DAYS"` would ban for ever.
void refuse_empty_values(CLI::App& of, const cli::ctl_client& client) {
  for (auto* x : of.get_options())
    if (const auto name = x->get_name();
        name.starts_with('-') && name != "--payload" && name != "--reason"
        && !client.may_be_empty(x))
      x->check([](const std::string& value) {
        return value.empty() ? "is empty: leave it out, or give it a value"
                             : std::string{};
      });
  for (auto* x : of.get_subcommands([](const CLI::App*) { return true; }))
    refuse_empty_values(*x, client);
}

} // namespace

int main(int argc, char** argv) {
  net::keep_record_buffers();
  net::prepare_tls_library();
  CLI::App app{"Troupe, an MQTT broker for fleets of devices", "troupe"};
  app.set_version_flag("--version", std::string{cli::version_text()}
                                      + "\ntls: " + net::tls_library_version());
  app.require_subcommand(1);

  configuration_options from;
  auto* serve = app.add_subcommand("serve", "Run a broker");
  from.add_to(*serve);
  auto* config = app.add_subcommand(
    "config", "Check, show, compare or reset the configuration");
  config->require_subcommand(1);
  auto* check =
    config->add_subcommand("check", "Report every error, including those in "
                                    "the files that the configuration names");
  from.add_to(*check);
  auto* show =
    config->add_subcommand("show", "Print the value of every setting");
  from.add_to(*show);
  auto* docs =
    config->add_subcommand("docs", "Print the reference of all settings");
  auto* diff = config->add_subcommand(
    "diff",
    "Show how FILE differs from the running broker, or from another file");
  std::string diff_to;
  std::string diff_from;
  bool diff_json = false;
  diff->add_option("FILE", diff_to, "Configuration file (TOML)")->required();
  from.add_files_to(*diff);
  diff
    ->add_option("--from", diff_from,
                 "Compare FILE with this file, not with the running broker")
    ->type_name("FILE");
  diff->add_flag("--json", diff_json, "Print JSON, for programs");
  auto* reset = config->add_subcommand(
    "reset", "Undo cluster-wide changes at the next start of a stopped broker");
  std::string reset_key;
  reset->add_option("KEY", reset_key, "Setting or section, or all")->required();
  from.add_files_to(*reset);
  auto* metrics =
    app.add_subcommand("metrics", "Describe the metrics of a broker");
  metrics->require_subcommand(1);
  metrics->add_subcommand("docs", "Print the reference of all metrics");
  auto* data = app.add_subcommand(
    "data", "Check, show, export or salvage the data of a stopped broker");
  data->require_subcommand(1);
  auto* data_check = data->add_subcommand(
    "check",
    "Read all data, and verify its checksums and the references between rows");
  from.add_files_and_key_to(*data_check);
  auto* data_show = data->add_subcommand(
    "show", "Print how many rows of each kind each shard has");
  from.add_files_and_key_to(*data_show);
  bool data_json = false;
  data_show->add_flag("--json", data_json, "Print JSON, for programs");
  auto* data_salvage = data->add_subcommand(
    "salvage",
    "Name the damaged messages, and give them up if no copy is whole");
  from.add_files_and_key_to(*data_salvage);
  bool accepts_loss = false;
  data_salvage->add_flag("--accept-loss", accepts_loss,
                         "Replace the state by one without those messages");
  auto* data_export = data->add_subcommand(
    "export", "Print the stored messages as JSON lines, and change nothing");
  from.add_files_and_key_to(*data_export);
  auto exported = cli::export_subject::messages;
  data_export->add_flag_callback(
    "--changes", [&] { exported = cli::export_subject::changes; },
    "Print the changes in the audit log instead, such as deleted users");
  std::string since;
  data_export
    ->add_option(
      "--since", since,
      "Only what was received or changed at this time or later, such "
      "as 2026-03-01T02:00:00+08:00")
    ->type_name("TIME")
    ->check([](const std::string& text) {
      return base::read_time(text)
               ? std::string{}
               : "has to be a time with its offset, such as "
                 "2026-03-01T02:00:00+08:00 or 2026-03-01T02:00:00Z";
    });
  auto* restore = app.add_subcommand(
    "restore", "Restore a backup into an empty data directory");
  std::string backup;
  restore
    ->add_option("BACKUP", backup,
                 "The directory of a backup, or s3://BUCKET/PREFIX/NAME")
    ->required();
  cli::restore_options restoring;
  restore->add_flag(
    "--drill", restoring.is_drill,
    "Make a copy for practice, whose connectors and jobs never run");
  restore->add_flag("--adopt-topic-keys", restoring.adopts_topic_keys,
                    "Change the data to the configured shards.topic_keys");
  from.add_files_and_key_to(*restore);
  auto* encryption = app.add_subcommand(
    "encryption", "Manage the encryption of the data on disk");
  encryption->require_subcommand(1);
  auto* create_key = encryption->add_subcommand(
    "create-key", "Add a new active key to a key file, or create the file");
  std::string cipher = "aes-256-ctr";
  create_key->add_option("FILE", from.key_file, "The key file")->required();
  create_key
    ->add_option("-c,--config", from.file,
                 "Configuration file whose key command wraps the key")
    ->type_name("FILE");
  from.add_key_command_to(*create_key);
  create_key
    ->add_option("--cipher", cipher, "aes-256-ctr (the default) or sm4-ctr")
    ->type_name("NAME");
  auto* key_status = encryption->add_subcommand(
    "status", "Show which keys the data and its named backups use");
  from.add_files_and_key_to(*key_status);
  key_status->add_flag("--json", data_json, "Print JSON, for programs");
  auto* convert = encryption->add_subcommand(
    "convert", "Encrypt all data of a stopped broker with the active key");
  from.add_files_and_key_to(*convert);
  bool decrypts = false;
  convert->add_flag("--decrypt", decrypts, "Make the data plain instead");
  auto* rewrap = encryption->add_subcommand(
    "rewrap", "Have the key store wrap the keys in the key file anew");
  from.add_files_and_key_to(*rewrap);
  auto* remove_key = encryption->add_subcommand(
    "remove-key", "Remove a key that is no longer used from the key file");
  std::string key_id;
  remove_key
    ->add_option("ID", key_id, "The key, as troupe encryption status names it")
    ->required();
  from.add_files_and_key_to(*remove_key);
  auto* ctl = app.add_subcommand("ctl", "Inspect or change a running broker");
  from.add_files_to(*ctl);
  std::string socket;
  ctl
    ->add_option("--socket", socket,
                 "The broker's socket, if not in its data directory")
    ->type_name("PATH");
  diff
    ->add_option("--socket", socket,
                 "The broker's socket, if not in its data directory")
    ->type_name("PATH");
  cli::ctl_client client;
  client.add_to(*ctl);
  cli::passwd_commands passwd;
  passwd.add_to(app);
  cli::certs_commands certs;
  certs.add_to(app);
  cli::setup_commands setup;
  setup.add_to(app);
  cli::import_commands import;
  import.add_to(app);
  const cli::self_description self(app);
  refuse_empty_values(app, client);

  try {
    app.parse(argc, argv);
  } catch (const CLI::RequiredError& e) {
    // CLI11 misses a command before it looks at what is there.
    const auto rest = app.remaining(true);
    if (rest.empty() || rest.front().starts_with('-'))
      app.exit(e);
    else
      std::fprintf(stderr, "troupe: \"%s\" is not a command: see --help\n",
                   server::printable(rest.front()).c_str());
    return server::exit_usage;
  } catch (const CLI::ParseError& e) {
    return app.exit(e) == 0 ? server::exit_success : server::exit_usage;
  }
  if (self.chosen()) {
    std::fputs(self.text().c_str(), stdout);
    return server::exit_success;
  }
  if (docs->parsed()) {
    std::fputs(config::describe_markdown().c_str(), stdout);
    return server::exit_success;
  }
  if (metrics->parsed()) {
    std::fputs(server::metrics_markdown().c_str(), stdout);
    return server::exit_success;
  }
  if (create_key->parsed() && !from.may_name_key_command()) {
    config::storage only_file;
    only_file.encryption_key_file = from.key_file;
    return cli::create_encryption_key(only_file, cipher);
  }
  if (passwd.chosen())
    return passwd.run();
  if (certs.chosen())
    return certs.run();
  if (setup.chosen())
    return setup.run();
  if (import.chosen())
    return import.run();
  if (diff->parsed() && !diff_from.empty())
    return cli::diff_config(from.sources(), diff_from, diff_to, diff_json);
  const auto ask = [&](const std::filesystem::path& at) {
    return diff->parsed() ? cli::ctl_client::run(at, "config diff",
                                                 {{"file", diff_to}}, diff_json)
                          : client.run(at);
  };
  if (!socket.empty() && !client.recovers())
    return ask(socket);
  auto answer = from.load(ctl->parsed() && !client.recovers());
  if (check->parsed())
    return cli::check_config(answer, from.file);
  if (const auto* problems = std::get_if<std::vector<config::problem>>(&answer))
    return cli::print_problems(*problems);
  const auto& loaded = std::get<config::loaded>(answer);
  if (show->parsed()) {
    std::fputs(config::show(loaded.values).c_str(), stdout);
    return server::exit_success;
  }
  if (reset->parsed())
    return cli::reset_config(loaded.values.node.data_dir, reset_key);
  if (create_key->parsed())
    return cli::create_encryption_key(loaded.values.storage, cipher);
  if (rewrap->parsed())
    return cli::rewrap_encryption_keys(loaded.values.storage);
  const auto& directory = loaded.values.node.data_dir;
  std::shared_ptr<const storage::key_ring> keys;
  try {
    if (data->parsed() || restore->parsed() || encryption->parsed())
      keys = server::encryption_keys_of(loaded.values);
  } catch (const std::runtime_error& e) {
    return cli::report_key_failure(e);
  }
  if (key_status->parsed())
    return cli::show_encryption(loaded.values, keys.get(), data_json);
  if (convert->parsed())
    return cli::convert_encryption(loaded.values, keys, decrypts);
  if (remove_key->parsed())
    return cli::remove_encryption_key(loaded.values, keys.get(), key_id);
  if (data_check->parsed())
    return cli::check_data(directory, keys);
  if (data_show->parsed())
    return cli::show_data(directory, keys, data_json);
  if (data_salvage->parsed())
    return cli::salvage_data(directory, keys, accepts_loss);
  if (data_export->parsed())
    return cli::export_data(directory, keys, base::read_time(since), exported);
  restoring.topic_keys = loaded.values.shards.topic_keys.texts;
  if (restore->parsed())
    return backup.starts_with("s3://")
             ? cli::restore_from_s3(backup, loaded.values, keys, restoring)
             : cli::restore_data(backup, directory, keys, restoring);
  if (client.recovers())
    return server::recover_cluster(loaded.values, client.recovery());
  if (ctl->parsed() || diff->parsed()) {
    const auto at = admin::ctl_socket_path(loaded.values.node.data_dir,
                                           loaded.values.ctl.socket);
    const bool named =
      std::any_of(loaded.origins.begin(), loaded.origins.end(),
                  [](const config::origin& x) {
                    return x.key == "node.data_dir" || x.key == "ctl.socket";
                  });
    return ask(from.says_nothing() && !named ? admin::ctl_socket_or_service(at)
                                             : at);
  }
  return cli::serve(from.sources(), loaded);
}
