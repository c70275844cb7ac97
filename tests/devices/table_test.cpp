// CSV files of devices as spreadsheets save them, and as an export writes them.

#include "base/text_file.hpp"
#include "devices/device_table.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(table_test)

using namespace troupe;
using namespace std::string_literals;

namespace {

std::vector<devices::table_row> rows_of(const std::string& text) {
  auto table = devices::device_table::open(text);
  BOOST_TEST_REQUIRE(static_cast<bool>(table), text);
  std::vector<devices::table_row> rows;
  while (auto row = table->next())
    rows.push_back(std::move(*row));
  return rows;
}

/// The rows without their line numbers, each as `name|kind|group|key=value;`.
std::string summary_of(const std::string& text) {
  std::string summary;
  for (const auto& row : rows_of(text)) {
    summary += row.problem + row.name + '|' + row.kind + '|' + row.group;
    for (const auto& attribute : row.attributes)
      summary += '|' + attribute.first + '=' + attribute.second;
    summary += ';';
  }
  return summary;
}

std::string header_error(const std::string& text) {
  const auto table = devices::device_table::open(text);
  return table ? "it was accepted" : table.error().message;
}

bool mentions(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

std::string cell_of(std::string_view text) {
  std::string cell;
  base::append_text_cell(cell, text);
  return cell;
}

} // namespace

BOOST_AUTO_TEST_CASE(each_way_to_save_a_table_gives_the_same_rows) {
  for (const auto* text : {
         "name,kind,group,attr.Floor\na,atm,e/1,2\nb,box,w,\n",
         "name;kind;group;attr.Floor\r\na;atm;e/1;2\r\nb;box;w;",
         "name\tkind\tgroup\tattr.Floor\ra\tatm\te/1\t2\rb\tbox\tw\t\r",
         "sep=;\nName ;KIND;Group;ATTR.Floor;\na; atm ;e / 1;2;\nb;box;w;;\n",
         "Devices, by name,,\n,,,\n# \"open\nname,kind,group,attr.Floor\n\n"
         "a,atm,e/1,2\n  \nb,box,w,\n,,,\n\"\",\"\"\n",
         "\"name\", \"kind\", \"group\", \"attr.Floor\"\n\"a\", \"atm\", "
         "\"e/1\", \"2\"\n\"b\", \"box\", \"w\", \"\"\n",
         "attr.Floor,Remarks,group,kind,name\n2,ok,e/1,atm,a\n,,w,box,b\n",
         "设备名称,类型,分组,attr.Floor\na\u00A0,\u3000atm,e/1,2\nb,box,w,\n",
       })
    BOOST_TEST(summary_of(text) == "a|atm|e/1|Floor=2;b|box|w|Floor=;", text);
}

BOOST_AUTO_TEST_CASE(a_missing_or_ambiguous_header_is_refused) {
  BOOST_TEST(mentions(header_error(""), "no header"));
  BOOST_TEST(mentions(header_error("a,atm,east\n"), "no header"));
  BOOST_TEST(mentions(header_error("\nname,kind,Device Name\n"),
                      "line 2: the column \"device_name\" appears twice"));
  BOOST_TEST(header_error("name,attr.a,attr.A,x,x") == "it was accepted");
  const auto table = devices::device_table::open("name,kind,Secert,status,");
  BOOST_TEST((table->unknown_columns() == std::vector{"Secert"s}));
}

BOOST_AUTO_TEST_CASE(a_bad_row_names_its_line_and_hides_no_other_row) {
  const auto rows = rows_of("name,enabled,attr.note\r\n"
                            "a,YES,\"two\r\nlines, \"\"quoted\"\"\"\r\n"
                            "b,,\"open\r\n"
                            "c,0,\"closed\"\r\n"
                            "d,maybe,\r\n"
                            "e,,one,two\r\n"
                            ",true,\r\n"
                            "f,,8.98601E+19\r\n"
                            "g,,"
                            + std::string(70'000, 'x') + "\r\nh");
  const std::vector<std::pair<std::size_t, std::string>> expected{
    {2, ""},
    {4, "a quote does not end"},
    {5, ""},
    {6, "true or false"},
    {7, "without a title"},
    {8, "name is missing"},
    {9, "has rounded"},
    {10, "64 KB"},
    {11, ""}};
  BOOST_TEST_REQUIRE(rows.size() == expected.size());
  for (std::size_t i = 0; i < rows.size(); ++i) {
    BOOST_TEST(rows[i].line == expected[i].first);
    BOOST_TEST(rows[i].problem.empty() == expected[i].second.empty());
    BOOST_TEST(mentions(rows[i].problem, expected[i].second), rows[i].problem);
  }
  BOOST_TEST(rows[0].attributes.at(0).second == "two\r\nlines, \"quoted\"");
  BOOST_TEST((rows[0].enabled == true && rows[2].enabled == false));
}

BOOST_AUTO_TEST_CASE(an_empty_cell_removes_an_attribute_and_a_missing_one_not) {
  devices::device_settings settings{
    .kind = "atm",
    .gateway = "hub",
    .attributes = {{"a", "1"}, {"b", "2"}, {"c", "3"}, {"d", "4"}}};
  rows_of("name,kind,gateway,attr.a,attr.b,attr.c\nx,,,5,")
    .at(0)
    .apply_to(settings);
  const devices::device_settings expected{
    .kind = "atm", .attributes = {{"a", "5"}, {"c", "3"}, {"d", "4"}}};
  BOOST_TEST((settings == expected));
}

BOOST_AUTO_TEST_CASE(exported_cells_stay_text_in_a_spreadsheet) {
  for (const std::string text :
       {"=1+1", "+86 21", "-x", "@a", "\tx", " =1", "＝1", "007",
        "123456789012", "1-2", "1.10", "1e5", "TRUE", "'=1"})
    BOOST_TEST(cell_of(text) == "\"'" + text + '"');
  for (const std::string text : {"atm-7", "17", "0", "'tis", "a=b", "2nd"})
    BOOST_TEST(cell_of(text) == '"' + text + '"');
}

BOOST_AUTO_TEST_CASE(importing_an_exported_row_changes_nothing) {
  for (const auto* value :
       {"", "=SUM(A1)", "'=x", "''", "'tis", "007", " a ", "a,b;\"c\"\r\nd",
        "1.5E+15", "上海", "false", "NULL", "\\N", "-", "N/A", "'12", "`12",
        "=\"1\""}) {
    devices::device device{.name = "-007"};
    device.settings = {.kind = "1e5",
                       .enabled = false,
                       .gateway = "0012",
                       .attributes = {{"a,\"b\"", value}}};
    const std::vector<std::string> columns{"a,\"b\"", "other"};
    auto file = devices::table_header(columns);
    devices::append_table_row(file, device, "=east/01", columns);
    const auto text = base::decode_text(file)->text;
    const auto row = rows_of(text).at(0);
    BOOST_TEST((row.problem + row.name + row.group) == "-007=east/01");
    auto settings = device.settings;
    row.apply_to(settings);
    BOOST_TEST((settings == device.settings), value);
    BOOST_TEST(row.attributes.at(0).second == value);
    BOOST_TEST(devices::device_table::open(text)->unknown_columns().empty());
  }
}

BOOST_AUTO_TEST_CASE(a_placeholder_or_a_damaged_cell_is_no_secret) {
  for (const auto* cell :
       {"NULL",  "null",   "\"NULL\"",    "\\N",     "N/A",    "None",
        "-",     "'-",     "——",          "无",      "******", "7f3a****4b86",
        "••••",  "xxxxxx", "########",    "#N/A",    "'abc",   "'abc'",
        "‘0012", "*",      "1.23457e+15", "1.23E+08"}) {
    const auto row = rows_of("name,secret\na,"s + cell).at(0);
    BOOST_TEST(row.problem.starts_with("the secret "), cell);
    BOOST_TEST(row.secret.empty(), cell);
  }
}

BOOST_AUTO_TEST_CASE(the_marks_for_text_are_no_part_of_a_secret) {
  const std::pair<const char*, const char*> cases[] = {
    {"'0012345678901234", "0012345678901234"},
    {"'1234", "1234"},
    {"=\"0012\"", "0012"},
    {"\"=\"\"0012\"\"\"", "0012"},
    {"`0012", "0012"},
    {"\"\t0012\"", "0012"},
    {"''tis", "'tis"},
    {"it's", "it's"},
    {"-a*b**c", "-a*b**c"},
    {"nullable", "nullable"},
    {"\" a \"", " a "},
    {"", ""}};
  for (const auto& one : cases) {
    const auto row = rows_of("name,secret\na,"s + one.first).at(0);
    BOOST_TEST((row.problem + row.secret) == one.second);
  }
}

BOOST_AUTO_TEST_CASE(a_missing_value_becomes_no_name_group_or_attribute) {
  const auto rows = rows_of("name,group,gateway,certificate,attr.a\n"
                            "NULL,east,,,\n"
                            "a,N/A,,,\n"
                            "=\"007\",'None,NULL,\\N,NULL\n");
  BOOST_TEST(mentions(rows.at(0).problem, "placeholder \"NULL\""));
  BOOST_TEST(mentions(rows.at(1).problem, "placeholder \"N/A\""));
  const auto& row = rows.at(2);
  BOOST_TEST((row.problem + row.name + row.group) == "007None");
  BOOST_TEST((row.gateway == ""s && !row.fingerprint));
  BOOST_TEST(row.attributes.at(0).second.empty());
}

BOOST_AUTO_TEST_CASE(a_status_disables_a_device_or_is_a_presence_or_is_named) {
  const auto rows = rows_of("name,status,enabled\na,Disabled,\nb,已禁用,no\n"
                            "c,offline,false\nd,online,\ne,enabled,\n"
                            "f,stolen,\ng,disabled,true\n");
  for (std::size_t i = 0; i < 3; ++i)
    BOOST_TEST((rows.at(i).problem.empty() && rows.at(i).enabled == false), i);
  BOOST_TEST((rows.at(3).problem.empty() && !rows.at(3).enabled));
  BOOST_TEST((rows.at(4).enabled == true));
  BOOST_TEST(mentions(rows.at(5).problem, "\"stolen\" is unknown"));
  BOOST_TEST(mentions(rows.at(6).problem, "contradict"));
}

BOOST_AUTO_TEST_CASE(the_titles_of_aliyun_apply_unless_there_are_own_ones) {
  const auto row =
    rows_of("DeviceName,DeviceSecret,ProductKey\r\natm.6@e,7f3a,a1B2\r\n")
      .at(0);
  BOOST_TEST((row.name + '|' + row.secret + '|' + row.kind)
             == "atm.6@e|7f3a|a1B2");
  const auto both = "name,ProductKey,kind\na,a1B2,atm\n"s;
  BOOST_TEST(summary_of(both) == "a|atm|;");
  BOOST_TEST((devices::device_table::open(both)->unknown_columns()
              == std::vector{"ProductKey"s}));
}

BOOST_AUTO_TEST_SUITE_END()
