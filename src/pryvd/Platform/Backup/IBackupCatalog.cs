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

    /// <summary>Deletes the expired backups of all clusters in the repository, and returns them.</summary>
    Task<IReadOnlyList<StoredBackup>> PruneAsync(PrunePolicy policy, Action<string> report, CancellationToken cancel);
}

/// <param name="Keep">The retention policy.</param>
/// <param name="IsThorough">Whether all unused data is removed.</param>
public sealed record PrunePolicy(string Keep, DeletionLimit Limit, bool IsThorough);

/// <param name="timeout">How long the repository may take to respond, or null for the default.</param>
public delegate IBackupCatalog OpenBackupCatalog(Repository repository, TimeSpan? timeout);
