using Microsoft.Data.Sqlite;
using Pryvd.Hosting;

namespace Pryvd.Store;

/// <summary>
/// A fatal store error: the disk failed, or a file is damaged or was written by a newer version. After this exception, every call
/// to the store fails.
/// </summary>
public sealed class StoreException : Exception
{
    public StoreException(string message)
        : base(message) { }

    public StoreException(string message, Exception inner)
        : base(message, inner) { }

    /// <summary>
    /// Creates the exception for a SQLite error or a damaged row that makes <paramref name="file"/> unreliable.
    /// </summary>
    public static StoreException Failed(string file, string during, Exception cause) =>
        new($"{file}: {during} failed ({cause.Message}). {RecoveryAdvice(file, cause)}", cause);

    /// <summary>Returns advice for the operator. On a full disk the file is intact and must not be discarded.</summary>
    private static string RecoveryAdvice(string file, Exception cause)
    {
        if (cause is SqliteException sqliteError && Database.IsFull(sqliteError))
        {
            return "Nothing is lost: free some space on that disk, and the node continues automatically.";
        }

        if (FileSystem.WhyNotWritable(file) is { } mount)
        {
            return $"{mount}.";
        }

        return "The node has stopped using this database, because the latest writes may be lost. "
            + $"Repair the disk and start pryvd again. If the file is damaged: {ResyncAdvice.HowTo(Path.GetDirectoryName(Path.GetFullPath(file))!)}";
    }
}
