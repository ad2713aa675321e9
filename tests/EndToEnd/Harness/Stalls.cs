using System.Globalization;

namespace EndToEnd.Harness;

/// <summary>
/// Measures how long processes of this machine have waited for a processor or a disk since this object was created. A time limit
/// that is extended by this amount is strict on an idle machine, and is not missed because other tests keep the machine busy.
/// </summary>
internal sealed class Stalls
{
    private static readonly string[] PressureFiles = ["/proc/pressure/cpu", "/proc/pressure/io"];

    private readonly TimeSpan _start = Total();

    /// <summary>Zero if the kernel does not report pressure.</summary>
    public TimeSpan Elapsed => Total() - _start;

    /// <summary>Asserts that a duration is within a limit, apart from the stalls.</summary>
    public static void RequireWithin(string what, TimeSpan took, TimeSpan limit, TimeSpan stalled) =>
        Assert.True(
            took <= limit + stalled,
            $"{what}: {took.TotalMilliseconds:F0} ms; allowed are {limit.TotalMilliseconds:F0} ms "
                + $"and {stalled.TotalMilliseconds:F0} ms for which the machine was stalled"
        );

    private static TimeSpan Total() => TimeSpan.FromMicroseconds(PressureFiles.Sum(Microseconds));

    private static long Microseconds(string file)
    {
        try
        {
            // The first line ends with the total time during which at least one process was waiting.
            return long.Parse(File.ReadLines(file).First().Split("total=")[1], CultureInfo.InvariantCulture);
        }
        catch (IOException)
        {
            return 0;
        }
    }
}
