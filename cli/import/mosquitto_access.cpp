#include "cli/import/mosquitto_access.hpp"

#include "cli/import/mosquitto_dynsec.hpp"
#include "cli/import/mosquitto_rules.hpp"

#include <map>
#include <optional>

namespace troupe::cli {

namespace {

class mosquitto_access_importer {
public:
  mosquitto_access_importer(import_draft& into, const import_files& from,
                            const mosquitto_conf& conf,
                            const std::vector<named_listener>& listeners,
                            const mosquitto_files& named)
    : into_(into),
      from_(from),
      conf_(conf),
      listeners_(listeners),
      named_(named) {}

  void run() {
    for (const auto& listener : listeners_)
      review_dynamic_security(*listener.from, listener.section());
    if (listeners_.empty())
      review_dynamic_security({}, "listeners.tcp.default");
    carry_users();
    if (!listeners_.empty()) {
      carry_logins();
    } else if (named_.main != nullptr) {
      // Without a listener Mosquitto accepts anonymous clients of its machine.
      const bool open = conf_.options.find("allow_anonymous") == nullptr
                          ? !into_.has_users()
                          : conf_.options.is_true("allow_anonymous");
      into_.set("allow_anonymous", open ? "true" : "false", whole_file());
      if (!open)
        into_.ask_for_users();
    }
    carry_rules();
  }

private:
  import_place whole_file() const {
    return {
      (named_.main != nullptr ? *named_.main : from_.named().front()).name};
  }

  /// The listener's own option, or else the broker's.
  const mosquitto_option* find(const mosquitto_listener& listener,
                               std::string_view option) const {
    const auto* const own = listener.options.find(option);
    return own != nullptr ? own : conf_.options.find(option);
  }

  /// The `password_file` or `acl_file`. That of dynamic security is both.
  const mosquitto_option* security(const mosquitto_listener& listener,
                                   std::string_view option) const {
    const auto* const dynamic = find(listener, dynamic_security_option);
    return dynamic != nullptr ? dynamic : find(listener, option);
  }

  void review_dynamic_security(const mosquitto_listener& listener,
                               const std::string& section) {
    const auto* const dynamic = find(listener, dynamic_security_option);
    for (const std::string other : {"acl_file", "mount_point", "password_file"})
      if (dynamic != nullptr && find(listener, other) != nullptr)
        into_.close(section, dynamic->at,
                    "dynamic security cannot be carried over together with "
                      + other + "; import each alone, and merge the results");
  }

  bool takes_anonymous(const mosquitto_listener& listener) const {
    if (listener.options.find("listener_allow_anonymous") != nullptr)
      return listener.options.is_true("listener_allow_anonymous");
    return (conf_.per_listener ? listener.options : conf_.options)
      .is_true("allow_anonymous");
  }

  void carry_users() {
    passwords_ = security({}, "password_file");
    for (const auto& listener : listeners_)
      if (passwords_ == nullptr && !listener.names_by_certificate())
        passwords_ = security(*listener.from, "password_file");
    if (passwords_ == nullptr && named_.passwords == nullptr)
      return;
    into_.ask_for_users();
    users_ = passwords_ == nullptr
               ? *named_.passwords
               : from_.find(passwords_->value, passwords_->at.file);
    if (users_ && is_dynamic_security(users_->text))
      import_dynamic_users(into_, *users_);
    else if (users_)
      into_.add_users(users_->text, users_->name, {});
    else
      into_.leave_out(passwords_->at,
                      "the password_file " + passwords_->value
                        + " is missing, so nobody can log in; add it to the "
                          "command, and import again");
  }

  bool has_imported_users(const mosquitto_option& password_file) const {
    if (password_file.value == passwords_->value)
      return true;
    const auto file = from_.find(password_file.value, password_file.at.file);
    return file && users_ && file->text == users_->text;
  }

