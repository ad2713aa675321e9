using Pryv.Consensus.Log;

namespace Pryv.Consensus.Runner;

/// <summary>
/// Starts low-priority threads for work that no client is waiting for. .NET thread priorities have no effect on Linux. Callers
/// wait when too much background work is queued, so the work cannot be postponed forever.
/// </summary>
public static class BackgroundThread
{
    /// <summary>This nice value gives a thread about a tenth of the CPU share of a normal thread.</summary>
    private const int Nice = 10;

    public static Thread Start(string name, Action run)
    {
        var thread = new Thread(() =>
        {
            // If the system refuses, the thread runs at the usual priority.
            _ = Libc.TryBeNice(Nice);
            run();
        })
        {
            Name = name,
            IsBackground = true,
        };
        thread.Start();
        return thread;
    }
}
