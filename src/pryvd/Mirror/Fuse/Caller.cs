using System.Globalization;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Fuse;

internal enum Capability
{
    ActAsOwner = 3,
    KeepSetId = 4,
    Administer = 21,
    ExceedLimits = 24,
}

/// <summary>The thread that has made a request. The request has its user and group, and everything else is read from /proc.</summary>
/// <param name="Thread">0 for the kernel, and for a thread that the mirror's process cannot see.</param>
internal readonly record struct Caller(uint User, uint Group, uint Thread)
{
    private const int FileSystemUserField = 3;

    /// <summary>The user and group as whom the current thread acts, or null if it has inherited them.</summary>
    [ThreadStatic]
    private static (uint User, uint Group)? _assumed;

    private string Folder => FolderOf(Thread);

    /// <summary>Whether a thread is exiting, or has a pending SIGKILL. The kernel turns every fatal signal into that one.</summary>
    public static bool IsKilled(uint thread)
    {
        const int flagsField = 6;
        const int pendingSignalsField = 28;
        const ulong exiting = 0x4;
        const ulong kill = 1 << 8;
        return Read(() =>
        {
            var stat = File.ReadAllText($"{FolderOf(thread)}/stat");
            var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return (ulong.Parse(fields[flagsField], CultureInfo.InvariantCulture) & exiting) != 0
                || (ulong.Parse(fields[pendingSignalsField], CultureInfo.InvariantCulture) & kill) != 0;
        });
    }

    /// <summary>Makes quotas and the blocks that are reserved for root apply to this thread, and to those that it starts.</summary>
    public static unsafe void ObeyLimits()
    {
        const uint version = 0x20080522;
        var header = stackalloc uint[] { version, 0 };
        var sets = stackalloc uint[6];
        Posix.Check(Posix.capget(header, sets), "capget");
        sets[0] &= ~(1u << (int)Capability.ExceedLimits);
        Posix.Check(Posix.capset(header, sets), "capset");
    }

    /// <summary>From now on, the current thread creates files and takes space as this caller.</summary>
    public void Assume()
    {
        if (_assumed != (User, Group))
        {
            _ = (Posix.setfsgid(Group), Posix.setfsuid(User));
            _assumed = (User, Group);
        }
    }

    /// <summary>Capabilities in another user namespace do not count, because any user can create one.</summary>
    public bool Has(Capability capability)
    {
        if (ReadStatus("CapEff:") is not [var effective])
        {
            return User == 0;
        }

        var folder = Folder;
        return (ulong.Parse(effective, NumberStyles.HexNumber, CultureInfo.InvariantCulture) & (1UL << (int)capability)) != 0
            && Read(() => new FileInfo($"{folder}/ns/user").LinkTarget == new FileInfo("/proc/self/ns/user").LinkTarget);
    }

    public bool IsInGroup(uint group) => group == Group || ReadStatus("Groups:")?.Contains($"{group}") == true;

    /// <param name="file">The file as programs see it, with the device of the mount.</param>
    public bool HasOpenedForWriting(FileId file)
    {
        var folder = Folder;
        return Read(() =>
            Directory
                .EnumerateFiles($"{folder}/fdinfo")
                .Any(info =>
                    Descriptor.FindCachedId($"{folder}/fd/{Path.GetFileName(info)}") == file
                    && FieldsOf(File.ReadAllLines(info), "flags:") is [var flags]
                    && (Convert.ToInt64(flags, 8) & 3) != Posix.ReadOnly
                )
        );
    }

    private static string FolderOf(uint thread) => $"/proc/{thread}/task/{thread}";

    private static string[]? FieldsOf(string[] lines, string label) =>
        Array
            .Find(lines, line => line.StartsWith(label, StringComparison.Ordinal))
            ?[label.Length..].Split(['\t', ' '], StringSplitOptions.RemoveEmptyEntries);

    private static T? Read<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The caller is the kernel, or has started an asynchronous write and ended.
            return default;
        }
    }

    /// <summary>Returns null if the request has other credentials than its thread, as those of an overlay file system have.</summary>
    private string[]? ReadStatus(string label)
    {
        var path = $"{Folder}/status";
        return Read(() => File.ReadAllLines(path)) is { } lines && FieldsOf(lines, "Uid:")?[FileSystemUserField] == $"{User}"
            ? FieldsOf(lines, label)
            : null;
    }
}
