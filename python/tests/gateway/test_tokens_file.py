"""What a tokens file may contain."""

import hashlib
import json

import pytest

from pgbaton.http import Settings, read_tokens
from pgbaton.http._settings import Caller

DIGEST = "a" * 64


@pytest.mark.parametrize("role", ["none", "", "none\0x", "r" * 64])
def test_a_name_that_would_select_another_role_is_refused(tmp_path, role):
    file = tmp_path / "tokens.toml"
    file.write_text(f'[former]\nsha256 = "{DIGEST}"\nrole = {json.dumps(role)}\n')
    with pytest.raises(ValueError, match=r"former.*cannot be the name"):
        read_tokens(file)
    with pytest.raises(ValueError, match="cannot be the name"):
        Caller("former", role)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be"])
def test_a_file_saved_on_windows(tmp_path, encoding):
    file = tmp_path / "tokens.toml"
    file.write_text(
        f'\n[shop]\nsha256 = "{DIGEST.upper()}"\nrole = "köln"', encoding, newline="\r\n"
    )
    assert read_tokens(file) == {DIGEST: Caller("shop", "köln")}


def test_a_token_is_looked_up_as_bytes():
    caller = Caller("shop")
    settings = Settings("", callers={hashlib.sha256("clé".encode()).hexdigest(): caller})
    assert settings.caller_of("clé".encode()) is caller
    assert settings.caller_of(b"other") is None
    with pytest.raises(TypeError, match="token must be bytes"):
        settings.caller_of("clé")
