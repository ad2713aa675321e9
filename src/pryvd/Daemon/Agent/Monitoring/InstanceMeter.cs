using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Monitoring;

/// <summary>Measures the resource usage of each instance on this node, summed over all its programs.</summary>
internal sealed class InstanceMeter(ProcFile files)
{
    private readonly ControlGroups _groups = new(files);
    private readonly ProcessTreeMeter _families = new(files);
    private readonly NetworkMeter _networks = new(files);

    /// <summary>Returns the metric samples for the given processes.</summary>
    /// <param name="isProcess">
    /// Whether an instance runs as a child of the guard process, rather than as a container or systemd unit.
    /// </param>
    public IEnumerable<MetricSample> Read(IReadOnlyList<DriverInstance> runs, Func<InstanceId, bool> isProcess, Rates rates)
    {
        _networks.StartRound();
        var grouped = runs.Where(run => !isProcess(run.Instance))
            .Select(run => (run.Pid, Usage: _groups.Read(run.Pid)))
            .Where(one => one.Usage is not null)
            .ToDictionary(one => one.Pid, one => one.Usage!.Value);
        var others = _families.Read(runs.Select(run => run.Pid).Where(pid => !grouped.ContainsKey(pid)).ToHashSet());
        return runs.SelectMany(run =>
                (grouped.TryGetValue(run.Pid, out var usage) || others.TryGetValue(run.Pid, out usage))
                    ? ToSamples(run, usage, rates)
                    : []
            )
            .Where(one => double.IsFinite(one.Value))
            .GroupBy(one => (one.Subject, one.Measure), one => one.Value)
            .Select(values => new MetricSample(values.Key.Subject, values.Key.Measure, values.Sum()));
    }

    private MetricSample[] ToSamples(DriverInstance run, Usage usage, Rates rates)
    {
        var (subject, name) = ($"{MetricHistory.InstancePrefix}{run.Instance.Parent}", $"{run.Instance} {run.Run}");
        return
        [
            new(subject, MetricKind.Cpu, rates.PerSecond(name, MetricKind.Cpu, usage.Cpu)),
            new(subject, MetricKind.Memory, usage.Memory),
            new(subject, MetricKind.Disk, rates.PerSecond(name, MetricKind.Disk, usage.Disk)),
            new(subject, MetricKind.Network, rates.PerSecond(name, MetricKind.Network, _networks.Read(run.Pid))),
        ];
    }
}
