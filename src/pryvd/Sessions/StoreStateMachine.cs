using System.Globalization;
using System.Text.RegularExpressions;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Runner;
using Pryv.Consensus.Wire;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Sessions.Pulling;
using Pryvd.Store;

namespace Pryvd.Sessions;

/// <summary>The store as a replica's state machine; snapshots on their way are files in a folder beside it.</summary>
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

    /// <param name="store">Owned by the caller.</param>
    /// <param name="tail">Takes in what is applied.</param>
    /// <param name="folder">For snapshots on their way; what an earlier run left there is of no use and goes.</param>
    /// <param name="snapshotFailed">Told when a copy could not be made.</param>
    /// <param name="commandFailed">Told of a fault in the program that refused a command.</param>
    public StoreStateMachine(StateStore store, AppliedTail tail, string folder, Action<Exception> snapshotFailed, Action<Exception> commandFailed)
    {
        (_store, Tail, _folder, _snapshotFailed, _commandFailed) = (store, tail, folder, snapshotFailed, commandFailed);
        DurableFile.CreateFolder(folder);
        DeleteLeft(folder);
    }

    /// <summary>Deletes the copies of an earlier run. Snapshots that people have saved there stay.</summary>
    internal static void DeleteLeft(string folder) => Directory.GetFiles(folder).Where(file => Copy().IsMatch(Path.GetFileName(file))).ToList().ForEach(File.Delete);

    public LogIndex Applied => _store.Applied;

    /// <summary>What was applied last, for those who follow.</summary>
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
            // The copy could not be written, also because rows wait for room on a full disk; the state itself is as it was.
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
        using var held = _gate.EnterScope();
        var key = (snapshot.Position, snapshot.Id, snapshot.Size);
        if (_incoming is null || key != _incomingKey)
        {
            CloseIncoming();
            Reserve.For(() => _incoming = new FileStream(IncomingPath, FileMode.Create, FileAccess.ReadWrite, FileShare.None, bufferSize: 0));
            _incomingKey = key;
        }

        return offset != _incoming!.Length || data.IsEmpty || TryKeep(_incoming, offset, data.Span) ? _incoming.Length : null;
    }

    /// <summary>False when the disk is full.</summary>
    private static bool TryKeep(FileStream file, long offset, ReadOnlySpan<byte> data)
    {
        try
        {
            file.Seek(offset, SeekOrigin.Begin);
            file.Write(data);
            return true;
        }
        catch (IOException full) when (Reserve.IsFull(full.HResult))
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

            // Out of the way of pieces that come late.
            File.Move(IncomingPath, received, overwrite: true);
        }

        try
        {
            _store.InstallSnapshot(received);
            Tail.Clear(_store.Applied);
            return _store.Position == snapshot.Position
                ? true
                : throw new InvariantException($"the snapshot is of {_store.Position}, {snapshot.Position} was announced");
        }
        catch (SnapshotException refusal) when (refusal.InnerException is StoreException)
        {
            // Whole, but of a version that this build does not read: getting it again would not help.
            throw new NewerCommandException(refusal.Message);
        }
        catch (SnapshotException)
        {
            // Damaged on its way; it is sent again.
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

    /// <summary>Also those that <see cref="PullCopies"/> makes, and the API for people.</summary>
    [GeneratedRegex(@"^((outgoing|pull)-[0-9a-f]+|save-[0-9a-f]{32}|incoming|received)\.db(\.tmp|-(wal|shm|journal))?$")]
    private static partial Regex Copy();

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

/// <summary>The log or a snapshot holds what only a newer version understands: this node stops applying, and everything stays as it is.</summary>
internal sealed class NewerCommandException(string message) : Exception(message)
{
    public NewerCommandException(NewerCommand newer, ClusterState state)
        : this($"This node {newer.Told(state)}")
    {
    }
}
