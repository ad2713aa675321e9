"""Modifies a folder at random, as a service would, and compares two folders.

  changing_tree.py make SEED FOLDER       fills the folder
  changing_tree.py change SEED FOLDER     changes it until this program is killed
  changing_tree.py compare A B            prints the differences; exits with code 1 if there are any
"""
import ctypes, mmap, os, random, shutil, socket, stat, struct, sys, time

LIBC = ctypes.CDLL(None, use_errno=True)
PUNCH, KEEP_SIZE = 2, 1
SIZES = [0, 1, 5, 5, 5, 4096, 4096, 5000, 70_000, 300_000]
TIMES = [1, 1_000_000_000, 1_700_000_000, 1_700_000_000]
NAMES = [b"a", b"b", b"c", b"d", b"log", b"-rf", b"a b", b"caf\xe9 \n\t\"x'", b"*", b"\xff\xfe", b"x" * 250, b".hidden", b"$(id)"]
FEWEST, MOST = 60, 120


class Tree:
    def __init__(self, seed, folder):
        self.random, self.folder, self.mapped = random.Random(seed), os.fsencode(folder), []
        self.moved = set()

    def entries(self):
        """All paths, and those of plain files and of folders."""
        every, files, folders = [], [], [self.folder]
        for at, below, plain in os.walk(self.folder):
            for name in below + plain:
                path = at + b"/" + name
                mode = os.lstat(path).st_mode
                every.append(path)
                (files if stat.S_ISREG(mode) else folders if stat.S_ISDIR(mode) else []).append(path)
        own = self.folder + b"/.pryvd-home"
        return [p for p in every if p != own], [p for p in files if p != own], folders

    def content(self, size):
        return self.random.randbytes(size) if self.random.random() < 0.8 else bytes(size)

    def new(self):
        folder = self.random.choice(self.folders)
        return folder + b"/" + self.random.choice(NAMES) + (b"%d" % self.random.randrange(9) if self.random.random() < 0.5 else b"")

    def write(self, path, content, mode="wb"):
        # The path may now be a named pipe, and opening one would block until there is a reader.
        with open(path, mode, opener=lambda name, flags: os.open(name, flags | os.O_NONBLOCK, 0o666)) as f:
            f.write(content)

    # The operations, each chosen with a probability proportional to its weight.

    def create(self):
        self.write(self.new(), self.content(self.random.choice(SIZES)))

    def replace(self):
        """Editors and databases replace files in this way."""
        victim = self.random.choice(self.files)
        self.write(victim + b"~"[:250 - len(os.path.basename(victim))], self.content(self.random.choice(SIZES)))
        os.rename(victim + b"~"[:250 - len(os.path.basename(victim))], victim)

    def replace_alike(self):
        """Changes the content but keeps the size and modification time, as 'tar x' and 'cp -p' can."""
        victim = self.random.choice(self.files)
        was = os.lstat(victim)
        temporary = os.path.dirname(victim) + b"/.new"
        self.write(temporary, self.random.randbytes(was.st_size))
        os.utime(temporary, ns=(was.st_atime_ns, was.st_mtime_ns))
        os.rename(temporary, victim)

    def overwrite_alike(self):
        victim = self.random.choice(self.files)
        was = os.lstat(victim)
        self.write(victim, self.random.randbytes(was.st_size), "r+b")
        os.utime(victim, ns=(was.st_atime_ns, was.st_mtime_ns))

    def patch(self):
        with open(self.random.choice(self.files), "r+b") as f:
            f.seek(self.random.randrange(200_000))
            f.write(self.random.randbytes(self.random.choice([1, 50, 9_000])))

    def append(self):
        self.write(self.random.choice(self.files), b"one more line\n", "ab")

    def resize(self):
        os.truncate(self.random.choice(self.files), self.random.choice(SIZES + [2_000_000]))

    def punch(self):
        with open(self.random.choice(self.files), "r+b") as f:
            LIBC.fallocate(f.fileno(), PUNCH | KEEP_SIZE, ctypes.c_long(4096), ctypes.c_long(60_000))

    def map(self):
        """Maps a file, so that later writes change it without a system call."""
        path = self.random.choice(self.files)
        if os.lstat(path).st_size:
            with open(path, "r+b") as f:
                self.mapped = self.mapped[-5:] + [mmap.mmap(f.fileno(), 0)]

    def write_mapped(self):
        for pages in self.mapped:
            # Mapped pages beyond the end of a truncated file cannot be written.
            if pages.size() >= len(pages):
                pages[self.random.randrange(len(pages))] = self.random.randrange(256)

    def link(self):
        os.link(self.random.choice(self.files), self.new(), follow_symlinks=False)

    def link_over(self):
        temporary = self.random.choice(self.folders) + b"/.link"
        os.link(self.random.choice(self.files), temporary, follow_symlinks=False)
        os.rename(temporary, self.random.choice(self.files))
        if os.path.lexists(temporary):
            os.unlink(temporary)

    def unlink(self):
        os.unlink(self.random.choice(self.files))

    def rename(self):
        os.rename(self.random.choice(self.files), self.new())

    def move_once(self, *folders):
        """Moves each folder at most once, because the copy does not support a folder that moves away and back during one pass."""
        inodes = {os.lstat(f).st_ino for f in folders}
        fresh = not inodes & self.moved
        self.moved |= inodes
        return fresh

    def rename_folder(self):
        folder, to = self.random.choice(self.folders[1:]), self.new()
        if self.move_once(folder):
            os.rename(folder, to)

    def swap(self):
        """Simulates a new release that replaces the old one."""
        first, second = self.random.choice(self.folders[1:]), self.random.choice(self.folders[1:])
        if not (first + b"/").startswith(second + b"/") and not (second + b"/").startswith(first + b"/") and self.move_once(first, second):
            os.rename(first, self.folder + b"/.swap")
            os.rename(second, first)
            os.rename(self.folder + b"/.swap", second)

    def folder_or_file(self):
        """Replaces a folder with a file, or a file with a folder."""
        path = self.random.choice(self.every)
        was_folder = stat.S_ISDIR(os.lstat(path).st_mode)
        shutil.rmtree(path) if was_folder else os.unlink(path)
        self.write(path, b"no folder") if was_folder else os.mkdir(path)

    def make_folder(self):
        os.mkdir(self.new())

    def own(self):
        os.chown(self.random.choice(self.every), self.random.randrange(3000), self.random.randrange(3000), follow_symlinks=False)

    def mode(self):
        path = self.random.choice(self.files + self.folders[1:])
        os.chmod(path, self.random.choice([0o600, 0o640, 0o755, 0o4755, 0o2770, 0o1777, 0]))

    def times(self):
        os.utime(self.random.choice(self.every), (0, self.random.choice(TIMES)), follow_symlinks=False)

    def attributes(self):
        path = self.random.choice(self.files + self.folders[1:])
        nobody = 0xffffffff
        acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *e) for e in [(1, 6, nobody), (2, 4, self.random.randrange(3000)), (4, 4, nobody), (16, 4, nobody), (32, 0, nobody)])
        capability = struct.pack("<IIIII", 0x02000000, 1 << self.random.randrange(12), 0, 0, 0)
        name, value = self.random.choice([("user.note", self.random.randbytes(5)), ("user.long", self.random.randbytes(900)), ("system.posix_acl_access", acl), ("security.capability", capability)])
        if self.random.random() < 0.3:
            os.removexattr(path, name)
        else:
            os.setxattr(path, name, value)

    def special(self):
        path = self.new()
        kind = self.random.randrange(4)
        if kind == 0:
            os.symlink(self.random.choice([b"/etc", b"nowhere", b"..", b"a"]), path)
        elif kind == 1:
            os.mkfifo(path)
        elif kind == 2:
            os.mknod(path, 0o600 | stat.S_IFCHR, os.makedev(1, self.random.choice([3, 5])))
        elif len(path) < 100:
            socket.socket(socket.AF_UNIX).bind(path)

    GROWING = ["create"] * 6 + ["make_folder"] * 2 + ["link"] * 2 + ["special"]

    ACTS = ["create"] * 6 + ["replace"] * 6 + ["replace_alike"] * 6 + ["overwrite_alike"] * 3 + ["patch"] * 4 + ["append"] * 4 + ["resize"] * 2 + ["punch"] + ["map"] * 2 + ["write_mapped"] * 20 \
        + ["link"] * 4 + ["link_over"] * 3 + ["unlink"] * 6 + ["rename"] * 3 + ["rename_folder", "swap"] + ["folder_or_file"] + ["make_folder"] * 2 + ["own"] * 2 + ["mode"] * 2 + ["times"] * 2 + ["attributes"] * 3 + ["special"] * 2

    def act(self):
        self.every, self.files, self.folders = self.entries()
        try:
            acts = self.GROWING if len(self.every) < FEWEST else ["unlink"] if len(self.every) > MOST else self.ACTS
            getattr(self, self.random.choice(acts))()
        except (OSError, IndexError, ValueError):
            pass  # Errors such as an existing name or an empty folder are expected.


