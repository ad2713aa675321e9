using Pryvd.Operations.Work;

namespace Pryvd.Tests.Operations;

/// <summary>Interprets the differences that changing_tree.py finds between a folder and its copy.</summary>
internal static class RsyncDifferences
{
    /// <summary>Leaves out lost holes if the installed rsync is so old that the last run of a copy cannot be sparse.</summary>
    public static async Task<string> UnexpectedAsync(string differences) =>
        await Rsync.CanUpdateSparselyAsync(Rsync.Find("here"), CancellationToken.None)
            ? differences
            : string.Join(
                '\n',
                differences
                    .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                    .Where(line => !line.Contains(" holes: ", StringComparison.Ordinal))
            );
}
