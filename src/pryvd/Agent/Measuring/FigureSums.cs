using Google.Protobuf.Collections;
using Pryv.V1;

namespace Pryvd.Agent.Measuring;

/// <summary>
/// Merges the metrics that several nodes report for one subject, such as an instance that moved or a host name with several
/// proxies.
/// </summary>
internal static class FigureSums
{
    private static readonly Measure[] _measures = Enum.GetValues<Measure>();

    /// <summary>Merges the replies into one.</summary>
    /// <param name="replies">The nodes' clocks must be nearly in sync. A reply without metrics has no time.</param>
    /// <param name="isPresent">Whether each series has only its current value.</param>
    public static GetFiguresReply Of(IReadOnlyList<GetFiguresReply> replies, bool isPresent)
    {
        var sum = new GetFiguresReply { EndMs = replies.Max(reply => reply.EndMs), StepMs = replies.Max(reply => reply.StepMs) };
        var known = new Dictionary<string, SubjectFigures>(StringComparer.Ordinal);
        foreach (var reply in replies)
        {
            var late = isPresent || sum.StepMs == 0 ? 0 : (int)Math.Min(int.MaxValue, (sum.EndMs - reply.EndMs) / sum.StepMs);
            foreach (var figures in reply.Figures)
            {
                if (!known.TryGetValue(figures.Subject, out var all))
                {
                    sum.Figures.Add(known[figures.Subject] = all = new SubjectFigures { Subject = figures.Subject, CpuMost = figures.CpuMost, MemoryMost = figures.MemoryMost, DiskMost = figures.DiskMost });
                }

                Array.ForEach(_measures, measure => Add(Field(all, measure), Field(figures, measure), late, measure >= Measure.Median ? Math.Max : (one, other) => one + other));
            }
        }

        return sum;
    }

    public static RepeatedField<float> Field(SubjectFigures figures, Measure measure) => measure switch
    {
        Measure.Cpu => figures.Cpu,
        Measure.Memory => figures.Memory,
        Measure.Disk => figures.Disk,
        Measure.Network => figures.Network,
        Measure.Requests => figures.Requests,
        Measure.Errors => figures.Errors,
        Measure.Median => figures.MedianSeconds,
        Measure.Late => figures.LateSeconds,
        _ => figures.SlowSeconds,
    };

    /// <summary>Merges one node's series into the total.</summary>
    /// <param name="late">Number of steps by which the series ends earlier than the total.</param>
    /// <param name="join">Combines two values. Latencies cannot be added.</param>
    private static void Add(RepeatedField<float> sum, RepeatedField<float> values, int late, Func<float, float, float> join)
    {
        if (sum.Count == 0)
        {
            sum.AddRange(values.Select(_ => FigureRing.Unknown));
        }

        for (var at = late; at < values.Count; at++)
        {
            var (before, more) = (sum[at - late], values[at]);
            if (before < 0)
            {
                sum[at - late] = more;
            }
            else
            {
                sum[at - late] = more < 0 ? before : join(before, more);
            }
        }
    }
}
