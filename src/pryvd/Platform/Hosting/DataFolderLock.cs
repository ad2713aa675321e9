using System.Runtime.Versioning;

namespace Pryvd.Hosting;

/// <summary>Ensures that only one daemon uses a data folder, because two would write to the same log.</summary>
[SupportedOSPlatform("linux")]
public sealed class DataFolderLock : IDisposable
{
    private readonly LockFile _lockFile;

    private DataFolderLock(LockFile lockFile) => _lockFile = lockFile;

    /// <summary>Locks DATA/LOCK until disposed or until the process exits.</summary>
    /// <exception cref="StartupException">Another daemon holds the lock, or the folder is not writable.</exception>
    public static DataFolderLock Acquire(string dataFolder)
    {
        try
        {
            return LockFile.TryAcquire(Path.Combine(dataFolder, "LOCK"), out var holder) is { } lockFile
                ? new DataFolderLock(lockFile)
                : throw new StartupException(
                    $"The data folder {dataFolder} is in use by another pryvd (pid {holder}). Stop that process, or use a different --data-dir."
                );
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(
                $"The data folder {dataFolder} cannot be locked: {e.Message} "
                    + $"{FileSystem.WhyNotWritable(dataFolder) ?? "Check that the folder exists and that this user can write to it."}",
                e
            );
        }
    }

    public void Dispose() => _lockFile.Dispose();
}
