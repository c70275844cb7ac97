#include "cluster/members/letter_queue.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::cluster::members {

void letter_queue::add(links::letter&& letter, bool may_wait) {
  if (const connection way{letter.to, letter.lane};
      !may_wait && std::find(due_.begin(), due_.end(), way) == due_.end())
    due_.push_back(way);
  letters_.push_back(std::move(letter));
}

void letter_queue::take_due(std::vector<links::letter>& out) {
  if (due_.empty())
    return;
  std::size_t kept = 0;
  for (auto& one : letters_)
    if (std::find(due_.begin(), due_.end(), connection{one.to, one.lane})
        != due_.end())
      out.push_back(std::move(one));
    else if (auto& place = letters_[kept++]; &place != &one)
      place = std::move(one);
  letters_.resize(kept);
  due_.clear();
}

void letter_queue::take_all(std::vector<links::letter>& out) {
  std::move(letters_.begin(), letters_.end(), std::back_inserter(out));
  letters_.clear();
  due_.clear();
}

} // namespace troupe::cluster::members
