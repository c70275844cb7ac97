"""Servers that sinks write to, for the tests of sinks and dashboard, and for benchmarks."""
