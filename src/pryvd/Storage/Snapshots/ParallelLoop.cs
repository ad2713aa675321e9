using System.Runtime.ExceptionServices;

namespace Pryvd.Snapshots;

/// <summary>
/// A parallel loop that rethrows the first exception directly instead of wrapping it in an <see cref="AggregateException"/>.
/// </summary>
internal static class ParallelLoop
{
    public static void Run(int count, int threads, Action<int> body)
    {
        if (count < 2 || threads < 2)
        {
            for (var number = 0; number < count; number++)
            {
                body(number);
            }

            return;
        }

        try
        {
            Parallel.For(0, count, new ParallelOptions { MaxDegreeOfParallelism = threads }, body);
        }
        catch (AggregateException failures)
        {
            ExceptionDispatchInfo.Throw(failures.InnerExceptions[0]);
        }
    }
}
