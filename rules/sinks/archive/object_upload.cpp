#include "rules/sinks/archive/object_upload.hpp"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <utility>

namespace troupe::rules::sinks {
namespace {

/// The least that S3 allows. Some storage needs parts of equal size.
constexpr std::size_t object_part_bytes = std::size_t{5} << 20;
/// A note has room for so many; further ones may become dead letters twice.
constexpr std::size_t given_up_max = 1'000;

} // namespace

object_upload::object_upload(const archive_context& context, archive_note note)
  : context_(context),
    note_(std::move(note)),
    client_(context.action.client_for(context.action.bucket, context.stop)),
    batch_(context.plan, context.port, context.world),
    read_(note_.range.first - 1) {
  assert(note_.range.first != 0 && note_.range.first <= note_.range.last);
}

base::result<void> object_upload::step(skip_request* skip) {
  assert(!is_done());
  if (stage_ == stage::opening)
    return open();
  if (const auto stored = store_dead_letters(); !stored)
    return stored;
  if (gzip_.output().size() >= object_part_bytes)
    return send_part();
  if (stage_ == stage::closing)
    return close();
  const auto filled = fill(skip);
  return store_dead_letters().and_then([&] { return filled; });
}

base::result<bool> object_upload::settle_previous() {
  if (note_.upload.empty())
    return false;
  auto client = context_.action.client_for(note_.bucket, context_.stop);
  const auto look = [&] { return client.exists(note_.key); };
  // A finished upload is not aborted, since its parts are the object's now.
  auto exists = look();
  if (exists && !*exists)
    exists = client.abort_upload(note_.key, note_.upload).and_then(look);
  if (exists)
    return exists;
  // The action may have moved because the old bucket is gone.
  if (note_.bucket != context_.action.bucket && !client.refusal().empty())
    return false;
  return storage_error(client, exists.error());
}

base::result<void> object_upload::open() {
  const auto is_written = settle_previous();
  if (!is_written)
    return is_written.error();
  if (*is_written)
    return conclude();
  const auto& range = note_.range;
  const auto new_key = context_.action.names.key_of(
    context_.plan.id, note_.shard, range.timestamp_ms,
    {range.first, range.last, context_.writer()});
  // A range keeps its key while it can, in case the storage was still busy
  // with finishing the previous attempt.
  auto key = note_.bucket == context_.action.bucket ? note_.key : new_key;
  auto upload = client_.begin_upload(key);
  if (!upload && client_.refusal() == "AccessDenied" && key != new_key)
    upload = client_.begin_upload(key = new_key);
  if (!upload)
    return storage_error(client_, upload.error());
  note_.bucket = context_.action.bucket;
  note_.key = std::move(key);
  note_.upload = std::move(*upload);
  if (const auto saved = note_.save(context_); !saved) {
    // If this fails too, an upload without parts is left.
    static_cast<void>(client_.abort_upload(note_.key, note_.upload));
    return saved;
  }
  stage_ = stage::filling;
  return {};
}

base::result<void> object_upload::fill(skip_request* skip) {
  if (page_.empty() && read_ < note_.range.last) {
    auto page = context_.read({note_.shard, read_});
    if (!page)
      return page.error();
    if (page->complete && page->up_to < note_.range.last)
      return base::error{base::error_kind::unavailable,
                         "the replica of shard " + std::to_string(note_.shard)
                           + " is behind"};
    read_ = std::max(read_, page->up_to);
    is_rule_confirmed_ = false;
    for (auto& one : page->messages)
      if (const auto sequence = one.position.sequence;
          sequence <= note_.range.last
          && !std::ranges::contains(note_.given_up, sequence))
        page_.push_back({std::move(one.message), note_.shard, true, sequence});
  }
  batch_.look_for_traces();
  const auto until = clock::now() + std::chrono::milliseconds{20};
  while (!page_.empty() && !context_.plan.rule->stopped
         && gzip_.output().size() < object_part_bytes && clock::now() < until)
    if (const auto taken = take(skip); !taken)
      return taken;
  if (page_.empty() && read_ >= note_.range.last) {
    gzip_.write({}, true);
    stage_ = stage::closing;
  }
  return {};
}

base::result<void> object_upload::take(skip_request*& skip) {
  const auto& rule = *context_.plan.rule;
  const auto& next = page_.front();
  bool is_given_up = false;
  try {
    // A message that FROM does not name may be meant for a newer rule.
    if (!batch_.add(next, nullptr) && !is_rule_confirmed_) {
      is_rule_confirmed_ =
        context_.port.is_newest(rule.id, rule.revision, context_.stop);
      if (!is_rule_confirmed_)
        return base::error{
          base::error_kind::unavailable,
          "this node waits for the newest version of the rule"};
    }
    is_given_up = rule.stopped && batch_.records().empty();
    skip = nullptr;
  } catch (const sql::not_at_hand& lack) {
    if (skip == nullptr || skip->skipped == skip->count)
      return base::error{lack.why == sql::not_at_hand::cause::misconfigured
                           ? base::error_kind::forbidden
                           : base::error_kind::unavailable,
                         lack.what()};
    batch_.give_up(next, std::string{"skipped by an operator: "} + lack.what());
    ++skip->skipped;
    is_given_up = true;
  }
  if (is_given_up && note_.given_up.size() < given_up_max) {
    note_.given_up.push_back(next.number);
    has_given_up_ = true;
  }
  for (const auto& record : batch_.records())
    gzip_.write(*record.parts.front());
  records_ += batch_.records().size();
  batch_.acknowledge(batch_.records().size());
  page_.pop_front();
  return {};
}

base::result<void> object_upload::store_dead_letters() {
  if (batch_.has_dead_letters())
    if (auto stored = batch_.hand_over_dead_letters(context_.stop); !stored)
      return stored;
  return std::exchange(has_given_up_, false) ? note_.save(context_)
                                             : base::result<void>{};
}

base::result<void> object_upload::send_part() {
  auto& output = gzip_.output();
  auto etag = client_.put_part(note_.key, note_.upload, etags_.size() + 1,
                               output.substr(0, object_part_bytes));
  if (!etag)
    return storage_error(client_, etag.error());
  etags_.push_back(std::move(*etag));
  output.erase(0, object_part_bytes);
  return {};
}

base::result<void> object_upload::close() {
  if (records_ == 0) {
    if (const auto aborted = client_.abort_upload(note_.key, note_.upload);
        !aborted)
      return storage_error(client_, aborted.error());
    return conclude();
  }
  if (!gzip_.output().empty())
    return send_part();
  // If a successor had concluded the range, the shard would have dropped
  // messages while they were read. Then the note has another revision.
  if (const auto saved = note_.save(context_); !saved)
    return saved;
  const auto finished = client_.finish_upload(note_.key, note_.upload, etags_);
  // Only the next attempt can tell whether the object exists all the same.
  if (!finished)
    return base::error{base::error_kind::not_found, finished.error().message};
  context_.plan.count(&delivery_counters::success, records_);
  batch_.trace_answer(records_, {});
  return conclude();
}

base::result<void> object_upload::conclude() {
  return note_.conclude(context_).transform([this] { stage_ = stage::done; });
}

} // namespace troupe::rules::sinks
