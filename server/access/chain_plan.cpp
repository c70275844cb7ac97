#include "server/access/chain_plan.hpp"

#include "auth/hooks/hook_definition.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>

namespace troupe::server {

namespace json = boost::json;

std::string_view chain_name(chain_kind kind) {
  if (kind == chain_kind::exhook)
    return "exhook";
  return kind == chain_kind::authentication ? "authentication"
                                            : "authorization";
}

std::string chain_section(chain_kind kind) {
  return kind == chain_kind::authentication  ? "authentication"
         : kind == chain_kind::authorization ? "authorization.sources"
                                             : "exhook.servers";
}

base::result<json::object> validate_link(chain_kind kind,
                                         const json::object& definition) {
  return kind == chain_kind::exhook
           ? auth::hooks::validate_hook_server(definition)
           : auth::backends::validate(kind, definition);
}

bool is_built_in(chain_kind kind, std::string_view id) {
  if (kind == chain_kind::exhook)
    return false;
  return kind == chain_kind::authentication
           ? id == built_in_users_id
           : id == built_in_acl_id || id == acl_file_id;
}

const chain_link* find_link(const chain_links& links, std::string_view id) {
  for (const auto& link : links)
    if (link.id == id)
      return &link;
  return nullptr;
}

stored_chain stored_chain::parse(chain_kind kind, std::string_view record) try {
  const auto parsed = json::parse(record);
  stored_chain chain;
  for (const auto& definition : parsed.at("definitions").as_array())
    chain.links.push_back({auth::backends::id_of(kind, definition.as_object()),
                           definition.as_object()});
  for (auto& link : chain.links)
    for (const auto name : auth::backends::unsaid_claims(link.definition))
      link.definition[name] = auth::backends::any_claim;
  for (const auto& id : parsed.at("order").as_array())
    chain.order.emplace_back(id.as_string());
  chain.no_match = std::string_view{parsed.at("no_match").as_string()};
  return chain;
} catch (const std::exception&) {
  json::object definition;
  if (kind == chain_kind::authentication)
    definition = {{"mechanism", "unreadable"}, {"backend", "record"}};
  else
    definition[kind == chain_kind::exhook ? "name" : "type"] = "unreadable";
  stored_chain chain;
  chain.links.push_back({auth::backends::id_of(kind, definition), definition});
  chain.order.push_back(chain.links.front().id);
  return chain;
}

std::string stored_chain::to_record() const {
  json::array definitions;
  for (const auto& link : links) {
    // `parse` adds these values again, and older nodes could not read them.
    auto& stored = definitions.emplace_back(link.definition).get_object();
    for (const auto name : auth::backends::claim_settings)
      if (text_in(stored, name) == auth::backends::any_claim)
        stored.erase(name);
  }
  json::object record;
  record["definitions"] = std::move(definitions);
  record["order"] = json::array(order.begin(), order.end());
  record["no_match"] = no_match;
  return json::serialize(record);
}

chain_links assemble_chain(chain_kind kind, const chain_links& of_file,
                           const stored_chain& stored) {
  auto links = of_file;
  const auto add_built_in = [&](std::string_view id, std::string_view after) {
    if (find_link(links, id) != nullptr)
      return;
    const auto* previous = find_link(links, after);
    const auto index = previous == nullptr ? 0 : previous - links.data() + 1;
    links.insert(links.begin() + index, chain_link{std::string{id}});
  };
  if (kind == chain_kind::authentication) {
    add_built_in(built_in_users_id, {});
  } else if (kind == chain_kind::authorization) {
    add_built_in(acl_file_id, {});
    add_built_in(built_in_acl_id, acl_file_id);
  }
  for (const auto& link : stored.links)
    if (find_link(of_file, link.id) == nullptr)
      links.push_back(link);
  const auto rank = [&](const chain_link& link) {
    return std::find(stored.order.begin(), stored.order.end(), link.id);
  };
  std::stable_sort(
    links.begin(), links.end(),
    [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  auto next_of_file = of_file.begin();
  for (auto& link : links)
    if (link.from_file)
      link = *next_of_file++;
  return links;
}

base::result<std::vector<std::string>> moved_order(const chain_links& links,
                                                   const std::string& id,
                                                   std::string_view position) {
  std::vector<std::string> order;
  for (const auto& link : links)
    if (link.id != id)
      order.push_back(link.id);
  auto at = position == "front" ? order.begin() : order.end();
  const bool after = position.starts_with("after:");
  if (after || position.starts_with("before:")) {
    const auto other = position.substr(position.find(':') + 1);
    at = std::find(order.begin(), order.end(), other);
    if (at == order.end())
      return base::error{
        other == id ? base::error_kind::invalid : base::error_kind::not_found,
        "the position names " + printable(shortened(other, 100))
          + ", which is not another link of this chain"};
    at += after ? 1 : 0;
  } else if (position != "front" && position != "rear") {
    return base::error{
      base::error_kind::invalid,
      "the position must be front, rear, before:ID or after:ID"};
  }
  order.insert(at, id);
  return order;
}

} // namespace troupe::server
