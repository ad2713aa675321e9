using System.Runtime.Versioning;

namespace Pryvd.Backup;

/// <summary>Direct access to a backup repository. Every method reports a failure with <see cref="ResticException"/>.</summary>
public interface IBackupCatalog
{
    Task<bool> ExistsAsync(CancellationToken cancel);

    Task InitAsync(CancellationToken cancel);

    /// <summary>Lists all backups, newest first.</summary>
    Task<IReadOnlyList<StoredBackup>> ListAsync(CancellationToken cancel);

    /// <summary>Restores one backup into a new folder, and returns a readable summary.</summary>
    [SupportedOSPlatform("linux")]
    Task<string> FetchAsync(string id, string folder, Action<string> report, CancellationToken cancel);

    Task DeleteAsync(IEnumerable<StoredBackup> copies, Action<string> report, CancellationToken cancel);
}

/// <param name="timeout">How long the repository may take to respond, or null for the default.</param>
public delegate IBackupCatalog OpenBackupCatalog(Repository repository, TimeSpan? timeout);
