#include "cli/import/emqx_authorization.hpp"

#include "cli/import/emqx_acl_tables.hpp"
#include "cli/import/emqx_backends.hpp"
#include "cli/import/emqx_rules.hpp"
#include "cli/import/emqx_tables.hpp"
#include "cli/import/emqx_values.hpp"

#include <set>
#include <utility>

namespace troupe::cli {

namespace {

class authorization_importer {
public:
  authorization_importer(import_draft& into, const import_files& from,
                         const std::vector<emqx_listener>& listeners,
                         const import_file* acl_file,
                         const emqx_namespaces& namespaces)
    : into_(into),
      from_(from),
      listeners_(listeners),
      namespaces_(namespaces),
      unused_file_(acl_file) {}

  void run(const hocon_value& conf) {
    const auto* const no_match = conf.find("authorization", "no_match");
    const auto* const sources = conf.find("authorization", "sources");
    const import_place whole_file{*conf.file};
    into_.decide_otherwise(text_or(no_match, "") == "allow");
    if (no_match == nullptr)
      into_.leave_out(whole_file,
                      "authorization.no_match is not set, so acl.toml denies "
                      "what no rule matches, as EMQX 6 does. EMQX 5 allows it");
    if (const auto* const action = conf.find("authorization", "deny_action"))
      into_.set_text("auth.acl.deny_action", action->text, place_of(*action),
                     if_refused::omit);
    if (sources == nullptr)
      carry_file("acl.conf", whole_file);
    for (const auto* source : enabled_entries(sources))
      carry_source(*source);
    if (unused_file_ != nullptr)
      into_.leave_out({unused_file_->name},
                      "the file is left out, because no enabled entry of "
                      "authorization.sources reads a file");
  }

private:
  emqx_acl_context context_at(std::size_t first_line) const {
    return {.listeners = &listeners_,
            .first_line = first_line,
            .is_hardened =
              from_.archive() != nullptr && from_.archive()->is_hardened()};
  }

  void carry_source(const hocon_value& source) {
    const auto type = text_or(source.find("type"), "without a type");
    const auto* const archive = from_.archive();
    if (type == "built_in_database"
        && (archive == nullptr || !archive->tables().contains(emqx_acl_table)))
      return into_.deny_the_rest(
        place_of(source),
        "the authorization source " + type
          + " cannot be carried over without its rules: add the archive of "
            "emqx ctl data export to the command");
    if (type != "file")
      return carry_backend(source, type);
    begin_file(source);
    if (has_precondition(source))
      into_.deny_the_rest(
        place_of(source),
        "the precondition of this authorization source cannot "
        "be carried over: add it to the rules in acl.toml");
    if (const auto* const rules = source.find("rules"))
      import_emqx_rules(into_, {*rules->file, rules->text},
                        context_at(rules->line));
    else
      carry_file(text_or(source.find("path"), "acl.conf"), place_of(source));
  }

  /// Puts acl.toml next in the chain.
  void begin_file(const hocon_value& source) {
    if (has_file_ && backend_follows_file_)
      into_.deny_the_rest(
        place_of(source),
        "a second ACL file cannot follow another source: merge the files");
    if (!std::exchange(has_file_, true) && !backend_types_.empty())
      into_.add_backend("[[authorization.sources]]\ntype = \"file\"\n");
  }

  void carry_backend(const hocon_value& source, const std::string& type) {
    const auto at = place_of(source);
    const auto title = "the authorization source " + type;
    if (into_.denies_the_rest())
      return into_.leave_out(at, title
                                   + " is left out, because it follows rules "
                                     "that were not carried over");
    if (!backend_types_.insert(type).second)
      return into_.deny_the_rest(at, title + " is there twice: merge the two");
    if (type == "built_in_database")
      return carry_built_in(source);
    const auto table =
      backend_table(server::chain_kind::authorization, from_, source);
    if (!table)
      return into_.deny_the_rest(
        at, title + " cannot be carried over: " + table.error().message);
    into_.add_backend(*table);
    note_tls_verification(into_, source);
    backend_follows_file_ = has_file_;
  }

  void carry_built_in(const hocon_value& source) {
    if (has_precondition(source))
      return into_.deny_the_rest(place_of(source),
                                 "the precondition of this authorization "
                                 "source cannot be carried over");
    into_.add_built_in_acl();
    const bool is_file_first = has_file_;
    if (import_emqx_acl_tables(into_, *from_.archive(), listeners_, namespaces_,
                               is_file_first)) {
      if (backend_follows_file_)
        into_.close_all(place_of(source),
                        "acl.toml has rules of the built-in database, and is "
                        "asked before a source that precedes them in EMQX");
      else
        begin_file(source);
    }
    backend_follows_file_ = is_file_first;
  }

  /// @param at  the place that refers to the file
  void carry_file(const std::string& path, const import_place& at) {
    auto file = unused_file_ != nullptr ? *std::exchange(unused_file_, nullptr)
                                        : find_file(path, at);
    if (file.is_blank())
      into_.deny_the_rest(at, "the ACL file " + path
                                + " is missing or empty: add it to the "
                                  "command, and import again");
    else
      import_emqx_rules(into_, file, context_at(1));
  }

  /// @returns an empty file if there is none.
  import_file find_file(const std::string& path, const import_place& at) const {
    auto file = from_.find(path, at.file).value_or(import_file{});
    // The dashboard saves its edits in data/authz, and the outdated original
    // stays beside emqx.conf under the same name.
    constexpr std::string_view edited = "authz/acl.conf";
    if (path.ends_with(edited) && !file.name.ends_with(edited)
        && !file.mounted_as.ends_with(edited))
      file.text.clear();
    return file;
  }

  import_draft& into_;
  const import_files& from_;
  const std::vector<emqx_listener>& listeners_;
  const emqx_namespaces& namespaces_;
  const import_file* unused_file_;
  std::set<std::string> backend_types_;
  bool has_file_ = false;
  bool backend_follows_file_ = false;
};

} // namespace

void import_emqx_authorization(import_draft& into, const import_files& from,
                               const hocon_value* conf,
                               const std::vector<emqx_listener>& listeners,
                               const import_file* acl_file,
                               const emqx_namespaces& namespaces) {
  if (conf != nullptr) {
    authorization_importer{into, from, listeners, acl_file, namespaces}.run(
      *conf);
  } else if (acl_file != nullptr) {
    into.decide_otherwise(false);
    import_emqx_rules(into, *acl_file, {});
  }
}

} // namespace troupe::cli
