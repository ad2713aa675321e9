using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// The folder with the journal of a take-over. The process that runs the take-over holds a lock, which the kernel releases
/// however the process exits. A journal without a lock is abandoned, and the node's daemon has it finished. A node runs one
/// take-over at a time.
/// </summary>
/// <param name="data">The node's data folder.</param>
internal sealed class TakeOverFolder(string data)
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>Working files of the copies, which are not needed afterwards.</summary>
    public string Work => $"{data}/take-over/work";

    /// <summary>The progress messages, which are kept even if the terminal is lost.</summary>
    public string Log => $"{data}/take-over/log";

    public string Journal => $"{data}/take-over/note";

    /// <summary>Holds the final journal of each project that was taken over.</summary>
    private string CompletedFolder => $"{data}/take-over/taken";

    private string Lock => $"{data}/take-over/lock";

    /// <summary>Returns null while another process holds the lock.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public LockFile? TryLock()
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Lock)!, OwnerOnly);
        return LockFile.TryAcquire(Lock, out _);
    }

    /// <summary>Whether there is a journal that no process is working on.</summary>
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

    /// <summary>Records that the project was taken over and must not run again.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void RecordCompleted(TakeOverJournal journal)
    {
        Directory.CreateDirectory(CompletedFolder, OwnerOnly);
        journal.Write($"{CompletedFolder}/{Uri.EscapeDataString(journal.Project)}");
    }

    /// <summary>Returns the projects that were taken over and must not run again.</summary>
    /// <exception cref="IOException">A journal cannot be read.</exception>
    public IEnumerable<TakeOverJournal> ListCompleted() =>
        Directory.Exists(CompletedFolder) ? Directory.EnumerateFiles(CompletedFolder).Select(TakeOverJournal.Read) : [];

    /// <summary>Deletes the journal and working files of a finished take-over.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void Close()
    {
        DurableFile.Delete(Journal);
        DirectoryTree.Delete(Work);
    }
}
