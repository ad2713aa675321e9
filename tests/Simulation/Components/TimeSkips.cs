using Pryv.Internal.V1;

namespace Simulation.Components;

internal static class TimeSkips
{
    /// <summary>Lets cluster time pass in which nothing happens. The leader learns of it from the next command.</summary>
    public static void SkipTime(this ComponentRun run, TimeSpan time)
    {
        run.SkippedMs += (long)time.TotalMilliseconds;
        run.Commit(new CommandEnvelope { PassTime = new PassTime() });
    }
}
