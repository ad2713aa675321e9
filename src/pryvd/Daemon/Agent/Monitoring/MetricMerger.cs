using Google.Protobuf.Collections;
using Pryv.V1;

namespace Pryvd.Agent.Monitoring;

/// <summary>
/// Merges the metrics that several nodes report for the same instance or host name. This is needed when an instance has moved or
/// several proxies serve a host name.
/// </summary>
internal static class MetricMerger
{
    private static readonly MetricKind[] _measures = Enum.GetValues<MetricKind>();

    /// <summary>Merges the replies into a single reply.</summary>
    /// <param name="replies">
    /// The nodes' replies. Their clocks are assumed to be nearly in sync. A reply without metrics has no timestamp.
    /// </param>
    /// <param name="isCurrent">Whether each series contains only its current value.</param>
    public static GetFiguresReply Merge(IReadOnlyList<GetFiguresReply> replies, bool isCurrent)
    {
        var sum = new GetFiguresReply { EndMs = replies.Max(reply => reply.EndMs), StepMs = replies.Max(reply => reply.StepMs) };
        sum.IsMeasuring = replies.Any(reply => reply.IsMeasuring);
        var bySubject = new Dictionary<string, SubjectFigures>(StringComparer.Ordinal);
        foreach (var reply in replies)
        {
            var lagSteps = isCurrent || sum.StepMs == 0 ? 0 : (int)Math.Min(int.MaxValue, (sum.EndMs - reply.EndMs) / sum.StepMs);
            foreach (var metrics in reply.Figures)
            {
                if (!bySubject.TryGetValue(metrics.Subject, out var all))
                {
                    sum.Figures.Add(
                        bySubject[metrics.Subject] = all =
                            new SubjectFigures
                            {
                                Subject = metrics.Subject,
                                CpuMost = metrics.CpuMost,
                                MemoryMost = metrics.MemoryMost,
                                DiskMost = metrics.DiskMost,
                            }
                    );
                }

                if (metrics.HasCallWaitSeconds)
                {
                    (all.CallWaitSeconds, all.PacketWaitSeconds) = (metrics.CallWaitSeconds, metrics.PacketWaitSeconds);
                }

                if (metrics.HasSpaceBytes)
                {
                    all.SpaceBytes = metrics.SpaceBytes;
                }

                Array.ForEach(_measures, measure =>
                    Add(
                        Field(all, measure),
                        Field(metrics, measure),
                        lagSteps,
                        measure >= MetricKind.Median ? Math.Max : (one, other) => one + other
                    )
                );
            }
        }

        return sum;
    }

    public static RepeatedField<float> Field(SubjectFigures metrics, MetricKind measure) =>
        measure switch
        {
            MetricKind.Cpu => metrics.Cpu,
            MetricKind.Memory => metrics.Memory,
            MetricKind.Disk => metrics.Disk,
            MetricKind.Network => metrics.Network,
            MetricKind.Requests => metrics.Requests,
            MetricKind.Errors => metrics.Errors,
            MetricKind.Median => metrics.MedianSeconds,
            MetricKind.Late => metrics.LateSeconds,
            _ => metrics.SlowSeconds,
        };

    /// <summary>Adds one node's time series to the cluster-wide total.</summary>
    /// <param name="lagSteps">How many sampling intervals this node's series lags behind the merged series.</param>
    /// <param name="combine">
    /// Combines two values for the same time. The caller supplies this function because latencies, unlike other metrics, cannot
    /// be summed.
    /// </param>
    private static void Add(
        RepeatedField<float> sum,
        RepeatedField<float> values,
        int lagSteps,
        Func<float, float, float> combine
    )
    {
        if (sum.Count == 0)
        {
            sum.AddRange(values.Select(_ => MetricRingBuffer.Unknown));
        }

        for (var at = lagSteps; at < values.Count; at++)
        {
            var (before, more) = (sum[at - lagSteps], values[at]);
            if (before < 0)
            {
                sum[at - lagSteps] = more;
            }
            else
            {
                sum[at - lagSteps] = more < 0 ? before : combine(before, more);
            }
        }
    }
}
