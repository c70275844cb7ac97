#pragma once
// Connections and figures that the loads of the HTTP API have in common.

#include <string>
#include <string_view>

/// To this machine. @throws std::runtime_error
int connect_to(int port);
void write_all(int fd, std::string_view data);
/// @returns false: there is nothing now. @throws std::runtime_error at the end
bool read_some(int fd, std::string& to);
/// Seconds of processor time that a process has had.
double cpu_of(int pid);
/// Bytes of the answer at the front; 0: it is not whole.
std::size_t answer_size(const std::string& in);
/// With the headers that all have.
std::string post_of(std::string_view path, std::string_view key,
                    std::string_view body);
