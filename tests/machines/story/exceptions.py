"""Everything in which the story differs from a user's installation. No setting of pryvd is changed.

The test has no Internet access:
- apt installs from a folder of Debian's packages (bare.sh). As on a system that installs no recommended packages, podman comes
  with CNI instead of netavark. The folder has runc instead of crun.
- The base images are made from the host's programs (images.sh), and are on the laptop instead of in a registry.
- The certificate authority is Pebble, which 'https enable' selects with two options. Host names are in /etc/hosts,
  except in test_visitors.py.

The machines are containers that share the host's kernel:
- A pulled plug drops the unflushed writes in /var/lib, but keeps those in other folders.
- If the kernel lacks WireGuard, 'cluster create' installs wireguard-go.
- If the machines have no memory controller, the previews are created without '--memory'. The host limits the memory of
  the service that overloads them.
- The engines need the settings below.
"""

MACHINE_ENGINE = """[containers]
# A machine cannot raise these limits above those of the test.
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
# On a host with control groups of version 1, the machines have no controllers.
pids_limit = 0
"""

# The machines must not look for the base images on Docker Hub.
MACHINE_REGISTRIES = """[[registry]]
location = "docker.io"
blocked = true
"""

# The laptop is not a booted machine. Its engine keeps out of the host's folders and control groups.
LAPTOP_ENGINE = ("BUILDAH_ISOLATION=chroot exec {podman} --root ~/engine --runroot ~/engine-run --tmpdir ~/engine-tmp "
                 '--network-config-dir ~/engine-networks --cgroup-manager cgroupfs --events-backend none "$@"')
