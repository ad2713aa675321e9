using Pryvd.Agent.Data;
using Pryvd.Hosting;

namespace Pryvd.Agent.Mirroring;

/// <summary>
/// The points of mirrored histories that exist as plain files for a while. Writing one takes as long as copying the data, so the
/// calls of one restore share it.
/// </summary>
internal sealed class HistoryExports
{
    private const string Prefix = "export-";
    private static readonly TimeSpan Retention = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, Export> _exports = new(StringComparer.Ordinal);

    public static string FolderIn(string parent, long point) => $"{parent}/{Prefix}{point}";

    /// <summary>Writes the folder unless it exists, and keeps it until the result is disposed.</summary>
    public async Task<IDisposable> UseAsync(string folder, Func<Task> write, CancellationToken cancel)
    {
        Export? export;
        lock (_exports)
        {
            if (
                !_exports.TryGetValue(folder, out export)
                || export.Written is { IsCompleted: true, IsCompletedSuccessfully: false }
            )
            {
                _exports[folder] = export = new Export(Task.Run(write, cancel));
            }

            export.AddUser();
        }

        try
        {
            await export.Written;
            return export;
        }
        catch
        {
            export.Dispose();
            throw;
        }
    }

    /// <summary>This includes the folders that an earlier daemon has left.</summary>
    public void DeleteUnused(string parent, string trashPrefix)
    {
        lock (_exports)
        {
            _exports.Where(item => item.Value.IsUnused).ToList().ForEach(item => _exports.Remove(item.Key));
            var folders = Directory.Exists(parent) ? Directory.GetDirectories(parent, $"{Prefix}*") : [];
            foreach (var folder in folders.Where(folder => !_exports.ContainsKey(folder)))
            {
                CopyStore.RenameToFree(folder, trashPrefix);
            }
        }
    }

    /// <summary>Each user disposes it once.</summary>
    private sealed class Export(Task written) : IDisposable
    {
        private int _users;
        private Deadline _expiry = Deadline.In(Retention);

        public Task Written => written;

        public bool IsUnused => Volatile.Read(ref _users) == 0 && _expiry.IsExpired;

        public void AddUser() => Interlocked.Increment(ref _users);

        public void Dispose()
        {
            _expiry = Deadline.In(Retention);
            Interlocked.Decrement(ref _users);
        }
    }
}
