using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Fuse;

// These types have the values and layouts of linux/fuse.h. Trailing fields that the mirror does not read are left out.

internal enum Opcode : uint
{
    Lookup = 1,
    Forget = 2,
    GetAttr = 3,
    SetAttr = 4,
    ReadLink = 5,
    Symlink = 6,
    MkNod = 8,
    MkDir = 9,
    Unlink = 10,
    RmDir = 11,
    Rename = 12,
    Link = 13,
    Read = 15,
    Write = 16,
    StatFs = 17,
    Release = 18,
    Fsync = 20,
    SetXattr = 21,
    GetXattr = 22,
    ListXattr = 23,
    RemoveXattr = 24,
    Flush = 25,
    Init = 26,
    OpenDir = 27,
    ReadDir = 28,
    ReleaseDir = 29,
    FsyncDir = 30,
    Create = 35,
    Destroy = 38,
    Ioctl = 39,
    BatchForget = 42,
    Fallocate = 43,
    Rename2 = 45,
    Lseek = 46,
    SyncFs = 50,
    TmpFile = 51,
    Statx = 52,
}

[Flags]
internal enum InitFlags : uint
{
    AsyncRead = 1 << 0,
    BigWrites = 1 << 5,
    DontMask = 1 << 6,
    AsyncDirectIo = 1 << 15,
    ParallelDirOps = 1 << 18,
    PosixAcl = 1 << 20,
    MaxPages = 1 << 22,
    CacheSymlinks = 1 << 23,
    NoOpenDirSupport = 1 << 24,
    HandleKillPrivV2 = 1 << 28,
    SetXattrExt = 1 << 29,
}

[Flags]
internal enum SetAttrFlags : uint
{
    Mode = 1 << 0,
    User = 1 << 1,
    Group = 1 << 2,
    Size = 1 << 3,
    Accessed = 1 << 4,
    Modified = 1 << 5,
    KillSetId = 1 << 11,
}

internal readonly record struct InHeader(
    uint Length,
    Opcode Opcode,
    ulong Unique,
    ulong Node,
    uint User,
    uint Group,
    uint Thread,
    uint Padding
);

internal readonly record struct OutHeader(int Length, int Error, ulong Unique);

internal readonly record struct InitIn(uint Major, uint Minor, uint MaxReadAhead, InitFlags Flags);

internal readonly record struct InitOut(
    uint Major,
    uint Minor,
    uint MaxReadAhead,
    InitFlags Flags,
    ushort MaxBackground,
    ushort CongestionThreshold,
    uint MaxWrite,
    uint TimeGranularity,
    uint MaxPages
);

/// <summary>Both fuse_read_in and fuse_write_in.</summary>
internal readonly record struct TransferIn(
    ulong Handle,
    long Offset,
    int Size,
    uint Flags,
    ulong LockOwner,
    int OpenFlags,
    uint Padding
)
{
    public bool IsWriteback => (Flags & 1) != 0;

    public bool KillsSetId => (Flags & 4) != 0;

    public bool IsDirect => (OpenFlags & Posix.Direct) != 0;

    public bool IsSynchronous => (OpenFlags & Posix.DataSync) != 0;
}

internal readonly record struct SetAttrIn(
    SetAttrFlags Valid,
    uint Padding,
    ulong Handle,
    long Size,
    ulong LockOwner,
    long AccessedSeconds,
    long ModifiedSeconds,
    long ChangedSeconds,
    uint AccessedNanoseconds,
    uint ModifiedNanoseconds,
    uint ChangedNanoseconds,
    uint Mode,
    uint Unused,
    uint User,
    uint Group
);

internal readonly record struct CreateIn(uint Flags, uint Mode, uint Umask, uint OpenFlags);

internal readonly record struct MkNodIn(uint Mode, uint Device, uint Umask, uint Padding);

internal readonly record struct Rename2In(ulong NewParent, uint Flags, uint Padding);

internal readonly record struct FsyncIn(ulong Handle, uint Flags)
{
    public bool IsDataOnly => (Flags & 1) != 0;
}

internal readonly record struct FallocateIn(ulong Handle, long Offset, long Length, int Mode);

internal readonly record struct LseekIn(ulong Handle, long Offset, int Whence);

internal readonly record struct GetXattrIn(int Size, uint Padding);
