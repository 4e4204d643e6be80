# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Encryption for recipients, in the format of age (age-encryption.org).

The library pyrage does the work. The program `age` does it if pyrage is missing or does not know a kind of key.
The host that makes backups needs public keys only.
"""

from __future__ import annotations

import contextlib
import io
import os
import queue
import re
import shlex
import shutil
import subprocess
import threading
import time
import typing as t

from .._base import programs
from .._base.accelerators import missed
from .._base.files import SECRET, decoded, read_text, unreadable
from .._base.pem import blocks
from .place import MissingStoreLibraryError, StoreError

_QUEUED = 16
_KINDS = (("age1tagpq1", "tagpq"), ("age1tag1", "tag"), ("age1", "x25519"), ("ssh-", "ssh"))
_SECRET_KEY = re.compile(r"""^[^\S\n]*["']?(AGE-(?:SECRET-KEY|PLUGIN)-[^\s"']+)""", re.MULTILINE | re.IGNORECASE)
# YAML folds lines into one. Then a second key of SSH would pass as the comment of the first.
_NEXT_KEY = re.compile(r"[\s,;]+(?=age1\w{50}|(?:ssh|ecdsa|sk)-\S+\s+AAAA)", re.IGNORECASE)
_PROGRAM = "the age binary 1.3 or later, which is not installed on this host"
#: A key is much smaller. So much fits into a pipe that nobody reads yet.
MOST_KEY = 60_000
_SECONDS = 60.0
# Each frame of a pack starts a process. A thousand of them are worth a hint.
_START_COST = 16 << 10
try:
    import pyrage
except ImportError:
    pyrage = None


def one_key_each(texts: t.Sequence[str]) -> list[str]:
    """The recipients that people gave, one in each text. A text may be a whole file of them, with comments.

    Raises StoreError for a text without any: the copies would not be encrypted, or not for its owner.
    """
    found = []
    for text in texts:
        lines = [line.strip() for line in text.replace("\ufeff", "").splitlines()]
        lines = [line for line in lines if line and not line.startswith("#")]
        if any(_NEXT_KEY.search(f" {line.partition('#')[2]}") for line in lines):
            raise _invalid(
                "recipients has a key in the # comment of another key. Move it to its own entry, or remove it"
            )
        keys = [key for line in lines for key in _NEXT_KEY.split(line)]
        if not keys:
            raise _invalid("recipients has an empty or comment-only entry. Specify a public key, or remove the entry")
        found += [key.partition("#")[0].strip().lower() if key.lower().startswith("age1") else key for key in keys]
    return found


def recipients_of(texts: t.Sequence[str]) -> list[t.Any]:
    """The public keys in these texts. If pyrage does not know one of them, the texts themselves, for `age`.

    Raises StoreError.
    """
    texts = [text.strip() for text in texts]
    if any("SECRET-KEY-" in text.upper() or "PRIVATE KEY" in text for text in texts):
        raise _invalid("recipients contains a private key. Specify the public key, which age-keygen -y prints")
    found = [_recipient(text) for text in texts]
    if None not in found:
        return found
    if has_age():
        try:
            list(through_age(_for(texts), []))
        except AgeError as exc:
            raise _invalid(f"recipients: age rejected the keys: {exc}") from None
        return texts
    if pyrage is None:
        raise MissingStoreLibraryError("pyrage")
    text = texts[found.index(None)]
    if text.startswith("age1"):
        raise _invalid(
            f"recipients: {text[:20]}... is mistyped or uses a newer key type. Newer types require {_PROGRAM}"
        )
    raise _invalid(f"recipients: {text[:20]!r}... is not a public key. Use age, ssh-ed25519 or ssh-rsa keys")


def _recipient(text: str) -> t.Any:
    kind = next((kind for start, kind in _KINDS if text.startswith(start)), "")
    try:
        return getattr(pyrage, kind).Recipient.from_str(text)
    except Exception:  # without the library, or an older one, there are no types to name
        return None


def identities_of(path: str | None, command: str | None = None) -> list[t.Any]:
    """The secret keys in a file, or that a command prints. If pyrage does not know one of them, their texts.

    Raises StoreError.
    """
    if not path and not command:
        return []
    where = "identity_command" if command else f"identity_file {path}"
    try:
        text = key_from(command) if command else read_text(path or "", SECRET, strict=False)
    except OSError as exc:
        raise StoreError(f"identity_file {unreadable(exc, named=True)}", error="invalid_options") from None
    if "age-encryption.org/v1" in text or "BEGIN AGE ENCRYPTED" in text:
        raise _invalid(f"The key from {where} is passphrase-protected. Decrypt it first: age --decrypt -o key.txt FILE")
    texts = [*(key.upper() for key in _SECRET_KEY.findall(text)), *(block.strip() for block in blocks(text))]
    if not texts or len(text) > MOST_KEY:
        raise _invalid(
            f"{where} provides no age or SSH private key. Use the private key from age-keygen or ssh-keygen, not the "
            "public key"
        )
    found = [_identity(text, where) for text in texts]
    if None not in found:
        return found
    if has_age():
        return texts
    if pyrage is None:
        raise MissingStoreLibraryError("pyrage")
    raise _invalid(f"The key from {where} is damaged or uses a newer key type. Newer types require {_PROGRAM}")


def _identity(text: str, where: str) -> t.Any:
    if pyrage is None:
        return None
    try:
        if text.startswith("-----BEGIN"):
            return pyrage.ssh.Identity.from_buffer(f"{text}\n".encode())
        return pyrage.x25519.Identity.from_str(text)
    except (pyrage.IdentityError, ValueError) as exc:
        if "decrypted first" in str(exc):
            raise _invalid(
                f"The SSH key from {where} is passphrase-protected. Remove the passphrase from a copy of the key: "
                "ssh-keygen -p -N '' -f COPY"
            ) from None
        if "unsupported key" in str(exc):
            raise _invalid(f"The SSH key from {where} has an unsupported type. Use an ed25519 or rsa key") from None
        return None


def _invalid(text: str) -> StoreError:
    return StoreError(f"{text}.", error="invalid_options")


def _for(texts: t.Sequence[str]) -> list[str]:
    return ["--encrypt", *(word for text in texts for word in ("-r", text))]


class _Pipe:
    """What one thread writes and another reads, with a bounded amount between them."""

    def __init__(self) -> None:
        self._chunks: queue.Queue[bytes | BaseException | None] = queue.Queue(_QUEUED)
        self._closed = threading.Event()

    def write(self, content: bytes) -> int:
        """Called by the library. Raises BrokenPipeError when nobody reads any more."""
        self._put(bytes(content))
        return len(content)

    def flush(self) -> None:
        """Called by the library."""

    def _put(self, item: bytes | BaseException | None) -> None:
        while not self._closed.is_set():
            with contextlib.suppress(queue.Full):
                self._chunks.put(item, timeout=0.2)
                return
        raise BrokenPipeError

    def run(self, work: t.Callable[[], None]) -> None:
        """Do the work that writes, and hand over how it ended."""
        try:
            work()
        except BaseException as exc:  # it is raised in the thread that reads
            with contextlib.suppress(BrokenPipeError):
                self._put(exc)
        else:
            with contextlib.suppress(BrokenPipeError):
                self._put(None)

    def read_all(self) -> t.Iterator[bytes]:
        """What was written, to its end."""
        try:
            while True:
                item = self._chunks.get()
                if item is None:
                    return
                if isinstance(item, BaseException):
                    raise item
                yield item
        finally:
            self._closed.set()


class _Reader:
    """Chunks as a file. `failure`: the error that ended them, because the library raises another one."""

    def __init__(self, chunks: t.Iterator[bytes]) -> None:
        self._chunks = chunks
        self.failure: BaseException | None = None
        self._rest = memoryview(b"")

    def read(self, size: int = -1) -> bytes:
        """At most `size` bytes; nothing at the end."""
        if not self._rest:
            try:
                self._rest = memoryview(next(self._chunks, b""))
            except BaseException as exc:
                self.failure = exc
                raise
        size = len(self._rest) if size < 0 else size
        part, self._rest = self._rest[:size], self._rest[size:]
        return bytes(part)


def _piped(work: t.Callable[[_Reader, _Pipe], None], chunks: t.Iterable[bytes]) -> t.Iterator[bytes]:
    reader, pipe = _Reader(iter(chunks)), _Pipe()

    def run() -> None:
        try:
            work(reader, pipe)
        except BaseException as exc:
            raise reader.failure or exc from None

    threading.Thread(target=pipe.run, args=(run,), daemon=True).start()
    yield from pipe.read_all()


def encrypted(chunks: bytes | t.Iterable[bytes], recipients: t.Sequence[t.Any]) -> t.Iterator[bytes]:
    """The chunks, encrypted so that each of the recipients can read them. Raises StoreError."""
    try:
        if isinstance(recipients[0], str):
            yield from through_age(_for(recipients), [chunks] if isinstance(chunks, bytes) else chunks)
        elif isinstance(chunks, bytes):
            yield pyrage.encrypt(chunks, recipients)  # a thread would cost more than a small frame
        else:
            yield from _piped(lambda reader, pipe: pyrage.encrypt_io(reader, pipe, recipients), chunks)
    except (AgeError, getattr(pyrage, "EncryptError", AgeError)) as exc:
        raise StoreError(f"Cannot encrypt the data: {exc}. Run again.") from None


def _decrypt(reader: _Reader | io.BytesIO, pipe: _Pipe | io.BytesIO, identities: t.Sequence[t.Any]) -> None:
    try:
        pyrage.decrypt_io(reader, pipe, identities)
    except OSError as exc:  # so the library reports damage after the header
        raise AgeError(str(exc)) from None


def decrypted(chunks: bytes | t.Iterable[bytes], identities: t.Sequence[t.Any]) -> t.Iterator[bytes]:
    """The chunks, decrypted. Raises StoreError for a wrong key and for damaged content."""
    try:
        if isinstance(identities[0], str):
            yield from through_age(["--decrypt"], [chunks] if isinstance(chunks, bytes) else chunks, identities)
        elif isinstance(chunks, bytes):
            _decrypt(io.BytesIO(chunks), plain := io.BytesIO(), identities)
            yield plain.getvalue()
        else:
            yield from _piped(lambda reader, pipe: _decrypt(reader, pipe, identities), chunks)
    except (AgeError, getattr(pyrage, "DecryptError", AgeError)) as exc:
        if "No matching keys" in str(exc) or "no identity matched" in str(exc):
            raise StoreError(
                "This key cannot decrypt the backup. Use the private key of one of its recipients.", error="wrong_key"
            ) from None
        raise StoreError(f"The encrypted content is damaged: {exc}.", error="backup_invalid") from None


def can_open(recipients: t.Sequence[str], identities: t.Sequence[t.Any]) -> bool:
    """Whether the keys open what is encrypted for `recipients`. It tries a probe, so no damage can mislead it."""
    # One at a time: this host may lack the plugin for another person's key.
    for recipient in recipients if identities else ():
        with contextlib.suppress(StoreError):
            return any(list(decrypted(list(encrypted([b"probe"], recipients_of([recipient]))), identities)))
    return not recipients


# ------------------------------------------------------------
# Runs programs that handle keys: commands that print one, and `age` for what the library pyrage cannot do.
#
# Secret keys never go through a file or a command line, and no error shows what a command printed.


class AgeError(Exception):
    """What `age` says about a failure."""


def key_from(command: str) -> str:
    """What a command prints. Raises StoreError after a minute, or if it prints too much."""
    try:
        code, content = programs.run(shlex.split(command), _SECONDS, MOST_KEY)
    except TimeoutError:
        raise _refused(f"timed out after {_SECONDS:.0f} s. It must not prompt for input") from None
    except (OSError, ValueError, IndexError) as exc:
        reason = exc.strerror if isinstance(exc, OSError) else exc
        raise _refused(f"cannot be started ({reason}). Specify an executable and its arguments") from None
    if len(content) > MOST_KEY:
        raise _refused(f"printed more than {MOST_KEY} bytes. It must print only the key")
    if code:
        raise _refused(f"failed with exit code {code}. Run it on this host, as the same user, to see the reason")
    return decoded(content, "identity_command", strict=False)


def _refused(text: str) -> StoreError:
    return StoreError(f"identity_command {text}.", error="invalid_options")


def has_age() -> bool:
    """Whether the program `age` is installed."""
    return shutil.which("age") is not None


def through_age(
    arguments: t.Sequence[str], chunks: t.Iterable[bytes], secrets: t.Sequence[str] = ()
) -> t.Iterator[bytes]:
    """What `age` makes of the chunks. It reads each of the `secrets` from a pipe.

    Raises AgeError, and StoreError if it makes no progress for a minute.
    """
    missed["pyrage"] += 0 if pyrage else _START_COST
    pipes = [_filled(secret) for secret in secrets]
    try:
        process: t.Any = programs.start(
            ["age", *arguments, *(word for pipe in pipes for word in ("-i", f"/dev/fd/{pipe}"))],
            stdin=subprocess.PIPE,
            stderr=subprocess.PIPE,
            pass_fds=pipes,
        )
    finally:
        for pipe in pipes:
            os.close(pipe)
    failed: list[BaseException] = []
    # Since when age keeps this process waiting. A slow source of the chunks is not its fault.
    moved, awaits_source = time.monotonic(), True

    def feed() -> None:
        nonlocal moved, awaits_source
        try:
            with process.stdin as into:
                for chunk in chunks:
                    moved, awaits_source = time.monotonic(), False
                    into.write(chunk)
                    into.flush()
                    awaits_source = True
        except BrokenPipeError:
            pass  # It has ended, and its exit code says why.
        except BaseException as exc:  # it is raised in the thread that reads
            failed.append(exc)
        moved, awaits_source = time.monotonic(), False

    def overdue() -> bool:
        return not awaits_source and time.monotonic() > moved + _SECONDS

    feeder = threading.Thread(target=feed, daemon=True)
    feeder.start()
    with process.stdout, process.stderr:
        try:
            for part in programs.output(process, process.stdout, overdue):
                yield part
                moved = time.monotonic()
        except TimeoutError:
            raise _invalid(
                f"age made no progress for {_SECONDS:.0f} s. Its plugin runs non-interactively, so it must not wait "
                "for a PIN or a touch"
            ) from None
        finally:
            programs.kill(process)
        feeder.join()
        if failed:
            raise failed[0]
        if process.returncode:
            said = next(programs.output(process, process.stderr, overdue), b"").decode("utf-8", "replace")
            reason = said.partition("\n")[0].removeprefix("age: error: ")[:300]
            if "in FIPS" in reason:  # otherwise an intact backup would count as damaged
                raise _invalid(
                    f"age runs in FIPS mode, and its format needs algorithms that FIPS does not approve ({reason}). "
                    "If your policy permits them, install pyrage or an age binary without FIPS mode. Otherwise omit "
                    "recipients for new backups, and let the store or the disk encrypt them"
                )
            raise AgeError(reason)


def _filled(text: str) -> int:
    reading, writing = os.pipe()
    os.write(writing, text.encode())
    os.close(writing)
    return reading
