#include "server/access/backend_set.hpp"

#include "auth/hooks/hook_runtime.hpp"
#include "auth/lockout_name.hpp"
#include "net/drivers/named_files.hpp"

#include <boost/json/serialize.hpp>

#include <algorithm>

namespace troupe::server {

namespace {

namespace json = boost::json;
using link_state = auth::backends::link_status::state;

std::string fingerprint_of(const chain_link& link) {
  return json::serialize(link.definition)
         + net::drivers::hash_of_named_files(link.definition);
}

bool looks_up_by_names_only(json::object definition) {
  definition.erase("method"); // LDAP binds to the entry that it has found.
  const auto text = json::serialize(definition);
  for (auto at = text.find("${"); at != std::string::npos;
       at = text.find("${", at + 1))
    if (const auto rest = std::string_view{text}.substr(at);
        !rest.starts_with("${username}") && !rest.starts_with("${clientid}"))
      return false;
  return true;
}

} // namespace

std::string_view backend_report::status_name() const {
  if (!enabled)
    return "disabled";
  return status.now == link_state::connected    ? "connected"
         : status.now == link_state::connecting ? "connecting"
                                                : "disconnected";
}

bool backend_report::is_failing() const {
  return status.now == link_state::disconnected || !status.error.empty();
}

void backend_set::follow(chain_kind kind, chain_links links,
                         const auth::backends::link_options& options) {
  std::map<std::string, running> now;
  for (const auto& link : links) {
    if (is_built_in(kind, link.id)
        || !auth::backends::is_enabled(link.definition))
      continue;
    auto fingerprint =
      fingerprint_of(link) + std::to_string(options.queue_timeout.count());
    const auto before = running_[kind].find(link.id);
    if (before != running_[kind].end()
        && before->second.fingerprint == fingerprint)
      now.insert(*before);
    else if (kind == chain_kind::exhook)
      now[link.id] = {std::move(fingerprint),
                      hook_runtime_->start(link.definition, options)};
    else
      now[link.id] = {std::move(fingerprint),
                      runtime_.start(kind, link.definition, options)};
  }
  const auto former_hooks = hook_links();
  running_[kind] = std::move(now);
  links_[kind] = std::move(links);
  for (const auto& former : former_hooks)
    if (const auto* successor = static_cast<const auth::hooks::hook_link*>(
          find(chain_kind::exhook, former->settings().name));
        successor != former.get())
      former->hand_over(successor);
}

std::vector<std::shared_ptr<auth::hooks::hook_link>>
backend_set::hook_links() const {
  std::vector<std::shared_ptr<auth::hooks::hook_link>> all;
  for (const auto& link : links_.exhook)
    if (const auto found = running_.exhook.find(link.id);
        found != running_.exhook.end())
      all.push_back(
        std::static_pointer_cast<auth::hooks::hook_link>(found->second.link));
  return all;
}

bool backend_set::has_late_login_hook() const {
  const auto all = hook_links();
  return std::any_of(all.begin(), all.end(), [](const auto& link) {
    return link->hooks().wants(auth::hooks::hook_point::client_authenticate)
           && link->settings().position != auth::hooks::hook_position::first;
  });
}

void backend_set::stop_hooks() { hook_runtime_->stop(); }

auth::backends::backend_link* backend_set::find(chain_kind kind,
                                                const std::string& id) const {
  const auto found = running_[kind].find(id);
  return found == running_[kind].end() ? nullptr : found->second.link.get();
}

bool backend_set::has_definitions(chain_kind kind) const {
  return std::any_of(
    links_[kind].begin(), links_[kind].end(),
    [kind](const auto& link) { return !is_built_in(kind, link.id); });
}

bool backend_set::mentions(std::string_view placeholder) const {
  for (const auto kind : chain_kinds)
    for (const auto& entry : running_[kind])
      if (entry.second.fingerprint.find(placeholder) != std::string::npos)
        return true;
  return false;
}

std::vector<std::string> backend_set::unambiguous_authenticators() const {
  constexpr auto kind = chain_kind::authentication;
  std::vector<std::string> ids;
  for (const auto& link : links_[kind])
    if (!is_built_in(kind, link.id) && auth::is_password_backend(link.id)
        && link.id != "password_based:http"
        && looks_up_by_names_only(link.definition))
      ids.push_back(link.id);
  return ids;
}

std::vector<backend_report> backend_set::reports() const {
  std::vector<backend_report> all;
  for (const auto kind : chain_kinds)
    for (const auto& link : links_[kind]) {
      if (is_built_in(kind, link.id))
        continue;
      backend_report report{kind, link.id, link.from_file};
      if (const auto* backend = find(kind, link.id)) {
        report.enabled = true;
        report.status = backend->status();
        report.stats = backend->stats();
      }
      all.push_back(std::move(report));
    }
  return all;
}

void backend_set::reset_caches(chain_kind kind) {
  for (const auto& entry : running_[kind])
    entry.second.link->reset_cache();
}

} // namespace troupe::server
