#include "cluster/members/site_watch.hpp"

#include "actors/routing/metadata/record_board.hpp"

#include <stdexcept>

namespace troupe::cluster::members {

site_record read_sites(const actors::record_board& records) {
  const auto record = records.find(site_record::key);
  return record ? site_record::parse(record->value).value_or(site_record{})
                : site_record{};
}

node_list read_node_list(const actors::record_board& records) {
  try {
    if (const auto record = records.find(node_list::key))
      return node_list{record->value};
  } catch (const std::invalid_argument&) {
    // `member` reports a list that cannot be read.
  }
  return {};
}

void site_watch::refresh() {
  const auto stored = records_.revision_of(site_record::key);
  const auto listed = stored == 0 ? 0 : records_.revision_of(node_list::key);
  if (stored == revision_ && listed == list_revision_)
    return;
  // If a record changes meanwhile, its value is newer than its revision here.
  // A write on the condition of that revision then fails.
  revision_ = stored;
  list_revision_ = listed;
  list_ = stored == 0 ? node_list{} : read_node_list(records_);
  layout_ = site_layout::of(read_sites(records_), list_);
}

} // namespace troupe::cluster::members
