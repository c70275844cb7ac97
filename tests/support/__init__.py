"""Helpers that tests of more than one folder use."""

from tests.support import guards

guards.install()
