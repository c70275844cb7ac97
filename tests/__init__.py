"""The tests. They import their helpers from the repository root: see support/README.md."""
