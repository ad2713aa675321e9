using Pryv.V1;
using MemoryReport = Pryv.Internal.V1.MemoryReport;

namespace Pryvd.Agent.Monitoring;

/// <summary>The metrics that this node has collected during the last day. Thread-safe.</summary>
internal sealed class MetricHistory
{
    /// <summary>
    /// Maximum number of time series, which is enough for 2,000 instances and uses 10 MB. Series of instances that no longer run
    /// are evicted first.
    /// </summary>
    public const int MaxSeries = 8_000;

    public const string DaySpan = "day";

    /// <summary>Prefix of the metric keys of nodes, as in node/n1.</summary>
    public const string NodePrefix = "node/";

    /// <summary>Prefix of the metric keys of instances, as in instance/core/0.</summary>
    public const string InstancePrefix = "instance/";

    /// <summary>Prefix of the metric keys of host names, as in host/example.com.</summary>
    public const string HostPrefix = "host/";

    /// <summary>Maximum number of host names whose history is returned in one reply.</summary>
    private const int MaxHosts = 200;

    public static readonly TimeSpan Step = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private Dictionary<(string Subject, MetricKind Measure), MetricRingBuffer> _rings = [];
    private (double Cpu, double Memory, double Disk) _capacity;
    private long _now;

    /// <summary>Null before the first samples.</summary>
    public MemoryReport? Memory { get; private set; }

    public void Clear()
    {
        lock (_gate)
        {
            _rings.Clear();
        }
    }

    /// <summary>Records the samples of one sampling interval.</summary>
    /// <param name="capacity">This node's capacity.</param>
    public void Add(DateTimeOffset time, IReadOnlyList<MetricSample> samples, (double Cpu, double Memory, double Disk) capacity)
    {
        var now = time.ToUnixTimeMilliseconds() / (long)Step.TotalMilliseconds;
        lock (_gate)
        {
            foreach (var ring in _rings.Values)
            {
                ring.Advance(_now, now);
            }

            (_now, _capacity) = (now, capacity);
            Evict(samples);
            foreach (var (subject, measure, value) in samples.Where(one => double.IsFinite(one.Value)))
            {
                if (
                    _rings.TryGetValue((subject, measure), out var ring)
                    || (_rings.Count < MaxSeries && _rings.TryAdd((subject, measure), ring = new MetricRingBuffer()))
                )
                {
                    ring.Set(now, value);
                }
            }

            Memory = ReportMemory(samples);
        }
    }

    /// <summary>
    /// Returns either the current metrics of this node and its instances, or the history of one node, instance or host name.
    /// </summary>
    public GetFiguresReply Read(GetFiguresRequest request)
    {
        lock (_gate)
        {
            var isDay = request is { Subject.Length: > 0, Span: DaySpan };
            var step = (long)Step.TotalMilliseconds * (isDay ? MetricRingBuffer.ShortStepsPerLongStep : 1);
            var hosts =
                request.Subject != HostPrefix
                    ? []
                    : _rings
                        .Keys.Select(key => key.Subject)
                        .Where(subject => subject.StartsWith(HostPrefix, StringComparison.Ordinal))
                        .Distinct()
                        .Order(StringComparer.Ordinal)
                        .Take(MaxHosts)
                        .ToHashSet();
            var rings = _rings.Where(item =>
                request.Subject.Length > 0
                    ? item.Key.Subject == request.Subject || hosts.Contains(item.Key.Subject)
                    : !item.Key.Subject.StartsWith(HostPrefix, StringComparison.Ordinal) && item.Value.Last(_now) >= 0
            );
            return new GetFiguresReply
            {
                StepMs = step,
                EndMs = _now * (long)Step.TotalMilliseconds / step * step,
                Figures =
                {
                    rings
                        .GroupBy(
                            item => item.Key.Subject,
                            item =>
                                (item.Key.Measure, Values: ValuesOf(item.Value, isCurrent: request.Subject.Length == 0, isDay))
                        )
                        .Select(ToProto),
                },
            };
        }
    }

    /// <summary>Projects move at night, when they use least, so the highest value of a day counts.</summary>
    private MemoryReport ReportMemory(IReadOnlyList<MetricSample> samples)
    {
        const int mebibyte = 1 << 20;
        var report = new MemoryReport();
        foreach (var (subject, measure, bytes) in samples.Where(one => one.Measure == MetricKind.Memory))
        {
            if (subject.StartsWith(NodePrefix, StringComparison.Ordinal))
            {
                report.AvailableMb = (int)((_capacity.Memory - bytes) / mebibyte);
            }
            else if (subject.StartsWith(InstancePrefix, StringComparison.Ordinal))
            {
                var day = _rings.GetValueOrDefault((subject, measure))?.Day(_now) ?? [];
                report.InstanceMb[subject[InstancePrefix.Length..]] = (int)(day.Append((float)bytes).Max() / mebibyte);
            }
        }

        return report;
    }

    private IEnumerable<float> ValuesOf(MetricRingBuffer ring, bool isCurrent, bool isDay)
    {
        if (isCurrent)
        {
            return [ring.Last(_now)];
        }

        return isDay ? ring.Day(_now) : ring.Hour(_now);
    }

    public void Write(BinaryWriter file)
    {
        lock (_gate)
        {
            file.Write(_now);
            file.Write(_rings.Count);
            foreach (var ((subject, measure), ring) in _rings)
            {
                file.Write(subject);
                file.Write((byte)measure);
                ring.Write(file);
            }
        }
    }

    /// <summary>Replaces the history with the contents of a file.</summary>
    public void Read(BinaryReader file)
    {
        var now = file.ReadInt64();
        var rings = Enumerable
            .Range(0, file.ReadInt32())
            .ToDictionary(_ => (file.ReadString(), (MetricKind)file.ReadByte()), _ => MetricRingBuffer.Read(file));
        lock (_gate)
        {
            (_now, _rings) = (now, rings);
        }
    }

    private SubjectFigures ToProto(IGrouping<string, (MetricKind Measure, IEnumerable<float> Values)> metrics)
    {
        var all = new SubjectFigures { Subject = metrics.Key };
        foreach (var (measure, values) in metrics)
        {
            MetricMerger.Field(all, measure).AddRange(values);
        }

        if (metrics.Key.StartsWith(NodePrefix, StringComparison.Ordinal))
        {
            (all.CpuMost, all.MemoryMost, all.DiskMost) = ((float)_capacity.Cpu, (float)_capacity.Memory, (float)_capacity.Disk);
        }

        return all;
    }

    /// <summary>
    /// Removes series without a value in the last day. If there are too many series, also removes those that are no longer
    /// sampled.
    /// </summary>
    private void Evict(IReadOnlyList<MetricSample> samples)
    {
        var present =
            _rings.Count + samples.Count > MaxSeries ? samples.Select(one => (one.Subject, one.Measure)).ToHashSet() : null;
        foreach (
            var key in _rings
                .Where(item => present?.Contains(item.Key) == false || item.Value.IsEmpty)
                .Select(item => item.Key)
                .ToList()
        )
        {
            _rings.Remove(key);
        }
    }
}

/// <summary>One sample of a metric.</summary>
/// <param name="Subject">For example node/n1, instance/core/0 or host/example.com.</param>
internal readonly record struct MetricSample(string Subject, MetricKind Measure, double Value);
