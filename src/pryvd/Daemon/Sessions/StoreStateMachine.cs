using System.Globalization;
using System.Text.RegularExpressions;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Runner;
using Pryv.Consensus.Wire;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Sessions.Observer;
using Pryvd.Store;

namespace Pryvd.Sessions;

/// <summary>
/// Adapts the store to the replica's state machine interface. Snapshots in transit are files in a directory next to the store.
/// </summary>
internal sealed partial class StoreStateMachine : IStateMachine, IDisposable
{
    private readonly Lock _gate = new();
    private readonly StateStore _store;
    private readonly string _folder;
    private readonly Action<Exception> _snapshotFailed;
    private readonly Action<Exception> _commandFailed;
    private FileStream? _outgoing;
    private FileStream? _incoming;
    private (LogPosition Position, long Id, long Size) _incomingKey;

    /// <param name="store">The state store, which the caller owns.</param>
    /// <param name="tail">The buffer that receives the applied log entries, from which observers are served.</param>
    /// <param name="folder">Directory for snapshots being transferred. Temporary files from an earlier process are
    /// deleted.</param>
    /// <param name="snapshotFailed">Called when a snapshot could not be created.</param>
    /// <param name="commandFailed">Called when an internal error caused a command to be rejected.</param>
    public StoreStateMachine(
        StateStore store,
        AppliedTail tail,
        string folder,
        Action<Exception> snapshotFailed,
        Action<Exception> commandFailed
    )
    {
        (_store, Tail, _folder, _snapshotFailed, _commandFailed) = (store, tail, folder, snapshotFailed, commandFailed);
        DurableFile.CreateFolder(folder);
        DeleteLeftovers(folder);
    }

    /// <summary>
    /// Deletes temporary snapshots left by an earlier daemon process. Snapshots that operators saved in the directory are not
    /// deleted.
    /// </summary>
    internal static void DeleteLeftovers(string folder) =>
        Directory
            .GetFiles(folder)
            .Where(file => TemporarySnapshotName().IsMatch(Path.GetFileName(file)))
            .ToList()
            .ForEach(File.Delete);

    public LogIndex Applied => _store.Applied;

    /// <summary>The most recently applied entries, buffered for observers that replicate from this node.</summary>
    public AppliedTail Tail { get; }

    public IReadOnlyList<object?> Apply(IReadOnlyList<Entry> entries)
    {
        var result = _store.ApplyBatch(entries);
        result.Faults.ToList().ForEach(_commandFailed);
        Tail.Add(result.Stopped is null ? entries : [.. entries.TakeWhile(e => e.Index <= _store.Applied)]);
        return result.Stopped is { } newer ? throw new NewerCommandException(newer, _store.Read().State) : result.Replies;
    }

    public LogIndex Checkpoint() => _store.Checkpoint();

    public SnapshotMeta? TakeSnapshot()
    {
        try
        {
            return SaveOutgoing();
        }
        catch (Exception failure) when (failure is SnapshotException or IOException or TimeoutException)
        {
            // The snapshot could not be written, for example because pending rows are waiting for free disk space. The state is
            // unchanged.
            _snapshotFailed(failure);
            return null;
        }
    }

    private SnapshotMeta SaveOutgoing()
    {
        CloseOutgoing();
        var id = Random.Shared.NextInt64();
        var path = Path.Combine(_folder, string.Create(CultureInfo.InvariantCulture, $"outgoing-{id:x}.db"));
        var info = _store.SaveSnapshot(path, CancellationToken.None);
        _outgoing = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, 1, FileOptions.DeleteOnClose);
        return new SnapshotMeta(info.Position, ConfigurationCodec.Decode(info.Configuration), _outgoing.Length, id);
    }

    public ReadOnlyMemory<byte> LoadChunk(SnapshotMeta snapshot, long offset, int length)
    {
        var buffer = new byte[length];
        var file = _outgoing ?? throw new InvalidOperationException("no snapshot has been taken");
        file.Seek(offset, SeekOrigin.Begin);
        file.ReadExactly(buffer);
        return buffer;
    }

    public long? StoreChunk(SnapshotMeta snapshot, long offset, ReadOnlyMemory<byte> data)
    {
        using var scope = _gate.EnterScope();
        var key = (snapshot.Position, snapshot.Id, snapshot.Size);
        if (_incoming is null || key != _incomingKey)
        {
            CloseIncoming();
            DiskReserve.RetryIfFull(() =>
                _incoming = new FileStream(IncomingPath, FileMode.Create, FileAccess.ReadWrite, FileShare.None, bufferSize: 0)
            );
            _incomingKey = key;
        }

        return offset != _incoming!.Length || data.IsEmpty || TryWrite(_incoming, offset, data.Span) ? _incoming.Length : null;
    }

    /// <summary>Returns false if the disk is full.</summary>
    private static bool TryWrite(FileStream file, long offset, ReadOnlySpan<byte> data)
    {
        try
        {
            file.Seek(offset, SeekOrigin.Begin);
            file.Write(data);
            return true;
        }
        catch (IOException full) when (DiskReserve.IsFull(full.HResult))
        {
            file.SetLength(offset);
            return false;
        }
    }

    public bool Install(SnapshotMeta snapshot)
    {
        var received = Path.Combine(_folder, "received.db");
        using (_gate.EnterScope())
        {
            _incoming?.Dispose();
            _incoming = null;

            // Rename the received snapshot, so that chunks that arrive late cannot overwrite it.
            File.Move(IncomingPath, received, overwrite: true);
        }

        try
        {
            _store.InstallSnapshot(received);
            Tail.Clear(_store.Applied);
            return _store.Position == snapshot.Position
                ? true
                : throw new InvariantException($"the snapshot is at {_store.Position}, but {snapshot.Position} was announced");
        }
        catch (SnapshotException exception) when (exception.InnerException is StoreException)
        {
            // The snapshot is intact, but this build cannot read its version. Fetching it again would not help.
            throw new NewerCommandException(exception.Message);
        }
        catch (SnapshotException)
        {
            // The snapshot was corrupted in transit and will be sent again.
            File.Delete(received);
            return false;
        }
    }

    public void Dispose()
    {
        CloseOutgoing();
        CloseIncoming();
    }

    private string IncomingPath => Path.Combine(_folder, "incoming.db");

    /// <summary>
    /// Matches the names of all temporary snapshot files, including those of <see cref="PullSnapshotCache"/> and those saved
    /// through the API.
    /// </summary>
    [GeneratedRegex(@"^((outgoing|pull)-[0-9a-f]+|save-[0-9a-f]{32}|incoming|received)\.db(\.tmp|-(wal|shm|journal))?$")]
    private static partial Regex TemporarySnapshotName();

    private void CloseOutgoing()
    {
        _outgoing?.Dispose();
        _outgoing = null;
    }

    private void CloseIncoming()
    {
        _incoming?.Dispose();
        _incoming = null;
        File.Delete(IncomingPath);
    }
}

/// <summary>
/// The log or a snapshot requires a newer version of pryvd. This node stops applying entries and changes nothing.
/// </summary>
internal sealed class NewerCommandException(string message) : Exception(message)
{
    public NewerCommandException(NewerCommand newer, ClusterState state)
        : this($"This node {newer.Describe(state)}") { }
}
