using System.Globalization;
using System.Runtime.Versioning;

namespace Pryvd.Hosting;

/// <summary>
/// Recursive operations on a folder. External tools do the work, because instances may create file names that are not UTF-8,
/// which .NET cannot read or delete. Symbolic links are not followed.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class DirectoryTree
{
    /// <summary>Maximum length of an error message, because the tools may print an error for every file.</summary>
    private const int MaxErrorLength = 500;

    /// <summary>The block size that 'find' reports in.</summary>
    private const int BytesPerBlock = 512;

    /// <exception cref="IOException">A file system is mounted in the folder, or the deletion is incomplete.</exception>
    public static void Delete(string folder)
    {
        if (FileStat.FromPath(folder) is null)
        {
            return;
        }

        MountTable.RequireNoMount(folder);
        if (Subvolumes.TryDelete(folder))
        {
            return;
        }

        // On Btrfs, do not restrict rm to one file system. Each subvolume has its own device number, so rm would mistake it for
        // another file system and skip it.
        string[] options = FileSystem.KindOf(folder) == FileSystemKind.Btrfs ? ["-rf"] : ["-rf", "--one-file-system"];
        Run(["rm", .. options, "--", folder], $"{folder} could not be deleted");
    }

    /// <summary>
    /// Changes the owner of all content, and of the folder itself last. Files with hard links outside the folder are left
    /// unchanged.
    /// </summary>
    /// <param name="user">The uid.</param>
    /// <param name="group">The gid.</param>
    /// <param name="copies">Other folders, managed by the daemon, that may contain hard links to the files.</param>
    /// <exception cref="IOException">Some of the content could not be changed.</exception>
    public static void ChownRecursive(string folder, uint user, uint group, params IEnumerable<string> copies)
    {
        if (new SafeChown(folder, copies) is { HasOutsideLinks: true } names)
        {
            names.All.ToList().ForEach(path => names.Chown(path, user, group));
            if (Libc.ChangeOwner(folder, user, group) != 0)
            {
                throw new IOException($"{ChownFailedText(folder)}: {Libc.LastError()}.");
            }

            return;
        }

        Run(
            ["chown", "-hRP", "--", string.Create(CultureInfo.InvariantCulture, $"{user}:{group}"), folder],
            ChownFailedText(folder)
        );
    }

    /// <summary>
    /// Changes the owner of only those files that still belong to the given previous owner or group. The folder itself is changed
    /// last.
    /// </summary>
    /// <exception cref="IOException">Some of the content could not be changed.</exception>
    public static void ChownRecursive(string folder, FileStat previous, uint user, uint group)
    {
        Run(["chown", "-hRP", $"--from={previous.Owner}", "--", $"{user}", folder], ChownFailedText(folder));
        Run(["chown", "-hRP", $"--from=:{previous.Group}", "--", $":{group}", folder], ChownFailedText(folder));
    }

    private static string ChownFailedText(string folder) =>
        $"The owner of {folder} could not be changed to the user that the component runs as";

    private static void Run(string[] command, string failed)
    {
        var result = new ChildProcess(command).Run();
        if (result.ExitCode != 0)
        {
            throw new IOException($"{failed}: {Model.Clip.To(result.Errors, MaxErrorLength)}");
        }
    }

    /// <summary>
    /// Returns the disk usage in bytes. Files that are created or deleted in the meantime may be missed. Uses 'find', because
    /// 'du' crashes if a folder replaces a file while it runs.
    /// </summary>
    /// <exception cref="IOException">The folder cannot be read.</exception>
    public static long Size(string folder)
    {
        // A file with several hard links counts once.
        string[] hasOneName = ["(", "-type", "d", "-o", "-links", "1", ")"];
        string[] print = [.. hasOneName, "-printf", @"%b\n", "-o", "-printf", @"%b %D:%i\n"];
        var (blocks, hasOutput, seen) = (0L, false, new HashSet<string>(StringComparer.Ordinal));
        new ChildProcess(["find", folder, "-ignore_readdir_race", .. print]).Run(output =>
        {
            while (output.ReadLine()?.Split(' ') is { } fields)
            {
                hasOutput = true;
                blocks += fields.Length == 1 || seen.Add(fields[1]) ? Number(fields[0]) : 0;
            }
        });
        return hasOutput ? blocks * BytesPerBlock : throw new IOException($"The size of {folder} cannot be read.");
    }

    private static long Number(string text) => long.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);
}
