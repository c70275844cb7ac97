#include "protocol/topic.hpp"
#include "rules/sql/parser.hpp"

#include <algorithm>

namespace troupe::rules::sql {

namespace {

field star_field() {
  field all;
  all.is_star = true;
  return all;
}

/// A path goes to the same place in the output; all else under its own text.
void name_after_source(field& unnamed, std::string_view text) {
  const auto& source = unnamed.source;
  if (source.does != operation::name) {
    unnamed.name = source.is_constant_text() ? source.constant.as_text() : text;
    return;
  }
  unnamed.name = source.name;
  for (const auto step : source.steps)
    unnamed.steps.push_back({.offset = source.offset, .constant = step});
}

bool can_be_alias(const token& x) {
  return x.is_quoted() || (x.kind == token_kind::word && !x.is_reserved());
}

} // namespace

void parser::read_statement() {
  if (tokens_.take_if("SELECT"))
    tree_.fields = read_fields();
  else if (tokens_.take_if("FOREACH"))
    read_foreach();
  else
    tokens_.refuse_next("SELECT or FOREACH",
                        "the simplest rule is SELECT * FROM \"t/#\"");
  tokens_.expect(
    "FROM",
    "separate fields by commas, then name the topics, as in FROM \"t/#\"");
  read_from();
  if (tokens_.take_if("WHERE"))
    tree_.where = read_expression();
  tokens_.take_if(";");
  if (tokens_.next().kind != token_kind::end)
    tokens_.refuse_next(
      "the end",
      tree_.where
        ? "join conditions by AND or OR"
        : "separate topics by commas, and start a condition with WHERE");
}

void parser::read_condition() {
  allows_jq_ = false;
  tree_.where = read_expression();
  if (tokens_.next().kind != token_kind::end)
    tokens_.refuse_next("the end", "join conditions by AND or OR");
}

void parser::read_check() {
  allows_jq_ = false;
  is_check_ = true;
  tokens_.expect("SELECT", "a check looks like SELECT * WHERE payload.t < 90");
  tree_.fields = read_fields();
  if (tokens_.take_if("WHERE"))
    tree_.where = read_expression();
  tokens_.take_if(";");
  if (tokens_.next().kind != token_kind::end)
    tokens_.refuse_next("the end",
                        tree_.where
                          ? "join conditions by AND or OR"
                          : "a check has no FROM, because the validation names "
                            "the topics; start a condition with WHERE");
}

void parser::read_foreach() {
  tree_.fields = read_fields();
  auto& collection = tree_.collection.emplace(std::move(tree_.fields.back()));
  tree_.fields.pop_back();
  if (collection.is_star || (collection.has_alias && !collection.steps.empty()))
    tokens_.refuse(collection.source.offset,
                   "the last field of FOREACH is an array with a plain name "
                   "for its items, as in FOREACH payload.cells AS c");
  if (!collection.has_alias)
    collection.name = "item";
  if (tokens_.take_if("DO"))
    tree_.do_fields = read_fields();
  else
    tree_.do_fields.push_back(star_field());
  if (tokens_.take_if("INCASE"))
    tree_.incase = read_expression();
}

void parser::read_from() {
  do {
    if (!can_be_alias(tokens_.next()))
      tokens_.refuse_next("a topic", "write it in quotes, as in FROM \"t/#\"");
    const auto topic = tokens_.take();
    if (!topic.is_quoted() && tokens_.next().is("/"))
      tokens_.refuse(topic.offset,
                     "this topic needs quotes, as in FROM \"t/#\"");
    if (!protocol::is_valid_topic_filter(topic.text))
      tokens_.refuse(topic.offset,
                     "this is not a topic filter; it must not be empty, + "
                     "fills a whole level and # the last, as in \"a/+/b/#\"");
    auto& from = tree_.from;
    if (std::find(from.begin(), from.end(), topic.text) == from.end())
      from.emplace_back(topic.text);
  } while (tokens_.take_if(","));
}

std::vector<field> parser::read_fields() {
  std::vector<field> fields;
  do
    fields.push_back(read_field());
  while (tokens_.take_if(","));
  return fields;
}

field parser::read_field() {
  const auto start = tokens_.next().offset;
  if (tokens_.take_if("*")) {
    auto all = star_field();
    all.source.offset = start;
    return all;
  }
  field result;
  result.source = read_expression();
  if (tokens_.take_if("AS") || can_be_alias(tokens_.next()))
    read_alias(result);
  else
    name_after_source(result, tokens_.source_since(start));
  check_nesting(result.steps.size(), start);
  return result;
}

void parser::read_alias(field& into) {
  if (!can_be_alias(tokens_.next()))
    tokens_.refuse_next("a name", "a keyword as a name needs double quotes");
  into.has_alias = true;
  into.name = tokens_.take().text;
  for (;;) {
    if (tokens_.take_if(".")) {
      into.steps.push_back(read_key());
    } else if (tokens_.take_if("[")) {
      into.steps.push_back(read_index());
      tokens_.expect("]", "an alias takes one index, as in AS list[-0]");
    } else {
      return;
    }
  }
}

} // namespace troupe::rules::sql
