#include "cluster/members/questions.hpp"

#include "cluster/members/peer.capnp.h"
#include "cluster/members/peer_wire.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

namespace {

std::string encode_question(std::uint64_t id, std::string_view body) {
  return wire::build<wire::Question>(body.size(),
                                     [&](wire::Question::Builder out) {
                                       out.setId(id);
                                       out.setBody(wire::as_data(body));
                                     });
}

std::string encode_reply(std::uint64_t id, wire::Reply::Which kind,
                         std::string_view answer = {}) {
  return wire::build<wire::Reply>(answer.size(), [&](wire::Reply::Builder out) {
    out.setId(id);
    if (kind == wire::Reply::ANSWER)
      out.setAnswer(wire::as_data(answer));
    else if (kind == wire::Reply::TOO_LONG)
      out.setTooLong();
    else
      out.setBusy();
  });
}

/// Returns the answer, or the reason why the reply has none.
std::string text_of_reply(wire::Reply::Reader in) {
  switch (in.which()) {
  case wire::Reply::ANSWER:
    return std::string{wire::view_of(in.getAnswer())};
  case wire::Reply::TOO_LONG:
    return "its reply is too large: request less, or send the request to that "
           "node";
  case wire::Reply::BUSY:
    return "it has too many pending requests";
  }
  return "it refused the request for a reason that this version does not know";
}

} // namespace

questions::questions(post& out, answerer f, const question_limits& limits)
  : out_(out),
    answer_(std::move(f)),
    limits_(limits) {}

void questions::ask(const std::vector<links::node_id>& whom,
                    const std::string& text, time_point until, listener told) {
  const bool fits = text.size() <= limits_.question_max;
  pending made;
  made.until = until;
  std::uint64_t number = 0;
  std::vector<links::node_id> to;
  {
    std::unique_lock lock(mutex_);
    number = ++last_;
    for (const auto x : whom) {
      auto& its = made.all.emplace_back();
      its.from = x;
      if (!fits)
        its.text = "the request is too large";
      else if (!up_.contains(x))
        its.text = "it is not connected";
      else if (made.missing.insert(x).second)
        to.push_back(x);
    }
    if (to.empty()) {
      lock.unlock();
      return told(std::move(made.all));
    }
    made.told = std::move(told);
    pending_.emplace(number, std::move(made));
  }
  for (const auto x : to)
    send(x, letter_kind::question, encode_question(number, text));
}

void questions::take(links::node_id from, letter_kind kind,
                     links::bytes_view bytes) {
  if (kind == letter_kind::question)
    wire::parse<wire::Question>(
      bytes, "question", [&](wire::Question::Reader in) {
        answer(from, wire::view_of(in.getBody()), in.getId());
      });
  else
    wire::parse<wire::Reply>(bytes, "reply", [&](wire::Reply::Reader in) {
      settle(from, in.getId(), in.isAnswer(), text_of_reply(in));
    });
}

void questions::answer(links::node_id from, std::string_view text,
                       std::uint64_t number) {
  bool busy = text.size() > limits_.question_max;
  if (!busy) {
    const std::lock_guard lock(mutex_);
    auto& now = answering_[from];
    busy = now >= limits_.at_once;
    now += busy ? 0 : 1;
  }
  if (busy)
    return send(from, letter_kind::reply,
                encode_reply(number, wire::Reply::BUSY));
  answer_(from, std::string{text},
          [this, from, number](const std::string& said_here) {
            {
              const std::lock_guard lock(mutex_);
              --answering_[from];
            }
            send(from, letter_kind::reply,
                 said_here.size() > limits_.answer_max
                   ? encode_reply(number, wire::Reply::TOO_LONG)
                   : encode_reply(number, wire::Reply::ANSWER, said_here));
          });
}

void questions::settle(links::node_id from, std::uint64_t number, bool came,
                       std::string text) {
  pending done;
  {
    const std::lock_guard lock(mutex_);
    const auto found = pending_.find(number);
    if (found == pending_.end() || found->second.missing.erase(from) == 0)
      return; // too late, or nobody asked it
    auto& all = found->second.all;
    const auto its = std::find_if(
      all.begin(), all.end(), [&](const auto& x) { return x.from == from; });
    its->came = came;
    its->text = std::move(text);
    if (!found->second.missing.empty())
      return;
    done = std::move(found->second);
    pending_.erase(found);
  }
  done.told(std::move(done.all));
}

void questions::up(links::node_id peer) {
  const std::lock_guard lock(mutex_);
  up_.insert(peer);
}

void questions::down(links::node_id peer) {
  std::vector<std::uint64_t> asked;
  {
    const std::lock_guard lock(mutex_);
    up_.erase(peer);
    for (const auto& [number, x] : pending_)
      if (x.missing.contains(peer))
        asked.push_back(number);
  }
  for (const auto number : asked)
    settle(peer, number, false, "its connection broke before it answered");
}

void questions::expire(time_point now) {
  std::vector<pending> over;
  {
    const std::lock_guard lock(mutex_);
    for (auto x = pending_.begin(); x != pending_.end();) {
      if (now < x->second.until) {
        ++x;
        continue;
      }
      over.push_back(std::move(x->second));
      x = pending_.erase(x);
    }
  }
  for (auto& x : over) {
    for (auto& one : x.all)
      if (x.missing.contains(one.from))
        one.text = "it did not answer in time";
    x.told(std::move(x.all));
  }
}

bool questions::open() const {
  const std::lock_guard lock(mutex_);
  return !pending_.empty();
}

void questions::send(links::node_id to, letter_kind kind, std::string bytes) {
  std::vector<links::letter> one;
  one.push_back({to, links::lane::bulk, channel_of(kind, 0), std::move(bytes)});
  out_.send(one);
}

} // namespace troupe::cluster::members
