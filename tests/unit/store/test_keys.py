# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keys: the library and the program `age` read each other's files, and a command for a key has a time limit."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pyrage
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._store import age
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import StoreError
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519, rsa

from servers import binaries
from tools.saving import COMMENTED, PASTED, SAVED

CHUNKS = [bytes([number]) * 100_000 for number in range(30)]


def test_library_and_program_read_each_others_files(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", f"{binaries.age().parent}:{os.environ['PATH']}")
    key = pyrage.x25519.Identity.generate()
    texts = [str(key.to_public())]
    by_library = list(age.encrypted(CHUNKS, age.recipients_of(texts)))
    own = age.identities_of(None, f"echo {key}")
    monkeypatch.setattr(age, "pyrage", None)
    assert b"".join(age.decrypted(by_library, age.identities_of(None, f"echo {key}"))) == b"".join(CHUNKS)
    by_program = list(age.encrypted(CHUNKS, age.recipients_of(texts)))
    with pytest.raises(StoreError, match="damaged"):
        list(age.decrypted([*by_program[:-1], by_program[-1][:-1]], age.identities_of(None, f"echo {key}")))
    monkeypatch.undo()
    assert b"".join(age.decrypted(by_program, own)) == b"".join(CHUNKS)


def test_a_failing_source_ends_the_program(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", f"{binaries.age().parent}:{os.environ['PATH']}")

    def broken() -> Iterator[bytes]:
        yield b"x" * 100_000
        raise KeyError("source")

    with pytest.raises(KeyError):
        list(age.through_age(["--encrypt", "-r", str(pyrage.x25519.Identity.generate().to_public())], broken()))


def test_a_failing_source_says_why_itself() -> None:
    """The library turns every error into one of its own, as if the content were damaged."""
    key = pyrage.x25519.Identity.generate()
    keys = [key.to_public()]
    whole = list(age.encrypted(CHUNKS, keys))

    def broken(chunks: list[bytes]) -> Iterator[bytes]:
        yield from chunks[:2]
        raise StoreError("the store cannot be reached", error="store_unreachable")

    for result in (age.encrypted(broken(CHUNKS), keys), age.decrypted(broken(whole), [key])):
        with pytest.raises(StoreError, match=r"^the store cannot be reached$"):
            list(result)


def test_a_program_that_fails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "age").write_text("#!/bin/sh\necho 'age: error: out of memory' >&2\nexit 1\n", encoding="utf-8")
    (tmp_path / "age").chmod(0o700)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    with pytest.raises(StoreError, match=r"encrypt.*: out of memory"):
        list(age.encrypted(CHUNKS, ["age1pq1..."]))


def test_a_command_that_does_not_end(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(age, "_SECONDS", 0.2)
    with pytest.raises(StoreError, match="identity_command timed out"):
        age.key_from("sh -c 'sleep 600 & sleep 600'")


def test_a_secret_key_is_no_recipient() -> None:
    with pytest.raises(StoreError, match=r"private key.*public key") as refused:
        age.recipients_of([str(pyrage.x25519.Identity.generate())])
    assert "AGE-" not in str(refused.value)


@pytest.fixture
def no_program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))


@pytest.mark.usefixtures("no_program")
@pytest.mark.parametrize(
    ("text", "words"), [("age1pq1abc", "mistyped.*newer key type"), ("hello", r"'hello'.*not a public key")]
)
def test_an_unknown_recipient_says_what_it_needs(text: str, words: str, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(StoreError, match=words):
        age.recipients_of([text])
    monkeypatch.setattr(age, "pyrage", None)
    with pytest.raises(StoreError, match="pyrage is not installed"):
        age.recipients_of([text])


@pytest.mark.usefixtures("no_program")
@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("age-encryption.org/v1\n-> scrypt", r"passphrase.*age --decrypt"),
        ("# public key: age1abc", "no age or SSH private key"),
        ("AGE-SECRET-KEY-1CUT", r"damaged.*newer key type"),
    ],
)
def test_a_key_that_cannot_be_used_is_not_shown(tmp_path: Path, text: str, words: str) -> None:
    (tmp_path / "key").write_text(text, encoding="utf-8")
    with pytest.raises(StoreError, match=words) as refused:
        age.identities_of(str(tmp_path / "key"))
    assert text not in refused.value.message


@pytest.mark.usefixtures("no_program")
def test_a_key_needs_the_library_or_the_program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "key").write_text(str(pyrage.x25519.Identity.generate()), encoding="utf-8")
    monkeypatch.setattr(age, "pyrage", None)
    with pytest.raises(StoreError, match="pyrage is not installed"):
        age.identities_of(str(tmp_path / "key"))


def test_another_key_is_no_damage() -> None:
    data = list(age.encrypted([b"x"], [pyrage.x25519.Identity.generate().to_public()]))
    with pytest.raises(StoreError) as refused:
        list(age.decrypted(data, [pyrage.x25519.Identity.generate()]))
    assert refused.value.error == "wrong_key"


def pair(kind: str) -> tuple[str, str]:
    """The texts of a secret key's file and of the public key."""
    if kind == "age":
        own = pyrage.x25519.Identity.generate()
        return f"# public key: {own.to_public()}\n{own}\n", str(own.to_public())
    key = rsa.generate_private_key(65537, 2048) if kind == "rsa" else ed25519.Ed25519PrivateKey.generate()
    secret = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.OpenSSH, serialization.NoEncryption()
    )
    public = key.public_key().public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH)
    return secret.decode(), f"{public.decode()} on call"


@pytest.mark.parametrize("program", [False, True])
@pytest.mark.parametrize("kind", ["age", "ed25519", "rsa"])
def test_a_key_opens_however_it_was_saved(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, kind: str, program: bool
) -> None:
    secret, public = pair(kind)
    closed = list(age.encrypted([b"data"], age.recipients_of([public])))
    monkeypatch.setenv("PATH", f"{binaries.age().parent}:{os.environ['PATH']}" if program else str(tmp_path))
    if program:
        monkeypatch.setattr(age, "pyrage", None)
    more = {**COMMENTED, "lower case": lambda text: text.lower().encode()} if kind == "age" else PASTED
    for way, save in {**SAVED, **more}.items():
        (tmp_path / "key").write_bytes(save(secret))
        assert b"".join(age.decrypted(closed, age.identities_of(str(tmp_path / "key")))) == b"data", way


@pytest.mark.parametrize("between", ["\n", "\r\n  ", " ", "; ", "\n\n# the safe\n"])
@pytest.mark.parametrize("kinds", [("age", "age"), ("ed25519", "ed25519"), ("ed25519", "age")])
def test_each_recipient_in_one_text_counts(kinds: tuple[str, str], between: str) -> None:
    keys = [pair(kind)[1] for kind in kinds]
    assert age.one_key_each([between.join(keys) + "\n"]) == keys


@pytest.mark.parametrize("text", ["", " \n", "# public key: age1abc"])
def test_an_empty_recipient_does_not_switch_encryption_off(text: str) -> None:
    with pytest.raises(StoreError, match=r"recipients .*empty.*comment"):
        age.one_key_each([text])


@pytest.mark.parametrize("kind", ["age", "ed25519"])
def test_a_key_in_a_comment_is_not_taken_for_a_recipient(kind: str) -> None:
    """Or it is the next line, which YAML has folded. Nobody can tell."""
    new, old = pair(kind)[1], pair(kind)[1]
    with pytest.raises(StoreError, match=r"recipients .*# comment"):
        age.one_key_each([f"{new} # was {old}"])
    assert age.one_key_each([f"{new}\n# was {old}"]) == [new]
