#include "actors/routing/inbox.hpp"

#include "actors/routing/routing_reactor.hpp"

namespace troupe::actors {

inbox::inbox(routing_shared& node, std::size_t index)
  : node_(node),
    own_credit_(node.credits.between(index, index)),
    credit_max_(node.options.actors.credit),
    index_(static_cast<std::uint16_t>(index)) {}

batch& inbox::back_for_item() {
  // Never the first batch, because `drain` may be iterating over its items.
  if (queue_.size() < 2 || queue_.back().what->from != index_) {
    auto made = std::make_shared<batch>();
    made->from = index_;
    queue_.push_back({std::move(made), turn_before_});
  }
  auto& last = *queue_.back().what;
  ++last.credit;
  own_credit_.use(1, std::memory_order_relaxed);
  return last;
}

void inbox::return_credit(const batch& in) {
  if (node_.credits.between(in.from, index_).give_back(in.credit))
    node_.reactors[in.from]->wake();
}

} // namespace troupe::actors
