using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model.Copies;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Exec;

/// <summary>
/// The files of a running container, as the node sees them. The container may be hostile, so the kernel never follows one of its
/// links, and the kernel's own file systems are left alone.
/// </summary>
internal sealed class ContainerFiles : IDisposable
{
    private const int MaxLinks = 40;
    private const int MaxAccountBytes = 1 << 20;

    private static readonly string[] KernelTypes =
    [
        "proc",
        "sysfs",
        "cgroup",
        "cgroup2",
        "devpts",
        "devtmpfs",
        "mqueue",
        "debugfs",
        "tracefs",
        "securityfs",
        "bpf",
    ];

    private readonly DiskFolder _root;
    private readonly Dictionary<string, Mount> _mounts;

    /// <param name="startTicks">The start time of the process, because its id may have been reused.</param>
    public ContainerFiles(int pid, string startTicks)
    {
        (_root, _mounts) = (DiskFolder.Open($"/proc/{pid}/root"), MountsOf(pid));
        if ($"{ProcessTable.Find(pid)?.StartTicks}" != startTicks)
        {
            throw new IOException("the container has stopped");
        }
    }

    /// <summary>Whether the container only stands in for a stopped one, so that nothing but its volumes will remain.</summary>
    public bool IsTemporary { get; init; }

    public string ServiceUser { get; init; } = "";

    /// <summary>The owner that the user has chosen for new files, or empty.</summary>
    public string RequestedUser { get; init; } = "";

    /// <summary>False if the process has other user ids than the node, or has confined itself to a folder.</summary>
    public static bool AreReachable(int pid) =>
        Libc.EffectiveUser() == 0
        && File.ReadAllText($"/proc/{pid}/uid_map") == File.ReadAllText("/proc/self/uid_map")
        && MountsOf(pid).Values.Any(mount => mount.Point == "/");

    public static string MountIdOf(SafeFileHandle file) =>
        File.ReadLines($"/proc/self/fdinfo/{file.DangerousGetHandle()}")
            .First(line => line.StartsWith("mnt_id:", StringComparison.Ordinal))
            .Split(':')[1]
            .Trim();

    /// <summary>Resolves a path as the container would. Returns null unless it leads to a folder.</summary>
    public DiskFolder? OpenFolder(string path)
    {
        var remaining = new Stack<string>(Enumerable.Reverse(HomePath.Split(path)));
        var opened = new Stack<DiskFolder>([_root.OpenFolder(".")!]);
        try
        {
            for (var links = 0; remaining.TryPop(out var name); )
            {
                if (name == "..")
                {
                    CloseDownTo(Math.Max(1, opened.Count - 1));
                }
                else if (opened.Peek().Stat(name) is { IsLink: true } && links++ < MaxLinks)
                {
                    var target = opened.Peek().ReadLink(name);
                    Enumerable.Reverse(HomePath.Split(target)).ToList().ForEach(remaining.Push);
                    CloseDownTo(target.StartsWith('/') ? 1 : opened.Count);
                }
                else if (CopyProcess.OpenFolder(opened.Peek(), name) is { } inner)
                {
                    opened.Push(inner);
                }
                else
                {
                    return null;
                }
            }

            return opened.Pop();
        }
        finally
        {
            CloseDownTo(0);
        }

        void CloseDownTo(int count)
        {
            while (opened.Count > count)
            {
                opened.Pop().Dispose();
            }
        }
    }

    public bool BelongsToKernel(SafeFileHandle file) =>
        _mounts.GetValueOrDefault(MountIdOf(file)) is not { } mount || KernelTypes.Contains(mount.Type);

    /// <exception cref="IOException">A file in the folder would not last.</exception>
    public void RequireWritable(DiskFolder folder, string path)
    {
        if (BelongsToKernel(folder.Handle))
        {
            throw new IOException($"{path} would be in a file system of the kernel");
        }

        if (IsTemporary && _mounts[MountIdOf(folder.Handle)] is { Point: "/" } or { Type: "tmpfs", Root: "/" })
        {
            throw new IOException(
                $"{path} would not be in a volume, and a stopped service keeps nothing else. Choose a volume, or start the service first"
            );
        }
    }

    /// <param name="user">USER or USER:GROUP, by name or number; empty for root.</param>
    public (uint User, uint Group) FindUser(string user)
    {
        var (name, group) = user.Split(':') is [var first, var second] ? (first, second) : (user, "");
        var account = FindAccount("passwd", name);
        var userId = name.Length == 0 ? "0" : account?[2] ?? name;
        var groupId = group.Length == 0 ? account?[3] ?? "0" : FindAccount("group", group)?[2] ?? group;
        return (Number(userId), Number(groupId));

        uint Number(string text) =>
            uint.TryParse(text, CultureInfo.InvariantCulture, out var id)
                ? id
                : throw new IOException($"the container has no user '{user}'");
    }

    public void Dispose() => _root.Dispose();

    private static Dictionary<string, Mount> MountsOf(int pid) =>
        File.ReadLines($"/proc/{pid}/mountinfo")
            .Select(line => line.Split(' '))
            .DistinctBy(fields => fields[0])
            .ToDictionary(fields => fields[0], fields => new Mount(fields[3], fields[4], fields[Array.IndexOf(fields, "-") + 1]));

    private string[]? FindAccount(string table, string name)
    {
        using var folder = OpenFolder("/etc");
        using var file = folder?.OpenBelow([table]);
        var content = new byte[MaxAccountBytes];
        var text = file is null ? "" : Encoding.UTF8.GetString(content, 0, RandomAccess.Read(file, content, 0));
        return text.Split('\n')
            .Select(line => line.Split(':'))
            .FirstOrDefault(fields => fields.Length > 3 && (fields[0] == name || fields[2] == name));
    }

    /// <param name="Root">The folder of the file system that is mounted. It is not "/" for a volume.</param>
    private sealed record Mount(string Root, string Point, string Type);
}
