#include "actors/clients/access/shared_revocations.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "net/revocation_scope.hpp"

#include <algorithm>
#include <sstream>

namespace troupe::actors {

namespace {
namespace revocation_records {

constexpr std::string_view prefix = "revoked/";
/// A list is split by the hashes, so that a new entry rewrites, and a lookup
/// copies, only a small record.
constexpr std::uint64_t part_count = 256;

/// A record's name continues with the scope of its list.
std::string name_start(const net::certificate_id& id) {
  return std::to_string(id.issuer) + '/'
         + std::to_string(id.serial % part_count) + '/';
}

std::string print(const net::revocation_list& part) {
  auto text = std::to_string(part.issued_at_ms) + ' ';
  for (const auto serial : part.serials)
    text.append(std::to_string(serial)).append(1, ' ');
  return text;
}

net::revocation_list parse(const std::string& text) {
  net::revocation_list part;
  std::istringstream input{text};
  input >> part.issued_at_ms;
  for (std::uint64_t serial = 0; input >> serial;)
    part.serials.push_back(serial);
  return part;
}

void add_changes(const text_table& table, std::uint64_t key,
                 const net::revocation_list& own,
                 std::vector<record_update>& changes) {
  std::vector<net::revocation_list> parts(
    part_count, net::revocation_list{own.issued_at_ms});
  for (const auto serial : own.serials)
    parts[serial % part_count].serials.push_back(serial);
  for (std::uint64_t i = 0; i < part_count; ++i) {
    auto name = name_start({net::issuer_bits(key), i})
                + std::to_string(net::scope_bits(key));
    std::uint64_t revision = 0;
    const auto stored = parse(table.find(name, &revision).value_or(""));
    parts[i].merge(stored);
    // A part with entries also gets the new time. Otherwise an older list that
    // lacks them could replace it.
    if (parts[i].serials != stored.serials
        || (!stored.serials.empty()
            && parts[i].issued_at_ms != stored.issued_at_ms))
      changes.push_back({std::move(name), print(parts[i]), revision});
  }
}

} // namespace revocation_records
} // namespace

bool is_revoked_in_cluster(const record_board& records,
                           const net::certificate_id& id) {
  const auto parts = records.all(std::string{revocation_records::prefix}
                                 + revocation_records::name_start(id));
  const auto wanted = ' ' + std::to_string(id.serial) + ' ';
  return std::any_of(parts.begin(), parts.end(), [&wanted](const auto& part) {
    return part.second.value.find(wanted) != std::string::npos;
  });
}

void follow_shared_revocations(client_shared& node) {
  node.records.watch(std::string{revocation_records::prefix},
                     [&node](const std::string&, const shard::shared_record*) {
                       for (const auto& one : node.reactors)
                         one->post([on = one] { on->check_clients(); });
                     });
}

base::result<void>
revocation_publisher::step(client_shared& node,
                           std::shared_ptr<const net::revocation_lists> own) {
  if (!own || own->empty() || node.cut_off.load())
    return {};
  auto revisions = node.records.revisions(revocation_records::prefix);
  if (own == published_ && revisions == revisions_)
    return {};
  const text_table table{node.records, revocation_records::prefix};
  std::vector<record_update> changes;
  bool waits = false;
  for (const auto& [key, list] : *own)
    // A list from the future would block all correct ones until then.
    if (list.issued_at_ms > node.options.world.wall_ms())
      waits = true;
    else
      revocation_records::add_changes(table, key, list, changes);
  if (!changes.empty()) {
    const auto written = table.put_all(std::move(changes));
    // The next step merges what another node has written meanwhile.
    return is_outdated(written) ? base::result<void>{} : written;
  }
  if (!waits) {
    published_ = std::move(own);
    revisions_ = std::move(revisions);
  }
  return {};
}

} // namespace troupe::actors
