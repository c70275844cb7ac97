// A node of a promoted site sets its data aside, also across crashes.

#include "base/whole_file.hpp"
#include "server/membership/rejoin_file.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(rejoin_file_test)

using namespace troupe;
using std::filesystem::exists;

namespace {

struct superseded_directory {
  superseded_directory() {
    for (const auto* name :
         {"format", "log.db", "state.db", "superseded", "audit.jsonl"})
      base::replace_file(path / name, "old");
  }

  test::temporary_directory directory;
  std::filesystem::path path = directory.path();
  cluster::members::known_node contact{cluster::links::node_id{4}, "d", "d:7"};
};

} // namespace

BOOST_FIXTURE_TEST_CASE(the_old_data_moves_once_and_the_new_data_never,
                        superseded_directory) {
  BOOST_TEST(server::set_data_aside(path).empty());
  server::begin_rejoin(path, contact);
  const auto folder = server::set_data_aside(path);
  // A crash leaves any first part of the files moved, and `format` is the last.
  for (const auto* name : {"superseded", "format"})
    std::filesystem::rename(folder / name, path / name);
  BOOST_TEST((server::set_data_aside(path) == folder));
  for (const auto* name : {"format", "log.db", "state.db", "superseded"})
    BOOST_TEST((exists(folder / name) && !exists(path / name)), name);
  BOOST_TEST(exists(path / "audit.jsonl"));

  base::replace_file(path / "log.db", "new");
  BOOST_TEST(server::set_data_aside(path).empty());
  BOOST_TEST(base::read_whole_file(path / "log.db", 9) == "new");
  BOOST_TEST(base::read_whole_file(folder / "log.db", 9) == "old");
  BOOST_TEST((server::read_rejoin_contact(path) == contact));
  server::end_rejoin(path);
  BOOST_TEST(!server::read_rejoin_contact(path).has_value());
}

BOOST_FIXTURE_TEST_CASE(a_damaged_file_moves_nothing, superseded_directory) {
  base::replace_file(path / "rejoin", "../elsewhere");
  BOOST_CHECK_THROW(server::set_data_aside(path),
                    std::filesystem::filesystem_error);
  BOOST_TEST(exists(path / "log.db"));
}

BOOST_AUTO_TEST_SUITE_END()
