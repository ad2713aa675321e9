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

    /// <summary>Two ticks of the slowest kernel clock.</summary>
    private static readonly TimeSpan MaxClockLag = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan MaxScanTime = TimeSpan.FromHours(1);

    private readonly string _folder;
    private readonly IReadOnlyList<string> _paths;
    private readonly DateTimeOffset _began;

    /// <summary>Flushes the disk. Must be called before the backup reads any file.</summary>
    /// <param name="folder">The directory to which the paths are relative.</param>
    /// <param name="now">The local machine's time, which file timestamps use.</param>
    /// <exception cref="IOException">The flush failed.</exception>
    public UnseenWrites(string folder, IReadOnlyList<string> paths, DateTimeOffset now)
    {
        (_folder, _paths, _began) = (folder, paths, now);
        DurableFile.FlushAll(folder);
    }

    /// <summary>Returns whether any file or folder has changed since the flush. Times after the scan come from a wrong clock.</summary>
    public bool HasChanges(DateTimeOffset now)
    {
        var found = Find("-newerct", Format(_began - MaxClockLag), "!", "-newerct", Format(now + MaxScanTime), "-print", "-quit");
        return found.ExitCode != 0 || found.Output.Length > 0;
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

        Find("-type", "f", "-newerct", Format(_began - Margin), "-exec", "touch", "-a", "-c", "-h", "{}", "+");
    }

    private static string Format(DateTimeOffset time) =>
        string.Create(CultureInfo.InvariantCulture, $"@{time.ToUnixTimeSeconds()}.{time.Millisecond:D3}");

    private ProcessResult Find(params string[] expression)
    {
        string[] command = ["find", .. _paths.Select(path => $"./{path}"), "-ignore_readdir_race", .. expression];
        return new ChildProcess(command) { Folder = _folder }.Run();
    }
}
