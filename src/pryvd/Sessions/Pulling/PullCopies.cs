using System.Globalization;
using System.Security.Cryptography;
using Pryv.Consensus;
using Pryvd.Store;

namespace Pryvd.Sessions.Pulling;

/// <summary>
/// Provides state snapshots to observers. All observers share one snapshot for as long as the entries after it are available.
/// Only a few transfers run at once.
/// </summary>
internal sealed class PullCopies(StateStore store, string folder) : IDisposable
{
    private readonly SemaphoreSlim _making = new(1);
    private PullCopy? _current;

    /// <summary>Limits the number of concurrent transfers.</summary>
    public SemaphoreSlim Sending { get; } = new(4);

    /// <summary>Opens the cached snapshot if it is still usable, or creates and opens a new one.</summary>
    public async Task<(PullCopy Copy, FileStream Content)> TakeAsync(Func<LogIndex, bool> goesOn, CancellationToken cancel)
    {
        await _making.WaitAsync(cancel);
        try
        {
            if (_current is null || !goesOn(_current.Position.Index))
            {
                Forget();
                _current = await Task.Run(() => Make(cancel), cancel);
            }

            return (_current, _current.Open());
        }
        finally
        {
            _making.Release();
        }
    }

    public void Dispose()
    {
        Forget();
        _making.Dispose();
        Sending.Dispose();
    }

    private PullCopy Make(CancellationToken cancel)
    {
        var id = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(8)) & long.MaxValue;
        var path = Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"pull-{id:x}.db"));
        var info = store.SaveSnapshot(path, cancel);
        return new PullCopy(id, path, info.Position, info.Configuration, new FileInfo(path).Length);
    }

    private void Forget()
    {
        if (_current is { } copy)
        {
            File.Delete(copy.Path);
            _current = null;
        }
    }
}

/// <summary>A state snapshot in a file, for observers that need one.</summary>
internal sealed record PullCopy(long Id, string Path, LogPosition Position, ReadOnlyMemory<byte> Configuration, long Size)
{
    /// <summary>Opens the file. The stream stays readable if the file is deleted later.</summary>
    public FileStream Open() => new(Path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete, 1, FileOptions.Asynchronous);
}
