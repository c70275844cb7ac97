#include "cli/import/import_commands.hpp"

#include "base/text_file.hpp"
#include "base/whole_file.hpp"
#include "cli/import/emqx_import.hpp"
#include "cli/import/mosquitto_import.hpp"
#include "config/load.hpp"
#include "config/text.hpp"
#include "protocol/hash.hpp"
#include "server/process/exit_codes.hpp"
#include "server/text/text.hpp"

#include <boost/algorithm/string/replace.hpp>

#include <cstdio>
#include <filesystem>
#include <format>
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

/// Makes the settings name their certificates and keys below `${config_dir}`.
/// @param is_for_node  The folder is going to another machine. Otherwise, a
///   file stays where the other broker has it, since it may be renewed there.
/// @returns the copies to write.
std::vector<output> bring_files(const import_files& from,
                                const fs::path& directory, bool is_for_node,
                                std::string& settings, std::string& rules) {
  std::vector<output> copies;
  for (const auto& [place, named] : from.places()) {
    const auto before = " = " + config::quoted(place);
    if (!settings.contains(before) && !rules.contains(before))
      continue;
    auto inside = fs::path{place}.lexically_relative(directory);
    if (inside.empty() || *inside.begin() == "..") {
      if (place == named && !is_for_node)
        continue;
      // Each node's import chooses the same name, which a shared rule needs.
      inside = std::format("certificates/{:08x}-{}",
                           protocol::hash64(named) & 0xFFFF'FFFFU,
                           fs::path{place}.filename().string());
      try {
        copies.push_back(
          {directory / inside, base::read_whole_file(place, 64U << 20U)});
      } catch (const fs::filesystem_error&) {
        continue; // The notes name what cannot work without the file.
      }
    }
    const auto after =
      " = " + config::quoted(std::string{own_folder} + inside.string());
    boost::algorithm::replace_all(settings, before, after);
    boost::algorithm::replace_all(rules, before, after);
  }
  return copies;
}

std::string count_of(std::size_t n, const char* what) {
  return std::to_string(n) + ' ' + what + (n == 1 ? "" : "s");
}

} // namespace

CLI::App* import_commands::add_broker(const char* name, const char* files) {
  auto* const to = import_->add_subcommand(name, files);
  to->add_option("FILE", files_, "The files, in any order")->required();
  to->add_option("-o,--output", directory_,
                 "Directory for troupe.toml and the files that it names")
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
  const bool is_for_node =
    replace_ && keep_places(draft, directory / "troupe.toml");
  const auto name_file = [&](const char* key, const char* name) {
    draft.set_text(key, std::string{own_folder} + name, {});
  };
  const auto add_file = [&](const char* key, const char* name,
                            std::string text) {
    all.push_back({directory / name, std::move(text)});
    name_file(key, name);
  };
  // As in the original, only EMQX's users are in the built-in database.
  const auto& accounts = draft.accounts();
  if (draft.has_users())
    add_file("auth.users.file", "users",
             mosquitto_->parsed() ? accounts.users_text()
                                  : import_accounts{}.users_text());
  if (!mosquitto_->parsed() && accounts.users() + accounts.acl_rows() != 0)
    name_file("auth.users.import_file", "imported-users");
  if (!draft.bans_text().empty())
    add_file("auth.bans_file", "imported-bans.jsonl", draft.bans_text());
  if (draft.has_rules())
    add_file("auth.acl.file", "acl.toml", draft.rules_text(title));
  draft.settle();
  // `settle` must not take a file of only keys and tenants for one of users.
  if (!mosquitto_->parsed() && !accounts.empty())
    add_file("auth.users.import_file", "imported-users", draft.accounts_text());
  if (draft.definitions() != 0)
    name_file("imported_rules_file", "imported-rules.toml");
  auto settings = draft.settings_text(title);
  auto rules = title + draft.definitions_text();
  all.append_range(bring_files(from, directory, is_for_node, settings, rules));
  if (draft.definitions() != 0)
    all.push_back({directory / "imported-rules.toml", rules});
  all.push_back({directory / "troupe.toml", settings});
  for (const auto& x : all)
    if (!replace_ && fs::exists(x.file)) {
      std::fprintf(stderr,
                   "troupe: %s exists already; nothing is written. Use "
                   "--replace to overwrite it\n",
                   server::printable(x.file.string()).c_str());
      return server::exit_failure;
    }
  for (const auto& x : all) {
    base::make_directories(x.file.parent_path());
    base::replace_file(x.file, x.text);
  }
  embedded.keep(settings + rules);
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
