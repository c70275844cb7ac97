"""Selects tests, provides what they need, and runs them: see tests/README.md."""
