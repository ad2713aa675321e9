using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// The folder that stores the progress journal while a running compose project is migrated to pryvd. The migrating process holds
/// a file lock, so only one migration runs per node. A journal without a lock means that the process has died; the daemon then
/// starts a recovery.
/// </summary>
/// <param name="data">The node's data folder.</param>
internal sealed class TakeOverFolder(string data)
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>Folder for temporary files used while the project's data is copied.</summary>
    public string Work => $"{data}/take-over/work";

    /// <summary>Path of the log file that stores the progress messages in case the terminal disconnects.</summary>
    public string Log => $"{data}/take-over/log";

    public string Journal => $"{data}/take-over/note";

    /// <summary>The folder that keeps the progress log of each completed migration of a compose project.</summary>
    private string CompletedFolder => $"{data}/take-over/taken";

    private string Lock => $"{data}/take-over/lock";

    /// <summary>Returns null while another process holds the lock.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public LockFile? TryLock()
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Lock)!, OwnerOnly);
        return LockFile.TryAcquire(Lock, out _);
    }

    /// <summary>
    /// Whether the migration of a compose project to pryvd was interrupted: its progress file exists, but no process holds the
    /// lock.
    /// </summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public bool IsAbandoned()
    {
        if (!File.Exists(Journal))
        {
            return false;
        }

        using var acquired = TryLock();
        return acquired is not null;
    }

    /// <summary>Records that the compose project was migrated to pryvd, so its original containers must not run again.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void RecordCompleted(TakeOverJournal journal)
    {
        Directory.CreateDirectory(CompletedFolder, OwnerOnly);
        journal.Write($"{CompletedFolder}/{Uri.EscapeDataString(journal.Project)}");
    }

    /// <summary>Returns the compose projects that were migrated to pryvd. Their original containers must not run again.</summary>
    /// <exception cref="IOException">A journal cannot be read.</exception>
    public IEnumerable<TakeOverJournal> ListCompleted() =>
        Directory.Exists(CompletedFolder) ? Directory.EnumerateFiles(CompletedFolder).Select(TakeOverJournal.Read) : [];

    /// <summary>Deletes the journal and temporary files after the migration of a compose project has finished.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void Close()
    {
        DurableFile.Delete(Journal);
        DirectoryTree.Delete(Work);
    }
}
