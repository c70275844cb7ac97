#include "admin/ctl/ctl_receipts.hpp"

#include "server/text/json_fields.hpp"

namespace troupe::admin {

std::string print_receipts(const boost::json::value& answer) {
  server::table rows(
    {"id", "created", "topic", "state", "reason", "finished", "sender"});
  for (const auto& row : answer.at("data").as_array()) {
    const auto cell = [&row](std::string_view key) {
      return server::text_in(row.as_object(), key);
    };
    rows.add({cell("id"), cell("created_at"), cell("topic"), cell("state"),
              cell("reason"), cell("finished_at"), cell("sender")});
  }
  return print_list(rows, answer);
}

} // namespace troupe::admin
