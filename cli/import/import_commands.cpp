#include "cli/import/import_commands.hpp"

#include "base/text_file.hpp"
#include "base/whole_file.hpp"
#include "cli/import/emqx_import.hpp"
#include "cli/import/mosquitto_import.hpp"
#include "config/load.hpp"
#include "server/process/exit_codes.hpp"
#include "server/text/text.hpp"

#include <cstdio>
#include <filesystem>
#include <stdexcept>

namespace troupe::cli {

namespace fs = std::filesystem;

namespace {

struct output {
  fs::path file;
  std::string text;
};

constexpr std::string_view own_folder = "${config_dir}/";

/// Where data, sockets and the other nodes are is none of the other broker's.
/// @returns whether those paths follow the file, as `troupe setup` writes them.
bool keep_places(import_draft& draft, const fs::path& before) {
  // Loading resolves the placeholder to the given file's folder and a dot.
  const auto resolved = '"' + std::string{own_folder} + "./";
  config::sources from;
  from.file = std::string{own_folder} + "troupe.toml";
  try {
    from.text = base::read_text_file(before.string(), 1U << 20U);
  } catch (const std::runtime_error&) {
    return false;
  }
  const auto read = config::load(from);
  const auto* const good = std::get_if<config::loaded>(&read);
  if (good == nullptr)
    return false;
  bool is_movable = false;
  for (auto& x : config::diff(config::settings{}, good->values))
    for (const std::string_view section :
         {"cluster.", "ctl.", "http.", "node."}) {
      // The other nodes and the certificate know a member by its name.
      const bool wins = x.key == "node.name" && good->values.cluster.enable;
      if (!x.after || !x.key.starts_with(section)
          || (draft.has(x.key) && !wins))
        continue;
      if (x.after->starts_with(resolved)) {
        x.after->erase(resolved.size() - 2, 2);
        is_movable = true;
      }
      draft.set(x.key, *x.after, {before.string(), 0}, if_refused::omit);
    }
  return is_movable;
}

std::string count_of(std::size_t n, const char* what) {
  return std::to_string(n) + ' ' + what + (n == 1 ? "" : "s");
}

} // namespace

CLI::App* import_commands::add_broker(const char* name, const char* files) {
  auto* const to = import_->add_subcommand(name, files);
  to->add_option("FILE", files_, "The files, in any order")->required();
  to->add_option("-o,--output", directory_,
                 "Directory for troupe.toml, users and acl.toml. If you move "
                 "them later, change the paths in troupe.toml, unless the "
                 "directory is a node's folder from troupe setup")
    ->type_name("DIR")
    ->required();
  to->add_option(
      "--encoding", encoding_,
      "The encoding of the files that are not UTF-8, such as gb18030")
    ->type_name("NAME");
  to->add_flag("--replace", replace_,
               "Replace existing files. The sections cluster, ctl, http and "
               "node of troupe.toml are kept");
  return to;
}

void import_commands::add_to(CLI::App& app) {
  import_ = app.add_subcommand(
    "import", "Convert the configuration, users and rules of another broker");
  import_->require_subcommand(1);
  mosquitto_ = add_broker(
    "mosquitto", "Import mosquitto.conf and the files that it names. Add "
                 "password and ACL files as arguments if they have moved");
  add_broker(
    "emqx",
    "Import emqx.conf with the archive of emqx ctl data export, or with "
    "cluster.hocon, acl.conf and users as CSV or JSON. For EMQX 4, name "
    "emqx.conf, "
    "loaded_plugins and the file of emqx_ctl data export. Add a "
    "Compose file or a file of EMQX_ variables if EMQX has one")
    ->add_option("--service", service_,
                 "The service of the Compose file that runs EMQX")
    ->type_name("NAME");
}

int import_commands::run() const try {
  return make();
} catch (const fs::filesystem_error& why) {
  std::fprintf(stderr, "troupe: %s: %s\n",
               server::printable(why.path1().string()).c_str(),
               why.code().message().c_str());
  return server::exit_storage;
} catch (const std::runtime_error& why) {
  std::fprintf(stderr, "troupe: %s; nothing is written\n",
               server::printable(why.what()).c_str());
  return server::exit_configuration;
}

int import_commands::make() const {
  const auto directory = fs::absolute(directory_).lexically_normal();
  import_files from{files_, encoding_};
  import_draft draft;
  embedded_files embedded{directory / "emqx-files"};
  if (mosquitto_->parsed())
    import_mosquitto(draft, from);
  else
    import_emqx(draft, from, service_, embedded);
  from.refuse_unused_empty_files();
  std::vector<output> all;
  std::string title = "# Made by troupe import from";
  for (const auto& x : from.named())
    title += (&x == &from.named()[0] ? " " : ", ") + server::printable(x.name);
  title += '\n';
  const bool is_movable =
    replace_ && keep_places(draft, directory / "troupe.toml");
  const auto add_file = [&](const char* key, const char* name,
                            std::string text) {
    all.push_back({directory / name, std::move(text)});
    draft.set_text(key,
                   is_movable ? std::string{own_folder} + name
                              : all.back().file.string(),
                   {});
  };
  // As in the original, only EMQX's users are in the built-in database.
  const auto& accounts = draft.accounts();
  if (draft.has_users())
    add_file("auth.users.file", "users",
             mosquitto_->parsed() ? accounts.users_text()
                                  : import_accounts{}.users_text());
  if (!mosquitto_->parsed() && accounts.users() + accounts.acl_rows() != 0)
    add_file("auth.users.import_file", "imported-users", draft.accounts_text());
  if (!draft.bans_text().empty())
    add_file("auth.bans_file", "imported-bans.jsonl", draft.bans_text());
  if (draft.has_rules())
    add_file("auth.acl.file", "acl.toml", draft.rules_text(title));
  draft.settle();
  if (draft.has_api_keys()) // `settle` would look for the file.
    add_file("api_key.bootstrap_file", "api_keys", draft.api_keys_text());
  all.push_back({directory / "troupe.toml",
                 draft.settings_text(title) + draft.definitions_text()});
  for (const auto& x : all)
    if (!replace_ && fs::exists(x.file)) {
      std::fprintf(stderr,
                   "troupe: %s exists already; nothing is written. Use "
                   "--replace to overwrite it\n",
                   server::printable(x.file.string()).c_str());
      return server::exit_failure;
    }
  base::make_directories(directory);
  for (const auto& x : all)
    base::replace_file(x.file, x.text);
  embedded.keep();
  tell(draft);
  for (const auto& x : all)
    std::printf("%s\n", server::printable(x.file.string()).c_str());
  return server::exit_success;
}

void import_commands::tell(const import_draft& made) const {
  const auto notes = made.notes();
  for (const auto& x : notes)
    std::printf("%s: %s\n", x.where.text().c_str(),
                server::printable(x.text).c_str());
  std::printf("%s%s, %s, %s and %s were carried over.\n",
              notes.empty() ? "" : "\n",
              count_of(made.settings(), "setting").c_str(),
              count_of(made.users(), "user").c_str(),
              count_of(made.rules(), "ACL rule").c_str(),
              count_of(made.definitions(), "rule engine definition").c_str());
  if (made.backends() != 0)
    std::printf("Authenticators and ACL sources in troupe.toml: %zu.\n",
                made.backends());
  if (made.denies_the_rest())
    std::printf(
      "The ACL is incomplete: nobody may publish or subscribe unless an "
      "imported rule allows it. The first notes above say what is missing.\n");
  if (made.closed_listeners() != 0)
    std::printf("The import closed %s. Read the notes above before you set "
                "enable = true.\n",
                count_of(made.closed_listeners(), "listener").c_str());
}

} // namespace troupe::cli
