using Pryvd.Agent.Logs;

namespace Pryvd.Operations.Work;

/// <summary>Reads the last output line of a job's process, which holds its result.</summary>
internal static class LastLine
{
    /// <summary>
    /// Number of log lines to read. One is not enough, because pryvd may append its own lines after the process's output.
    /// </summary>
    private const int TailLines = 5;

    /// <param name="folder">The process's log folder.</param>
    /// <returns>An empty string if there is no output.</returns>
    public static async Task<string> ReadAsync(string folder, CancellationToken cancel)
    {
        var last = "";
        await foreach (
            var lines in new LogReader(folder, TimeProvider.System).ReadAsync(TailLines, follow: false, after: null, cancel)
        )
        {
            last = lines.Lines.LastOrDefault(line => line.Stream == "stdout")?.Text.ToStringUtf8() ?? last;
        }

        return last;
    }
}
