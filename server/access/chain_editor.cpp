#include "server/access/chain_editor.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shared_state.hpp"
#include "auth/hooks/hook_definition.hpp"
#include "base/features/grants.hpp"
#include "base/features/oauth2.hpp"
#include "net/drivers/settings.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json/serialize.hpp>

#include <algorithm>

namespace troupe::server {

namespace {

namespace json = boost::json;
using base::error_kind;

bool has_masked_secret(const json::object& definition) {
  return json::serialize(definition).find("******") != std::string::npos;
}

/// The servers that receive the secrets of a definition, and how they are
/// verified.
std::string recipients_of(const json::object& definition) {
  auto recipients = text_in(definition, "server") + ' '
                    + text_in(definition, "servers") + ' '
                    + text_in(definition, "sentinel");
  for (const auto* key :
       {"url", "endpoint", "super_req.url", "token_endpoint"}) {
    const auto url = net::drivers::text_of(definition, key);
    const auto scheme_end = url.find("://");
    const auto host = scheme_end == url.npos ? 0 : scheme_end + 3;
    recipients += ' ' + url.substr(0, url.find_first_of("/?", host));
  }
  // The stored definition has its defaults, and the given one may lack them.
  if (const auto* tls = definition.if_contains("ssl");
      tls != nullptr && tls->is_object()) {
    const auto& options = tls->get_object();
    if (net::drivers::asks_for_tls(definition))
      recipients += " tls";
    if (text_in(options, "verify") == "verify_none")
      recipients += " unverified";
    recipients += text_in(options, "cacertfile");
  }
  if (const auto* oauth2 = definition.if_contains("oauth2");
      oauth2 != nullptr && oauth2->is_object()
      && oauth2->get_object().contains("token_endpoint"))
    recipients += " oauth2" + recipients_of(oauth2->get_object());
  return recipients;
}

} // namespace

actors::text_table chain_table(actors::record_board& records) {
  return {records, "access/chain/"};
}

stored_chain stored_chain_of(actors::record_board& records, chain_kind kind,
                             std::uint64_t* revision) {
  const auto text = chain_table(records).find(chain_name(kind), revision);
  return text ? stored_chain::parse(kind, *text) : stored_chain{};
}

chain_editor::chain_editor(actors::shared_state& shared, chain_kind kind,
                           chain_links of_file)
  : shared_(shared),
    kind_(kind),
    of_file_(std::move(of_file)) {}

chain_links chain_editor::links() const {
  return assemble_chain(kind_, of_file_,
                        stored_chain_of(shared_.records, kind_));
}

base::error chain_editor::no_such_link(std::string_view id) const {
  if (shared_.cut_off.load())
    return {error_kind::unavailable,
            "the cluster has no quorum, so this node cannot tell whether the "
            "back end exists; try again later or ask another node"};
  const auto name = printable(shortened(id, 100));
  if (kind_ == chain_kind::exhook)
    return {error_kind::not_found,
            "there is no hook server " + name + "; GET /exhooks lists all"};
  return {error_kind::not_found,
          kind_ == chain_kind::authentication
            ? "there is no authenticator " + name
                + "; GET /authentication lists all"
            : "there is no ACL source " + name
                + "; GET /authorization/sources lists all"};
}

base::result<void> chain_editor::check_editable(const std::string& id) const {
  if (is_built_in(kind_, id))
    return base::error{error_kind::conflict,
                       id + " is built in, so it can only be moved"};
  if (find_link(of_file_, id) != nullptr)
    return base::error{error_kind::conflict,
                       id
                         + " is defined in the configuration file: change it "
                           "there, and reload"};
  if (find_link(links(), id) == nullptr)
    return no_such_link(id);
  return {};
}

base::result<chain_link> chain_editor::prepare(json::object given) const {
  for (const auto* only_in_answers : {"id", "from_file"})
    given.erase(only_in_answers);
  auto id = auth::backends::id_of(kind_, given);
  if (is_built_in(kind_, id))
    return base::error{error_kind::exists,
                       id + " is built in, and needs no definition"};
  const auto all = links();
  if (const auto* before = find_link(all, id);
      before != nullptr
      && recipients_of(before->definition) == recipients_of(given))
    given = auth::backends::with_secrets_of(kind_, std::move(given),
                                            before->definition);
  // A caller that knows only EMQX's settings can still change the back end.
  if (const auto* before = find_link(all, id))
    for (const auto name : auth::backends::unsaid_claims(given))
      if (text_in(before->definition, name) == auth::backends::any_claim)
        given[name] = auth::backends::any_claim;
  if (has_masked_secret(given))
    return base::error{
      error_kind::invalid,
      "replace each ****** with its value; stored secrets are "
      "kept only while the address and the TLS settings stay the same"};
  auto definition = validate_link(kind_, given);
  if (!definition)
    return definition.error();
  for (const auto name : auth::backends::claim_settings)
    if (definition->contains(name)
        && text_in(*definition, name) != auth::backends::any_claim)
      if (const auto supported =
            actors::require_feature(shared_, base::features::token_claims);
          !supported)
        return supported.error();
  if (definition->contains("oauth2"))
    if (const auto supported =
          actors::require_feature(shared_, base::features::oauth2_clients);
        !supported)
      return supported.error();
  return chain_link{std::move(id), std::move(*definition)};
}

base::result<void> chain_editor::create(const chain_link& link) {
  return change([&](stored_chain& chain) -> base::result<void> {
    if (find_link(chain.links, link.id) != nullptr
        || find_link(of_file_, link.id) != nullptr)
      return base::error{error_kind::exists,
                         link.id
                           + (kind_ == chain_kind::exhook
                                ? " exists already; choose another name"
                                : " exists already, and a chain has each type "
                                  "only once")};
    constexpr std::size_t links_max = 32; // Each hook server has a thread.
    if (chain.links.size() >= links_max)
      return base::error{error_kind::invalid,
                         "a chain may have at most 32 links; delete one first"};
    std::erase(chain.order, link.id);
    chain.links.push_back(link);
    return {};
  });
}

base::result<void> chain_editor::replace(const chain_link& link) {
  return change([&](stored_chain& chain) -> base::result<void> {
    for (auto& stored : chain.links)
      if (stored.id == link.id) {
        stored = link;
        return {};
      }
    return no_such_link(link.id);
  });
}

base::result<void> chain_editor::remove(const std::string& id) {
  // A stored definition can be deleted even while the file hides it.
  if (find_link(stored_chain_of(shared_.records, kind_).links, id) == nullptr)
    if (auto editable = check_editable(id); !editable)
      return editable;
  return change([&](stored_chain& chain) -> base::result<void> {
    std::erase_if(chain.links, [&](const auto& link) { return link.id == id; });
    return {};
  });
}

base::result<void> chain_editor::move(const std::string& id,
                                      std::string_view position) {
  return change([&](stored_chain& chain) -> base::result<void> {
    const auto before = assemble_chain(kind_, of_file_, chain);
    if (find_link(before, id) == nullptr)
      return no_such_link(id);
    auto order = moved_order(before, id, position);
    if (!order)
      return order.error();
    chain.order = std::move(*order);
    const auto after = assemble_chain(kind_, of_file_, chain);
    if (!std::equal(after.begin(), after.end(), chain.order.begin(),
                    [](const chain_link& link, const std::string& wanted) {
                      return link.id == wanted;
                    }))
      return base::error{error_kind::conflict,
                         "the configuration file sets the order of its own "
                         "links: change it there, and reload"};
    return {};
  });
}

base::result<void> chain_editor::set_no_match(const std::string& decision) {
  return change([&](stored_chain& chain) -> base::result<void> {
    chain.no_match = decision;
    return {};
  });
}

base::result<void> chain_editor::change(const edit& apply) {
  constexpr int attempts_max = 10;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    std::uint64_t revision = 0;
    auto chain = stored_chain_of(shared_.records, kind_, &revision);
    if (auto applied = apply(chain); !applied)
      return applied;
    auto text = chain.to_record();
    if (text.size() > shard::shared_records::value_max)
      return base::error{error_kind::exhausted,
                         "the definitions of a chain may take at most 256 KB"};
    const auto stored = chain_table(shared_.records)
                          .put(chain_name(kind_), std::move(text), revision);
    if (stored)
      return {};
    if (!actors::is_outdated(stored))
      return base::error{error_kind::unavailable,
                         "the cluster has no quorum; the change may still take "
                         "effect when a majority of the nodes answers again"};
  }
  return base::error{
    error_kind::conflict,
    "others are changing this chain at the same time; try again"};
}

} // namespace troupe::server
