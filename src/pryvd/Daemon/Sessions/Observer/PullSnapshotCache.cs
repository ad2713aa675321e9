using System.Globalization;
using System.Security.Cryptography;
using Pryv.Consensus;
using Pryvd.Store;

namespace Pryvd.Sessions.Observer;

/// <summary>
/// Provides state snapshots to the nodes that replicate from this one. A snapshot is reused as long as the log entries after it
/// are available. Only a few transfers run at once.
/// </summary>
internal sealed class PullSnapshotCache(StateStore store, string folder) : IDisposable
{
    private readonly SemaphoreSlim _createLock = new(1);
    private PullSnapshot? _current;

    /// <summary>Limits the number of concurrent transfers.</summary>
    public SemaphoreSlim SendLimit { get; } = new(4);

    /// <summary>Opens the cached snapshot if it is still usable, or creates and opens a new one.</summary>
    public async Task<(PullSnapshot Copy, FileStream Content)> OpenAsync(Func<LogIndex, bool> isUsable, CancellationToken cancel)
    {
        await _createLock.WaitAsync(cancel);
        try
        {
            if (_current is null || !isUsable(_current.Position.Index))
            {
                DeleteCurrent();
                _current = await Task.Run(() => Create(cancel), cancel);
            }

            return (_current, _current.Open());
        }
        finally
        {
            _createLock.Release();
        }
    }

    public void Dispose()
    {
        DeleteCurrent();
        _createLock.Dispose();
        SendLimit.Dispose();
    }

    private PullSnapshot Create(CancellationToken cancel)
    {
        var id = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(8)) & long.MaxValue;
        var path = Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"pull-{id:x}.db"));
        var info = store.SaveSnapshot(path, cancel);
        return new PullSnapshot(id, path, info.Position, info.Configuration, new FileInfo(path).Length);
    }

    private void DeleteCurrent()
    {
        if (_current is { } copy)
        {
            File.Delete(copy.Path);
            _current = null;
        }
    }
}

/// <summary>A snapshot file of the cluster state, to be sent to observers.</summary>
internal sealed record PullSnapshot(long Id, string Path, LogPosition Position, ReadOnlyMemory<byte> Configuration, long Size)
{
    /// <summary>Opens the file. The stream stays readable if the file is deleted later.</summary>
    public FileStream Open() =>
        new(Path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete, 1, FileOptions.Asynchronous);
}
