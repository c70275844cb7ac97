#include "server/process/user_eyes.hpp"

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

namespace troupe::server {

user_eyes::user_eyes(const std::string& data_directory) {
  struct stat about {};
  if (::geteuid() != 0 || ::stat(data_directory.c_str(), &about) != 0
      || about.st_uid == 0)
    return;
  const auto* const user = ::getpwuid(about.st_uid);
  if (user == nullptr)
    return;
  const std::string name{user->pw_name};
  // The groups first: without root's rights they stay as they are.
  if (::initgroups(name.c_str(), user->pw_gid) == 0
      && ::setegid(user->pw_gid) == 0 && ::seteuid(about.st_uid) == 0)
    name_ = name;
}

user_eyes::~user_eyes() {
  if (name_.empty())
    return;
  if (::seteuid(0) == 0 && ::setegid(0) == 0)
    ::initgroups("root", 0);
}

} // namespace troupe::server
