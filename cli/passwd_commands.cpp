#include "cli/passwd_commands.hpp"

#include "admin/ctl/ctl_files.hpp"
#include "admin/ctl/password_input.hpp"
#include "auth/glob.hpp"
#include "auth/tenant_name.hpp"
#include "auth/user_file.hpp"
#include "base/text_file.hpp"
#include "server/access/password_hasher.hpp"
#include "server/process/exit_codes.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <cstdio>
#include <exception>

namespace troupe::cli {

namespace {

using table_pointer = std::shared_ptr<const auth::user_table>;

/// What ends a command: printed, with an exit code.
class command_error : public std::runtime_error {
public:
  command_error(int code, const std::string& text)
    : std::runtime_error(text),
      code_(code) {}
  int code() const noexcept { return code_; }

private:
  int code_;
};

std::string text_of(const std::filesystem::filesystem_error& why) {
  const auto what = std::string_view{why.what()};
  // "filesystem error: cannot be read: No such file [path]"
  const auto from = what.find(": ");
  const auto to = what.rfind(" [");
  return why.path1().string() + " "
         + std::string{what.substr(from + 2, to - from - 2)};
}

[[noreturn]] void fail(const std::string& file,
                       const auth::user_problems& problems,
                       std::string_view consequence) {
  for (const auto& x : problems.listed)
    std::fprintf(stderr, "%s\n", server::printable(x.in(file)).c_str());
  if (problems.count > problems.listed.size())
    std::fprintf(stderr, "%s: and %zu more\n", file.c_str(),
                 problems.count - problems.listed.size());
  throw command_error(server::exit_configuration,
                      std::to_string(problems.count) + " problem"
                        + (problems.count == 1 ? "" : "s") + " in " + file
                        + std::string{consequence});
}

constexpr std::string_view unchanged = "; nothing is changed";

table_pointer parse(const std::string& file, std::string text,
                    std::string_view consequence) {
  auto read = auth::user_table::parse(std::move(text));
  if (!read)
    fail(file, read.error(), consequence);
  return std::move(read).value();
}

table_pointer load(const std::string& file, std::string_view consequence) try {
  return parse(file, base::read_text_file(file, auth::user_limits{}.file_bytes),
               consequence);
} catch (const std::filesystem::filesystem_error& why) {
  throw command_error(server::exit_unavailable, text_of(why));
}

/// A file that is not there yet has no users.
table_pointer load_if_there(const std::string& file) {
  return std::filesystem::exists(file) ? load(file, unchanged)
                                       : parse(file, "", unchanged);
}

void write(const std::string& file, const auth::user_edit& edit) try {
  auto text = edit.text();
  // What a broker would refuse, too many users for one, is not written.
  const auto users = parse(file, text, unchanged)->size();
  base::replace_file(file, auth::with_no_users_line(std::move(text), users));
} catch (const std::filesystem::filesystem_error& why) {
  throw command_error(server::exit_storage, text_of(why));
}

} // namespace

void passwd_commands::add_file(CLI::App& to) {
  to.add_option("FILE", file_, "The password file")->required();
}

void passwd_commands::add_hashing(CLI::App& to) {
  to.add_option("--algorithm", algorithm_, "How passwords are hashed")
    ->check(CLI::IsMember({"argon2id", "pbkdf2-sha512", "pbkdf2-sha256",
                           "pbkdf2-sm3", "bcrypt", "sha512-crypt"}))
    ->capture_default_str();
  to.add_option("--memory-kib", cost_.memory_kib, "argon2id: memory in KiB")
    ->capture_default_str();
  to.add_option("--passes", cost_.passes, "argon2id: passes over the memory")
    ->capture_default_str();
  to.add_option("--iterations", cost_.iterations, "pbkdf2: iterations")
    ->capture_default_str();
  to.add_option("--bcrypt-cost", cost_.bcrypt_log, "bcrypt: log2 of rounds")
    ->capture_default_str();
  to.add_option("--crypt-rounds", cost_.crypt_rounds, "sha512-crypt: rounds")
    ->capture_default_str();
  to.add_flag(
    "--no-scram", no_scram_,
    "Omit the keys for SCRAM-SHA-256. If the file is stolen, passwords are "
    "cheaper to guess against these keys than against argon2id");
  to.add_option(
      "--scram-iterations", scram_iterations_,
      "SCRAM: iterations, which each client computes when it connects")
    ->capture_default_str();
  to.add_flag("--replace", replace_, "Also change users who already exist");
}

void passwd_commands::add_to(CLI::App& app) {
  passwd_ = app.add_subcommand("passwd", "Manage a password file");
  passwd_->require_subcommand(1);

  add_ = passwd_->add_subcommand(
    "add", "Add a user; asks for the password on the terminal");
  add_file(*add_);
  add_->add_option("USER", user_, "The user's name")->required();
  auto* from =
    add_
      ->add_option("--password-file", password_file_,
                   "Take the password from a file, - is standard input")
      ->type_name("FILE");
  auto* generate =
    add_->add_flag("--generate", generate_, "Print a random password");
  auto* none = add_->add_flag("--no-password", no_password_,
                              "For a user who is recognised by a certificate");
  from->excludes(generate)->excludes(none);
  generate->excludes(none);
  auto* super = add_->add_flag("--superuser", superuser_,
                               "Exempt the user from all ACL rules");
  add_
    ->add_flag("--no-superuser", no_superuser_,
               "With --replace: remove the user's superuser status")
    ->excludes(super);
  add_
    ->add_option("--namespace", tenant_,
                 "The user's tenant, or @head-office; with --replace, empty "
                 "text removes it")
    ->type_name("TENANT");
  add_hashing(*add_);

  assign_ = passwd_->add_subcommand(
    "assign", "Give a tenant or @head-office to users without a namespace");
  add_file(*assign_);
  assign_
    ->add_option("NAME", tenant_, "The name of the tenant, or @head-office")
    ->required();
  assign_
    ->add_option("--user", patterns_,
                 "A user name, or a pattern with * and ?; may be repeated")
    ->type_name("PATTERN")
    ->required();

  delete_ = passwd_->add_subcommand("delete", "Delete a user");
  add_file(*delete_);
  delete_->add_option("USER", user_, "The user's name")->required();

  import_ = passwd_->add_subcommand(
    "import", "Add the users of a password file of Mosquitto, or of a JSON or "
              "CSV file of EMQX or a spreadsheet (user_id, password_hash or "
              "password, salt, is_superuser)");
  add_file(*import_);
  import_->add_option("FROM", from_, "The file to import")->required();
  import_->add_flag(
    "--plain", plain_,
    "The lines of the file are user:password instead of user:hash");
  import_
    ->add_option("--hashed-with", hashed_with_,
                 "How the hashes of EMQX were made: sha256-suffix, "
                 "sha256-prefix, sha512-..., pbkdf2-sha256:ITERATIONS, ...")
    ->type_name("HOW");
  import_
    ->add_option("--encoding", encoding_,
                 std::string{admin::encoding_option.help})
    ->type_name("NAME");
  add_hashing(*import_);

  check_ = passwd_->add_subcommand("check", "Report every problem of a file");
  add_file(*check_);
  auto* list = passwd_->add_subcommand("list", "Print the users of a file");
  add_file(*list);
  list->add_flag("--json", json_, "Print JSON, for programs");
}

int passwd_commands::run() const try {
  if (add_->parsed())
    return add();
  if (assign_->parsed())
    return assign();
  if (delete_->parsed())
    return remove();
  if (import_->parsed())
    return import();
  if (check_->parsed())
    return check();
  return list();
} catch (const command_error& why) {
  std::fprintf(stderr, "troupe: %s\n", server::printable(why.what()).c_str());
  return why.code();
} catch (const base::wrong_encoding& why) {
  std::fprintf(stderr, "troupe: %s\n", server::printable(why.what()).c_str());
  return server::exit_configuration;
} catch (const admin::no_password& why) {
  std::fprintf(stderr, "troupe: %s\n", server::printable(why.what()).c_str());
  return server::exit_unavailable;
} catch (const std::filesystem::filesystem_error& why) {
  std::fprintf(stderr, "troupe: %s\n", server::printable(text_of(why)).c_str());
  return server::exit_unavailable;
} catch (const std::exception& why) {
  std::fprintf(stderr, "troupe: %s\n", why.what());
  return server::exit_failure;
}

auth::hash_algorithm passwd_commands::algorithm() const {
  using auth::hash_algorithm;
  for (const auto x :
       {hash_algorithm::pbkdf2_sha512, hash_algorithm::pbkdf2_sha256,
        hash_algorithm::pbkdf2_sm3, hash_algorithm::bcrypt,
        hash_algorithm::sha512_crypt})
    if (algorithm_ == to_string(x))
      return x;
  return hash_algorithm::argon2id;
}

std::uint32_t passwd_commands::scram_iterations() const {
  if (auto problem = problem_of(cost_); !problem.empty())
    throw command_error(server::exit_usage, problem);
  if (scram_iterations_ < auth::scram_keys::iterations_min
      || scram_iterations_ > auth::scram_keys::iterations_max)
    throw command_error(server::exit_usage,
                        "--scram-iterations must be from "
                          + std::to_string(auth::scram_keys::iterations_min)
                          + " to "
                          + std::to_string(auth::scram_keys::iterations_max));
  return no_scram_ ? 0 : scram_iterations_;
}

int passwd_commands::add() const {
  if (auto problem = auth::problem_of_name(user_); !problem.empty())
    throw command_error(server::exit_usage, problem);
  if (!tenant_.empty() && !auth::is_namespace(tenant_))
    throw command_error(server::exit_usage,
                        "--namespace: " + std::string{auth::tenant_name_help});
  server::password_hasher with{algorithm(), cost_, scram_iterations()};
  const auto refuse_existing = [this](const table_pointer& table) {
    if (!replace_ && table->find(user_))
      throw command_error(server::exit_failure,
                          user_ + " is in " + file_
                            + " already: use --replace to change the user");
  };
  refuse_existing(load_if_there(file_)); // before somebody types in vain
  auth::user made;
  made.name = user_;
  made.hash = "*";
  std::string password;
  if (!no_password_) {
    password = generate_                 ? admin::random_password()
               : !password_file_.empty() ? admin::read_password(password_file_)
                                         : admin::ask_password(user_);
    if (const auto problem = with.run(made, password); !problem.empty())
      throw command_error(server::exit_usage, problem);
    with.tell();
  }
  const base::edit_lock lock{file_};
  const auto table = load_if_there(file_);
  refuse_existing(table);
  const auto before = table->find(user_);
  made.superuser =
    superuser_ || (before && before->superuser && !no_superuser_);
  made.tenant = before && add_->count("--namespace") == 0
                  ? std::string{before->tenant}
                  : tenant_;
  auth::user_edit edit{table};
  edit.put(made);
  write(file_, edit);
  if (generate_)
    std::printf("%s\n", password.c_str());
  base::wipe(password);
  return server::exit_success;
}

int passwd_commands::assign() const {
  if (!auth::is_namespace(tenant_))
    throw command_error(server::exit_usage,
                        std::string{auth::tenant_name_help});
  const base::edit_lock lock{file_};
  const auto table = load(file_, unchanged);
  auth::user_edit edit{table};
  std::size_t count = 0;
  table->each([&](const std::string& name, const auto& x) {
    if (!x.tenant.empty() || !auth::any_glob_matches(patterns_, name))
      return;
    edit.put(
      {name, std::string{x.hash}, x.superuser, std::string{x.scram}, tenant_});
    ++count;
  });
  if (count == 0)
    throw command_error(server::exit_failure,
                        "no user in " + file_
                          + " matches and lacks a namespace");
  write(file_, edit);
  std::printf("%zu user%s assigned\n", count, count == 1 ? "" : "s");
  return server::exit_success;
}

int passwd_commands::remove() const {
  const base::edit_lock lock{file_};
  auth::user_edit edit{load(file_, unchanged)};
  if (!edit.remove(user_))
    throw command_error(server::exit_failure,
                        "there is no user " + user_ + " in " + file_);
  write(file_, edit);
  return server::exit_success;
}

int passwd_commands::import() const {
  auth::import_options options;
  options.plain = plain_;
  if (!hashed_with_.empty()) {
    auto how = auth::hashed_with::parse(hashed_with_);
    if (!how)
      throw command_error(server::exit_usage, how.error());
    options.hashes = how.value();
  }
  server::password_hasher with{algorithm(), cost_, scram_iterations()};
  auto found = auth::import_users(
    base::read_text_file(from_, options.limits.file_bytes,
                         {encoding_, base::named_with::option}),
    options);
  if (found.users.empty() && found.problems.count == 0)
    throw command_error(server::exit_configuration,
                        from_
                          + " contains no users, so its export may have "
                            "failed; nothing is changed");
  const auto refuse = [&](const table_pointer& table) {
    if (!replace_)
      for (const auto& x : found.users)
        if (table->find(x.who.name))
          found.problems.add(x.line,
                             "the user is in " + file_
                               + " already: use --replace to change the user");
    if (found.problems.count != 0)
      fail(from_, found.problems, unchanged);
  };
  refuse(load_if_there(file_)); // before much is computed in vain
  with.run_all(found.users, found.problems);
  const base::edit_lock lock{file_};
  const auto table = load_if_there(file_);
  refuse(table);
  auth::user_edit edit{table};
  for (auto& x : found.users) {
    // A replaced user must not move to the head office.
    if (const auto before = table->find(x.who.name);
        before && x.who.tenant.empty())
      x.who.tenant = before->tenant;
    edit.put(x.who);
  }
  write(file_, edit);
  with.tell();
  std::printf("%zu user%s imported\n", found.users.size(),
              found.users.size() == 1 ? "" : "s");
  return server::exit_success;
}

int passwd_commands::check() const {
  const auto table = load(file_, ": fix the lines that are listed above");
  const auto rights = std::filesystem::status(file_).permissions();
  if ((rights & std::filesystem::perms::others_read)
      != std::filesystem::perms::none)
    std::printf("%s: all users of this machine can read the file; restrict it "
                "with chmod o-r\n",
                file_.c_str());
  if (table->size() == 0 && !auth::says_no_users(table->text()))
    throw command_error(server::exit_configuration,
                        file_ + std::string{auth::no_user_at_all});
  std::printf("%zu user%s, the file is valid\n", table->size(),
              table->size() == 1 ? "" : "s");
  return server::exit_success;
}

int passwd_commands::list() const {
  const auto users = load(file_, ": fix the lines that are listed above");
  server::table rows({"user", "hash", "cost", "superuser", "scram"});
  boost::json::array all;
  users->each([&](const std::string& name, const auto& x) {
    std::string algorithm = "none";
    std::string cost;
    if (const auto hash = auth::password_hash::parse_stored(x.hash)) {
      algorithm = to_string(hash.value().algorithm());
      cost = hash.value().cost_text();
    }
    if (json_)
      all.push_back(boost::json::object{{"user", name},
                                        {"hash", algorithm},
                                        {"cost", cost},
                                        {"superuser", x.superuser},
                                        {"scram", !x.scram.empty()}});
    else
      rows.add({name, algorithm, cost, x.superuser ? "yes" : "no",
                x.scram.empty() ? "no" : "yes"});
  });
  std::printf("%s", json_ ? (boost::json::serialize(all) + "\n").c_str()
                          : rows.text().c_str());
  return server::exit_success;
}

} // namespace troupe::cli