def describe(path, links):
    at = os.lstat(path)
    kind = stat.S_IFMT(at.st_mode)
    facts = {"mode": oct(at.st_mode), "owner": (at.st_uid, at.st_gid), "time": at.st_mtime_ns, "linked to": links.setdefault(at.st_ino, path) if kind != stat.S_IFDIR else path}
    facts["attributes"] = {name: os.getxattr(path, name, follow_symlinks=False) for name in sorted(os.listxattr(path, follow_symlinks=False))}
    if kind == stat.S_IFREG:
        with open(path, "rb") as f:
            facts["content"] = f.read()
    elif kind == stat.S_IFLNK:
        facts["target"] = os.readlink(path)
    elif kind in (stat.S_IFCHR, stat.S_IFBLK):
        facts["device"] = at.st_rdev
    return facts, at.st_blocks * 512


def described(folder):
    os.chdir(folder)
    links, found = {}, {b".": describe(b".", {})}
    for at, below, plain in os.walk(b"."):
        below.sort()
        for name in sorted(below + plain):
            found[at + b"/" + name] = describe(at + b"/" + name, links)
    return found


def compare(a, b):
    source, target = described(a), described(b)
    wrong = [(path, "is missing" if path in source else "should not be there") for path in sorted(source.keys() ^ target.keys())]
    for path in sorted(source.keys() & target.keys()):
        (was, room), (now, takes) = source[path], target[path]
        wrong += [(path, f"{fact}: {str(was.get(fact))[:80]} became {str(now.get(fact))[:80]}") for fact in was.keys() | now.keys() if was.get(fact) != now.get(fact)]
        if takes > room + (1 << 20):
            wrong.append((path, f"holes: {room} bytes became {takes}"))
    for path, what in wrong[:20]:
        print(path, what)
    return 1 if wrong else 0


def main(act, seed, folder):
    if act == "compare":
        return compare(os.path.abspath(seed), os.path.abspath(folder))
    tree = Tree(f"{act} {seed}", folder)
    if act == "make":
        for _ in range(200):
            tree.act()
        tree.write(os.fsencode(folder) + b"/large", tree.random.randbytes(3_000_000))
        with open(os.fsencode(folder) + b"/sparse", "wb") as f:
            f.truncate(8_000_000)
            f.seek(3_000_000)
            f.write(b"x")
        return 0
    while True:
        for _ in range(tree.random.randrange(30)):
            tree.act()
        time.sleep(tree.random.random() / 50)


sys.exit(main(*sys.argv[1:]))
