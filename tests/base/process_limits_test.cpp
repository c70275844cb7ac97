// The limits of cgroups, read from trees as the kernel shows them.

#include "base/process_limits.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>

#include <sched.h>
#include <thread>

BOOST_AUTO_TEST_SUITE(process_limits_test)

namespace {

constexpr auto v1_unlimited = "9223372036854771712";

struct fake_system {
  fake_system() { write("proc/meminfo", "MemTotal:  8000 kB\nMemFree:  1 kB"); }

  void write(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories((root / name).parent_path());
    root.write(name, text + '\n');
  }

  void write_group(const std::string& name, const std::string& text) const {
    write("sys/fs/cgroup/" + name, text);
  }

  void join_v2(const std::string& group) const {
    write("proc/self/cgroup", "0::" + group);
    write("proc/self/mountinfo",
          "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
          "30 22 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw");
  }

  /// @param top  The group that is mounted, as mountinfo spells it.
  void join_v1(const std::string& group, const std::string& top = "/") const {
    write("proc/self/cgroup", "5:cpuset:/other\n4:memory:" + group
                                + "\n3:cpu,cpuacct:" + group + "\n0::/");
    const auto mount = [&](const std::string& controllers) {
      return "31 30 0:27 " + top + " /sys/fs/cgroup/" + controllers
             + " rw - cgroup cgroup rw," + controllers + '\n';
    };
    write("proc/self/mountinfo",
          mount("cpuset") + mount("memory") + mount("cpu,cpuacct"));
  }

  void set_v1_quota(const std::string& group, const std::string& quota) const {
    write_group("cpu,cpuacct/" + group + "/cpu.cfs_quota_us", quota);
    write_group("cpu,cpuacct/" + group + "/cpu.cfs_period_us", "100000");
  }

  std::uint64_t memory() const {
    return troupe::base::usable_memory(root.path());
  }

  /// Returns 0 if there is no quota.
  std::uint64_t quota() const {
    return troupe::base::read_cgroup_limits(root.path()).cores.value_or(0);
  }

  troupe::test::temporary_directory root;
};

} // namespace

BOOST_FIXTURE_TEST_CASE(without_cgroups_the_machine_is_the_limit, fake_system) {
  BOOST_TEST(memory() == 8'192'000U);
  BOOST_TEST(troupe::base::usable_cores(root.path())
             == troupe::base::allowed_cores().size());
}

BOOST_FIXTURE_TEST_CASE(v2_takes_the_lowest_limit_up_to_the_root, fake_system) {
  join_v2("/a.slice/b:c.service");
  write_group("a.slice/b:c.service/memory.max", "max");
  write_group("a.slice/b:c.service/cpu.max", "max 100000");
  write_group("other.slice/memory.max", "1");
  BOOST_TEST(memory() == 8'192'000U);
  BOOST_TEST(quota() == 0U);
  write_group("a.slice/b:c.service/memory.max", "5000");
  write_group("a.slice/b:c.service/cpu.max", "400000 100000");
  BOOST_TEST(memory() == 5'000U);
  BOOST_TEST(quota() == 4U);
  write_group("a.slice/memory.max", "4000");
  write_group("a.slice/cpu.max", "125000 50000");
  BOOST_TEST(memory() == 4'000U);
  BOOST_TEST(quota() == 3U);
}

BOOST_FIXTURE_TEST_CASE(v2_in_a_container_limits_the_cores, fake_system) {
  join_v2("/");
  write_group("cpu.max", "50000 100000");
  BOOST_TEST(troupe::base::usable_cores(root.path()) == 1U);
  write_group("cpu.max", "900000000 100000");
  BOOST_TEST(troupe::base::usable_cores(root.path())
             == troupe::base::allowed_cores().size());
}

BOOST_FIXTURE_TEST_CASE(v1_takes_the_lowest_limit_up_to_the_root, fake_system) {
  join_v1("/a/b");
  write_group("memory/a/b/memory.limit_in_bytes", v1_unlimited);
  set_v1_quota("a/b", "-1");
  set_v1_quota("other", "100000");
  BOOST_TEST(memory() == 8'192'000U);
  BOOST_TEST(quota() == 0U);
  write_group("memory/a/memory.limit_in_bytes", "4000");
  write_group("memory/a/memory.use_hierarchy", "1");
  set_v1_quota("a", "200000");
  BOOST_TEST(memory() == 4'000U);
  BOOST_TEST(quota() == 2U);
  write_group("memory/a/memory.use_hierarchy", "0");
  BOOST_TEST(memory() == 8'192'000U);
}

BOOST_FIXTURE_TEST_CASE(v1_in_a_container_has_its_group_on_top, fake_system) {
  join_v1("/pods/a\\x2db", "/pods/a\\134x2db");
  write_group("memory/memory.limit_in_bytes", "5000");
  set_v1_quota(".", "150000");
  BOOST_TEST(memory() == 5'000U);
  BOOST_TEST(quota() == 2U);
  write_group("memory/memory.stat", "rss 1\nhierarchical_memory_limit 3000");
  BOOST_TEST(memory() == 3'000U);
}

BOOST_FIXTURE_TEST_CASE(a_mount_of_another_group_sets_no_limit, fake_system) {
  join_v1("/pods/ab", "/pods/a");
  write_group("memory/memory.limit_in_bytes", "5000");
  set_v1_quota(".", "100000");
  BOOST_TEST(memory() == 8'192'000U);
  BOOST_TEST(quota() == 0U);
}

BOOST_FIXTURE_TEST_CASE(malformed_files_set_no_limit, fake_system) {
  join_v2("/");
  for (const auto* text : {"", "x y", "100000", "100000 0", "-5 100000"}) {
    write_group("cpu.max", text);
    BOOST_TEST(quota() == 0U);
  }
  write("proc/self/mountinfo", "- cgroup2 a b\n1 2 3 4 5 6 -");
  write("proc/meminfo", "MemTotal:");
  BOOST_TEST(memory() == 0U);
}

BOOST_AUTO_TEST_CASE(only_the_cores_of_the_affinity_are_allowed) {
  const std::vector<int> last{troupe::base::allowed_cores().back()};
  std::vector<int> allowed;
  std::thread{[&] {
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(static_cast<std::size_t>(last.front()), &one);
    ::sched_setaffinity(0, sizeof one, &one);
    allowed = troupe::base::allowed_cores();
  }}.join();
  BOOST_TEST(allowed == last, boost::test_tools::per_element());
}

BOOST_AUTO_TEST_SUITE_END()
