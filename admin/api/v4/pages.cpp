#include "admin/api/v4/pages.hpp"

#include "admin/api/all_nodes.hpp"
#include "admin/operations/errors.hpp"
#include "config/text.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <limits>
#include <memory>

namespace troupe::admin::v4 {

namespace json = boost::json;

namespace {

/// The largest page of /api/v5, which is also EMQX 4's default.
constexpr auto v5_limit_max = static_cast<std::size_t>(limit_parameter.most);
constexpr std::size_t paging_number_max =
  std::numeric_limits<std::int32_t>::max();

/// Fills one page from as many pages of /api/v5 as it takes. Each row becomes
/// text at once, which needs a fraction of the memory.
class page_builder : public std::enable_shared_from_this<page_builder> {
public:
  page_builder(listing source, std::size_t page, std::size_t limit,
               bool has_meta, bool is_joined = false)
    : source_(std::move(source)),
      page_(page),
      limit_(limit),
      has_meta_(has_meta),
      is_joined_(is_joined),
      v5_limit_(source_.keeps ? v5_limit_max : std::min(limit, v5_limit_max)),
      v5_page_(source_.keeps ? 1 : (page - 1) * limit / v5_limit_ + 1),
      skip_((page - 1) * limit - (v5_page_ - 1) * v5_limit_) {}

  step next() {
    const auto position = cursor_.empty() ? "page=" + std::to_string(v5_page_++)
                                          : "cursor=" + url_encoded(cursor_);
    step fetch{v5_request{api_method::get, source_.target + position + "&limit="
                                             + std::to_string(v5_limit_)},
               [self = shared_from_this()](api_result&& answer) {
                 return self->take(answer);
               }};
    fetch.kept_bytes = text_.size();
    return fetch;
  }

private:
  step take(const api_result& answer) {
    if (answer.status != 200)
      return result_of(outcome_of(answer));
    const auto& rows = answer.body.value().at("data").as_array();
    const auto& meta = answer.body.value().at("meta").as_object();
    for (const auto& row : rows)
      add(row.as_object());
    if (rows_ > page_rows_max)
      return bad_parameter("the answer would have more than "
                           + std::to_string(page_rows_max)
                           + " rows; read the list with _page and a smaller "
                             "_limit");
    if (const auto* missing = meta.if_contains("missing"))
      silent_.missing = missing->as_array();
    if (meta.contains("count"))
      v5_count_ =
        meta.contains("count_estimated") ? json::value(-1) : meta.at("count");
    cursor_ = server::text_in(meta, "cursor");
    const bool continues = meta.at("hasnext").as_bool() && !rows.empty();
    const bool overflows = matches_ > skip_ + limit_;
    if (continues && (source_.keeps ? !overflows : rows_ < limit_))
      return next();
    auto count = v5_count_;
    if (source_.keeps)
      count = continues ? json::value(-1) : json::value(matches_);
    if (is_joined_ && rows_ == 0 && page_ > 1 && count == -1) {
      source_.keeps = [](const json::object&) { return true; }; // counts them
      return std::make_shared<page_builder>(source_, page_, limit_, true)
        ->next();
    }
    const auto bytes = text_.size();
    step last{finish(count, continues || overflows)};
    last.kept_bytes = bytes;
    return last;
  }

  void add(const json::object& row) {
    if (source_.keeps && !source_.keeps(row))
      return;
    if (++matches_ <= skip_ || rows_ == limit_)
      return;
    if (rows_++ != 0)
      text_.push_back(',');
    text_.append(json::serialize(source_.convert(row)));
  }

  api_result finish(const json::value& count, bool has_next) {
    text_.push_back(']');
    if (has_meta_)
      text_.append(R"(,"meta":)"
                   + json::serialize(json::object{{"page", page_},
                                                  {"limit", limit_},
                                                  {"hasnext", has_next},
                                                  {"count", count}}));
    text_.push_back('}');
    api_result result{json::value(std::move(text_))};
    result.content_type = "application/json";
    return naming_missing(std::move(result), silent_);
  }

  listing source_;
  std::size_t page_;
  std::size_t limit_;
  bool has_meta_;
  bool is_joined_;
  std::size_t v5_limit_;
  std::size_t v5_page_; ///< the next one
  std::size_t skip_;    ///< matches that are read and belong to earlier pages
  std::string cursor_;  ///< replaces `v5_page_` if the list has cursors
  json::value v5_count_ = -1; ///< as in EMQX 4, if it is not known
  std::size_t matches_ = 0;
  std::size_t rows_ = 0;
  json::string text_{R"({"code":0,"data":[)"};
  node_rows silent_;
};

base::result<std::size_t> paging_number(const json::object& fields,
                                        std::string_view name,
                                        std::int64_t least,
                                        std::size_t otherwise) {
  const auto given = server::text_in(fields, name);
  if (given.empty())
    return otherwise;
  const auto value = config::read_integer(given);
  if (!value || *value < least
      || static_cast<std::size_t>(*value) > paging_number_max)
    return ops::invalid(std::string{name}
                        + " has to be a whole number from 1 to "
                        + std::to_string(paging_number_max) + ", not "
                        + ops::in_quotes(server::shortened(given, 64)));
  return static_cast<std::size_t>(*value);
}

} // namespace

void listing::filter(std::string_view name, std::string_view value) {
  target.append(name).append("=" + url_encoded(value) + '&');
}

void listing::pass_on(const json::object& from, std::string_view old_name,
                      std::string_view name) {
  if (member_of(from, old_name) != nullptr)
    filter(name, server::text_in(from, old_name));
}

base::result<paging> paging_of(const json::object& fields) {
  const auto page = paging_number(fields, "_page", 0, 1);
  const auto limit = paging_number(fields, "_limit", 1, v5_limit_max);
  if (!page || !limit)
    return (page ? limit : page).error();
  // EMQX 4 takes page 0 for the first one.
  return paging{std::max<std::size_t>(*page, 1), *limit};
}

step one_page(listing source, const v4_request& request) {
  const auto asked = paging_of(request.fields);
  if (!asked)
    return bad_parameter(asked.error().message);
  return std::make_shared<page_builder>(std::move(source), asked->page,
                                        asked->limit, true, request.is_joined)
    ->next();
}

step all_pages(listing source) {
  return std::make_shared<page_builder>(std::move(source), 1, paging_number_max,
                                        false)
    ->next();
}

} // namespace troupe::admin::v4
