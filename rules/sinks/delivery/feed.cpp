#include "rules/sinks/delivery/feed.hpp"

#include <algorithm>

namespace troupe::rules::sinks {

namespace {

/// Header, topic, origin and a small payload; another processor has written
/// them.
void prefetch(const protocol::message& x) {
  constexpr std::size_t line = 64;
  for (std::size_t at = 0; at < 6 * line; at += line)
    __builtin_prefetch(reinterpret_cast<const char*>(&x) + at);
}

} // namespace

feed::feed(shard_port& port, sink_inbox& inbox, delivery_ledger& ledger,
           const split_gate& gate, std::span<const std::uint16_t> shards,
           std::size_t page_size)
  : port_(port),
    inbox_(inbox),
    ledger_(ledger),
    gate_(gate),
    page_size_(page_size) {
  for (const auto shard : shards)
    cursors_.push_back({shard});
}

feed::~feed() {
  for (const auto& x : cursors_)
    inbox_.set_position(x.shard, 0);
}

void feed::show_positions() {
  for (const auto& x : cursors_)
    inbox_.set_position(x.shard, x.read);
}

feed::cursor& feed::cursor_of(std::uint16_t shard) {
  return *std::partition_point(
    cursors_.begin(), cursors_.end(),
    [&](const cursor& x) { return x.shard < shard; });
}

bool feed::is_still_led(const cursor& x) const {
  return port_.leads(x.shard) && port_.term_of(x.shard) == x.term;
}

void feed::refill(const std::stop_token& stop) {
  may_pass_ = true;
  if (!read_.empty())
    return;
  std::vector<shard_port::place> asked;
  bool has_backlog = false;
  const auto first = backlog_turn_;
  for (auto i = first; i < first + cursors_.size(); ++i) {
    auto& x = cursors_[i % cursors_.size()];
    const bool news = inbox_.take_news(x.shard);
    if (!is_still_led(x) || !gate_.admits(x.shard)) {
      x.behind = true; // for when it is led here
      inbox_.were_read(x.shard, std::nullopt);
      continue;
    }
    if (x.behind ? std::exchange(has_backlog, true) : !news)
      continue;
    if (std::exchange(x.behind, true)) // and stays so without an answer
      backlog_turn_ = i + 1;
    if (!ledger_.is_fenced() || port_.fence_own_shard({x.shard, x.term}, stop))
      asked.push_back({x.shard, x.read});
  }
  if (asked.empty())
    return;
  ++reads_;
  for (auto& page : ledger_.read(asked, page_size_, stop)) {
    auto& x = cursor_of(page.shard);
    x.behind = !page.complete;
    x.read = std::max(x.read, page.up_to);
    if (page.messages.empty() && inbox_.shares_filters())
      x.taken = x.read;
    inbox_.were_read(x.shard, page.complete
                                ? std::nullopt
                                : std::optional{page.messages.size()});
    for (auto& one : page.messages)
      read_.push_back(
        {std::move(one.message), x.shard, true, one.position.sequence, x.term});
  }
}

std::optional<item> feed::next_passing() {
  for (std::size_t i = 0; may_pass_ && i < cursors_.size(); ++i)
    if (auto found = inbox_.take_passing(
          cursors_[passing_turn_++ % cursors_.size()].shard))
      return found;
  may_pass_ = false;
  return std::nullopt;
}

std::optional<item> feed::next() {
  passing_is_next_ = !passing_is_next_;
  if (passing_is_next_ || read_.empty())
    if (auto found = next_passing())
      return found;
  if (read_.empty())
    return std::nullopt;
  auto first = std::move(read_.front());
  read_.pop_front();
  if (constexpr std::size_t ahead = 4; read_.size() > ahead)
    prefetch(*read_[ahead].message);
  cursor_of(first.shard).taken = first.number;
  return first;
}

std::vector<item> feed::peek(std::size_t most) const {
  const auto passing = inbox_.peek_passing(cursors_.front().shard, most);
  std::vector<item> coming;
  for (std::size_t i = 0; i < most; ++i) {
    if (i < read_.size())
      coming.push_back(read_[i]);
    if (i < passing.size())
      coming.push_back(passing[i]);
  }
  return coming;
}

std::optional<item> feed::take_back() {
  const auto last = std::exchange(put_back_, std::nullopt);
  if (!last)
    return std::nullopt;
  if (!last->stored)
    return inbox_.take_passing(last->shard);
  if (read_.empty() || read_.front().shard != last->shard
      || read_.front().number != last->number)
    return std::nullopt;
  auto first = std::move(read_.front());
  read_.pop_front();
  cursor_of(first.shard).taken = first.number;
  return first;
}

void feed::put_back(item&& what) {
  put_back_ = item{{}, what.shard, what.stored, what.number};
  if (!what.stored)
    return inbox_.put_back(std::move(what));
  cursor_of(what.shard).taken = what.number - 1;
  read_.push_front(std::move(what));
}

bool feed::has_more() const {
  return may_pass_ || !read_.empty()
         || std::any_of(cursors_.begin(), cursors_.end(), [&](const cursor& x) {
              return x.behind && port_.leads(x.shard) && gate_.admits(x.shard);
            });
}

bool feed::has_news() const {
  return std::any_of(cursors_.begin(), cursors_.end(),
                     [&](const cursor& x) { return inbox_.has_news(x.shard); });
}

bool feed::has_batch() const {
  return std::any_of(cursors_.begin(), cursors_.end(), [&](const cursor& x) {
    return inbox_.has_batch(x.shard);
  });
}

void feed::done_before(
  const std::map<std::uint16_t, std::uint64_t>& first_waiting) {
  for (auto& x : cursors_) {
    const auto at = first_waiting.find(x.shard);
    x.done =
      std::max(x.done, at == first_waiting.end() ? x.taken : at->second - 1);
  }
}

void feed::all_done() {
  // Under load at once: a shard writes to pages what it does not know to be
  // done.
  constexpr std::uint64_t many = 512;
  for (auto& x : cursors_) {
    x.done = x.taken;
    if (x.done - x.advanced >= many) {
      x.advanced = x.done;
      ledger_.advance(x.shard, x.done, x.term);
    }
  }
}

bool feed::is_ahead() const {
  return std::any_of(cursors_.begin(), cursors_.end(),
                     [](const cursor& x) { return x.done > x.advanced; });
}

void feed::advance() {
  for (auto& x : cursors_)
    if (std::exchange(x.advanced, x.done) < x.done)
      ledger_.advance(x.shard, x.done, x.term);
}

std::vector<std::uint16_t> feed::give_up_lost() {
  std::vector<std::uint16_t> lost;
  for (auto& x : cursors_) {
    const auto term = port_.term_of(x.shard);
    const bool is_new_term = x.term != term;
    if (x.read > x.done && (is_new_term || !port_.leads(x.shard))) {
      lost.push_back(x.shard);
      x.read = x.taken = x.done;
      x.behind = true;
      std::erase_if(read_, [&](const item& y) { return y.shard == x.shard; });
    }
    // Another leader may have repeated a part of what is done, so the shard's
    // cursor decides.
    if (is_new_term && ledger_.is_fenced()) {
      if (x.done > x.advanced)
        ledger_.advance(x.shard, x.done, x.term);
      rewind({x.shard, 0});
    }
    x.term = term;
  }
  return lost;
}

void feed::rewind(const shard_port::place& to) {
  auto& x = cursor_of(to.shard);
  x.read = x.taken = x.done = x.advanced = to.after;
  x.behind = true;
  std::erase_if(read_, [&](const item& y) { return y.shard == x.shard; });
}

} // namespace troupe::rules::sinks
