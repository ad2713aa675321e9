"""Keeps the mounts of test machines away from the host, so that a killed test leaves none behind."""

import ctypes
import os
import subprocess

CLONE_NEWNS = 0x20000


def _current() -> str:
    return os.readlink("/proc/thread-self/ns/mnt")


_HOST = _current()


def enter() -> None:
    """Moves this thread to a mount namespace of its own, unless it has one. Later threads and processes inherit it."""
    if _current() != _HOST:
        return
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS):
        raise OSError(ctypes.get_errno(), "cannot create a mount namespace")
    require_own()
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    # Named network namespaces are mounts in this folder.
    subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "netns", "/run/netns"], check=True)


def require_own() -> None:
    assert _current() != _HOST, "this would change the mounts of the host"