  void carry_logins() {
    bool any_anonymous = false;
    bool any_login = false;
    for (const auto& listener : listeners_)
      if (!listener.names_by_certificate())
        (takes_anonymous(*listener.from) ? any_anonymous : any_login) = true;
    into_.set("allow_anonymous", any_anonymous && !any_login ? "true" : "false",
              whole_file());
    if (any_login)
      into_.ask_for_users();
    for (const auto& listener : listeners_)
      if (!listener.names_by_certificate())
        carry_login(listener, any_login);
  }

  /// @param any_login  some listener refuses anonymous clients
  void carry_login(const named_listener& listener, bool any_login) {
    const auto& at = listener.from->at;
    const bool anonymous = takes_anonymous(*listener.from);
    const auto* const own = security(*listener.from, "password_file");
    if (own == nullptr && anonymous) {
      if (into_.has_users())
        into_.set(listener.key("enable_authn"), "false", at);
    } else if (own == nullptr ? passwords_ != nullptr
                              : !has_imported_users(*own)) {
      into_.close(listener.section(), own == nullptr ? at : own->at,
                  "it does not use " + passwords_->value
                    + ", and all listeners share one list of users here; add "
                      "its users with troupe passwd import, and restrict each "
                      "user with listener in acl.toml");
    } else if (anonymous && any_login) {
      into_.leave_out(at, "clients of this listener have to log in, because "
                          "allow_anonymous applies to all listeners here and "
                          "another one refuses anonymous clients");
    }
  }

  void carry_rules() {
    /// By file, then by mount point.
    std::map<std::string, std::map<std::string, mosquitto_view>> views;
    std::map<std::string, import_place> named_at;
    std::vector<const named_listener*> without;
    for (const auto& x : listeners_) {
      const auto* const acl = security(*x.from, "acl_file");
      if (acl == nullptr && (named_.acl == nullptr || conf_.per_listener)) {
        without.push_back(&x);
        continue;
      }
      const auto file = acl == nullptr ? named_.acl->name : acl->value;
      named_at.emplace(file, acl == nullptr ? whole_file() : acl->at);
      const auto mount = x.from->options.value("mount_point");
      auto& view = views[file][mount];
      view.mount_point = mount;
      view.listeners.push_back(x.id());
      view.anonymous = view.anonymous || takes_anonymous(*x.from);
    }
    if (listeners_.empty())
      if (const auto* const acl = security({}, "acl_file");
          acl != nullptr || named_.acl != nullptr) {
        const auto file = acl == nullptr ? named_.acl->name : acl->value;
        named_at.emplace(file, acl == nullptr ? whole_file() : acl->at);
        views[file][""].anonymous = !into_.has_users();
      }
    for (const auto& [name, by_mount] : views) {
      std::vector<mosquitto_view> all;
      for (const auto& [mount, view] : by_mount)
        all.push_back(view);
      if (views.size() == 1 && all.size() == 1 && without.empty())
        all[0].listeners.clear(); // the rules apply to every listener
      const auto& at = named_at.at(name);
      if (const auto file = from_.find(name, at.file)) {
        if (!is_dynamic_security(file->text))
          import_mosquitto_rules(into_, *file, all);
        else if (all[0].mount_point.empty())
          import_dynamic_rules(into_, *file, all[0].listeners);
        else
          into_.decide_otherwise(false);
      } else {
        into_.decide_otherwise(false);
        into_.leave_out(
          at, "the acl_file " + name
                + " is missing, so nobody may publish or subscribe where it "
                  "applies; add it to the command, and import again");
      }
    }
    if (!views.empty())
      for (const auto* x : without)
        into_.set(x->key("enable_authz"), "false", x->from->at);
  }

  import_draft& into_;
  const import_files& from_;
  const mosquitto_conf& conf_;
  const std::vector<named_listener>& listeners_;
  const mosquitto_files& named_;
  const mosquitto_option* passwords_ = nullptr; ///< the imported password_file
  std::optional<import_file> users_;            ///< its content
};

} // namespace

void import_mosquitto_access(import_draft& into, const import_files& from,
                             const mosquitto_conf& conf,
                             const std::vector<named_listener>& listeners,
                             const mosquitto_files& named) {
  mosquitto_access_importer{into, from, conf, listeners, named}.run();
}

} // namespace troupe::cli
