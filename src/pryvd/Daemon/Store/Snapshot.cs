using Microsoft.Data.Sqlite;
using Pryv.Consensus;
using Pryvd.Hosting;
using Pryvd.Model.Rows;
using SQLitePCL;

namespace Pryvd.Store;

/// <summary>Creates and checks snapshot files, which are consistent, immutable copies of state.db.</summary>
internal static class Snapshot
{
    private const string Advice = "Take another snapshot";

    /// <summary>
    /// Copies the database to a new file and flushes the file to disk. The copy uses one read transaction on a separate
    /// connection, so writes are not blocked. SQLite's backup API is avoided because it restarts at each write and might never
    /// finish.
    /// </summary>
    public static SnapshotInfo Save(string database, string path, CancellationToken cancel)
    {
        var unfinished = path + ".tmp";
        File.Delete(unfinished);
        try
        {
            Copy(database, unfinished, cancel);
            DurableFile.Flush(unfinished);
            DurableFile.Rename(unfinished, path);
        }
        catch (SqliteException failure) when (failure.SqliteErrorCode == raw.SQLITE_INTERRUPT && cancel.IsCancellationRequested)
        {
            throw new OperationCanceledException("the snapshot was cancelled", failure, cancel);
        }
        catch (Exception failure) when (IsTargetFailure(failure))
        {
            throw new SnapshotException(
                $"{path}: the snapshot could not be written ({failure.Message}); free some space or choose another location",
                failure
            );
        }
        finally
        {
            File.Delete(unfinished);
        }

        return Inspect(path);
    }

    /// <summary>Reads a snapshot's metadata without checking its content.</summary>
    public static SnapshotInfo Inspect(string path) => Open(path, database => Read(database, path));

    /// <summary>Like <see cref="Inspect"/>, but also checks every page and row.</summary>
    public static SnapshotInfo Verify(string path) => Open(path, database =>
        {
            var info = Read(database, path);
            var integrity = database.ReadText("PRAGMA integrity_check(1)");
            if (integrity != "ok")
            {
                throw new SnapshotException($"{path} is damaged: {integrity}. {Advice}.");
            }

            var digest = DigestCheck.Recompute(database).ToString();
            return digest == info.Digest
                ? info
                : throw new SnapshotException(
                    $"{path} is damaged: its rows have digest {digest}, but it was written with {info.Digest}. {Advice}."
                );
        });

    /// <summary>
    /// Whether the error came from writing the snapshot file. Corruption errors are excluded, because they come from the live
    /// database.
    /// </summary>
    private static bool IsTargetFailure(Exception failure) =>
        failure is StoreException or IOException or UnauthorizedAccessException
        || (failure is SqliteException sqlite && sqlite.SqliteErrorCode is not (raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB));

    private static void Copy(string database, string target, CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        using var source = Database.Open(database, DatabaseMode.ReadWrite);
        source.Execute("PRAGMA busy_timeout = 5000; PRAGMA wal_autocheckpoint = 0");
        using var copy = source.PrepareOnce("VACUUM INTO ?1");
        using var stop = cancel.Register(source.Interrupt);
        copy.Bind(1, target);
        PacedWrites.With(DiskReserve.Urgency.None, copy.Step);
    }

    private static SnapshotInfo Open(string path, Func<Database, SnapshotInfo> read)
    {
        if (!File.Exists(path))
        {
            throw new SnapshotException(
                $"{path} {(Directory.Exists(path) ? "is a directory" : "does not exist")}; give the path of a snapshot file"
            );
        }

        try
        {
            using var database = Database.Open(Path.GetFullPath(path), DatabaseMode.Frozen);
            Schema.Check(database);
            return read(database);
        }
        catch (Exception damage) when (damage is SqliteException or RowDamageException)
        {
            throw new SnapshotException($"{path} is not a valid snapshot ({damage.Message}). {Advice}.", damage);
        }
        catch (StoreException rejection)
        {
            throw new SnapshotException(rejection.Message, rejection);
        }
    }

    private static SnapshotInfo Read(Database database, string path)
    {
        var applied = AppliedRow.Read(database);
        var row = database.ReadText("SELECT value FROM cluster");
        var cluster = row.Length == 0 ? null : ClusterRow.Read(ClusterRow.Key, row);
        return new SnapshotInfo(
            applied.StoreProgress.Position,
            cluster?.Id ?? "",
            cluster?.Name ?? "",
            cluster?.Epoch ?? Epoch.First,
            cluster?.ClusterVersion ?? 0,
            database.ReadNumber("PRAGMA user_version"),
            applied.Digest.ToString(),
            applied.StoreProgress.Configuration,
            new FileInfo(path).Length
        );
    }
}

/// <summary>The metadata of a snapshot file.</summary>
/// <param name="ClusterId">Empty if the state has no cluster yet.</param>
/// <param name="Configuration">The encoded Raft configuration that is in effect at the snapshot's log position.</param>
public sealed record SnapshotInfo(
    LogPosition Position,
    string ClusterId,
    string ClusterName,
    Epoch Epoch,
    uint ClusterVersion,
    long SchemaVersion,
    string Digest,
    ReadOnlyMemory<byte> Configuration,
    long Bytes
);

/// <summary>A snapshot could not be written or is invalid. The store itself is unchanged.</summary>
public sealed class SnapshotException : Exception
{
    public SnapshotException(string message)
        : base(message) { }

    public SnapshotException(string message, Exception inner)
        : base(message, inner) { }
}
