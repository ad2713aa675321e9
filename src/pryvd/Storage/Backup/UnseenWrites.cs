using System.Globalization;
using System.Runtime.Versioning;
using Pryvd.Hosting;

namespace Pryvd.Backup;

/// <summary>
/// Forces the next backup to re-read files whose changes restic could miss. Restic detects changes by timestamp. However, a write
/// to a memory-mapped file, or a second write within the same clock tick, may leave the timestamps unchanged. This class flushes
/// the disk before the backup. After the backup, it updates the ctime of every file that has changed since the flush.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class UnseenWrites
{
    /// <summary>Safety margin, because the kernel's clock for file timestamps lags slightly.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(1);

    private readonly string _folder;
    private readonly IReadOnlyList<string> _paths;
    private readonly string _since;

    /// <summary>Flushes the disk. Must be called before the backup reads any file.</summary>
    /// <param name="folder">The directory to which the paths are relative.</param>
    /// <param name="now">The local machine's time, which file timestamps use.</param>
    /// <exception cref="IOException">The flush failed.</exception>
    public UnseenWrites(string folder, IReadOnlyList<string> paths, DateTimeOffset now)
    {
        (_folder, _paths) = (folder, paths);
        _since = string.Create(CultureInfo.InvariantCulture, $"@{(now - Margin).ToUnixTimeSeconds()}");
        DurableFile.FlushAll(folder);
    }

    /// <summary>
    /// Must be called after the backup. Sets the access time of changed files, which also updates their ctime. Content, mode and
    /// mtime are unchanged.
    /// </summary>
    public void TouchChangedFiles()
    {
        if (!Directory.Exists(_folder))
        {
            // There is nothing to update, because the folder was only a temporary copy that the component created for this
            // backup.
            return;
        }

        string[] command =
        [
            .. _paths.Select(path => $"./{path}"),
            "-ignore_readdir_race",
            "-type",
            "f",
            "-newerct",
            _since,
            "-exec",
            "touch",
            "-a",
            "-c",
            "-h",
            "{}",
            "+",
        ];
        new ChildProcess(["find", .. command]) { Folder = _folder }.Run();
    }
}
