#include "admin/operations/cluster/verification.hpp"

#include "actors/shards/node_storage.hpp"
#include "admin/operations/cluster/verification_service.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/time_text.hpp"
#include "server/upgrade/upgrade_monitoring.hpp"

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

json::value describe_verification(const server::verification_report& report) {
  auto described = report.to_json();
  described.erase("finished_ms");
  described["finished_at"] = base::print_time(report.finished_ms);
  described["result"] = std::string{report.result()};
  described["text"] = report.text();
  return json::value(std::move(described));
}

} // namespace

operation_result
start_verification::run(const operation_context& context) const {
  if (const auto started = context.services.verification->begin(); !started)
    return started.error();
  return show_verification{}.run(context);
}

operation_result
show_verification::run(const operation_context& context) const {
  json::object reply;
  reply["running"] = nullptr;
  // The reply of this node is the first one, and it is the one that counts.
  for (const auto& node : context.services.runner->gather(
         show_verification_progress{}, context.caller))
    if (node.result && node.result->is_number() && reply["running"].is_null())
      reply["running"] =
        json::object{{"node", node.node},
                     {"shards_done", *node.result},
                     {"shards", context.node.shared().shard_count()}};
  // A verification stores its result before it stops running.
  const auto last = server::last_verification(context.node.shared());
  reply["last"] = last ? describe_verification(*last) : json::value(nullptr);
  const auto failure = context.services.verification->failure();
  reply["error"] = text_or_null(failure);
  return json::value(std::move(reply));
}

operation_result
show_verification_progress::run(const operation_context& context) const {
  const auto done = context.services.verification->progress();
  return done ? json::value(*done) : json::value(nullptr);
}

operation_result read_checksum::run(const operation_context& context) const {
  auto* disk = context.node.storage();
  const auto found =
    disk == nullptr ? std::nullopt : disk->checksums().find(shard, round);
  if (!found)
    return not_found("this node has not applied the request for a checksum");
  json::object families;
  for (const auto& [name, checksum] : found->families)
    families[name] = checksum;
  return json::value(json::object{{"complete", found->is_complete},
                                  {"index", found->index},
                                  {"error", found->error},
                                  {"families", std::move(families)}});
}

operation_list verification_operations() {
  return entries_of<start_verification, show_verification,
                    show_verification_progress, read_checksum>;
}

} // namespace troupe::admin::ops
