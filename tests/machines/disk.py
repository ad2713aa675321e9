"""An ext4 disk that loses unflushed writes when its power is cut."""

import fcntl
import os
import pathlib
import struct
import subprocess

import namespace

EXT4_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2
# The image is sparse.
SIZE = "64G"


class Disk:
    def __init__(self, image: pathlib.Path, mount_point: pathlib.Path) -> None:
        """The new disk has a copy of the files at the mount point, and is mounted over them."""
        self._image = image
        self._mount_point = mount_point
        subprocess.run(["mkfs.ext4", "-q", "-m0", "-J", "size=64", "-d", mount_point, image, SIZE], check=True, stdout=subprocess.DEVNULL)
        self._mount()

    def cut_power(self) -> None:
        folder = os.open(self._mount_point, os.O_RDONLY)
        try:
            # On a folder of the host, this call would stop the host's own file system.
            assert os.fstat(folder).st_dev == self._device, f"{self._mount_point} is no longer the machine's disk"
            fcntl.ioctl(folder, EXT4_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        finally:
            os.close(folder)
        self._has_power = False

    def power_on(self) -> None:
        if self._has_power:
            return
        subprocess.run(["umount", "--lazy", self._mount_point], check=True)
        # Other mount namespaces can keep the stopped file system and its loop device alive, so the disk continues in a new file.
        copy = self._image.with_suffix(".copy")
        subprocess.run(["cp", "--sparse=always", self._image, copy], check=True)
        copy.replace(self._image)
        self._mount()

    def _mount(self) -> None:
        namespace.require_own()
        subprocess.run(["mount", "-o", "loop,noinit_itable", self._image, self._mount_point], check=True)
        self._device = self._mount_point.stat().st_dev
        self._has_power = True
