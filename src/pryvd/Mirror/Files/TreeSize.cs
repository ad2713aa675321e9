namespace Pryvd.Mirror.Files;

/// <summary>Measures the space of a tree that may change meanwhile. It reads below a mirror's mount, so the sender has no work.</summary>
internal static class TreeSize
{
    public const string Verb = "size";

    private const int BytesPerBlock = 512;

    /// <summary>Prints the bytes and the inodes. Each name of a file counts with its share, so that no inode is remembered.</summary>
    public static void Print(string path)
    {
        using var root = Open(path);
        var (bytes, inodes, pending) = (0.0, 0.0, new Stack<string>([""]));
        while (pending.TryPop(out var below))
        {
            try
            {
                using var folder = root.OpenFolder(below);
                foreach (var name in folder.Names())
                {
                    if (folder.Find(name) is not { } status)
                    {
                        continue;
                    }

                    var share = status.Type == FileType.Folder ? 1 : 1.0 / Math.Max(1, status.Links);
                    (bytes, inodes) = (bytes + (share * status.Blocks * BytesPerBlock), inodes + share);
                    if (status.Type == FileType.Folder)
                    {
                        pending.Push(TreePath.Join(below, name));
                    }
                }
            }
            catch (PosixException) when (below.Length > 0)
            {
                // The service has moved or replaced the folder.
            }
        }

        Console.WriteLine($"{(long)Math.Round(bytes)} {(long)Math.Round(inodes)}");
    }

    /// <summary>A user who may not look below a mount cannot have mounted a mirror either.</summary>
    private static Descriptor Open(string path)
    {
        try
        {
            return Descriptor.OpenBelowMount(path);
        }
        catch (PosixException failure) when (failure.Error == Errno.NotPermitted && !Environment.IsPrivilegedProcess)
        {
            return Descriptor.OpenPath(path, Posix.Folder);
        }
    }
}
