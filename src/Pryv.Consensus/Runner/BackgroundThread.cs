using Pryv.Consensus.Log;

namespace Pryv.Consensus.Runner;

/// <summary>
/// Starts threads with a low priority, for work that no reply waits for. .NET's own priorities have no effect on Linux.
/// Whoever hands out such work waits when there is too much of it, so it is never put off for good.
/// </summary>
public static class BackgroundThread
{
    /// <summary>About a tenth of the share of a usual thread.</summary>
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
