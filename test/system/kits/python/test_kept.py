import pytest


def test_kept(polymq):
    pytest.fail("on purpose")
