using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Measuring;

/// <summary>Measures the resource usage of each instance on this node, summed over its parts.</summary>
internal sealed class InstanceMeter(ProcFile files)
{
    private readonly ControlGroups _groups = new(files);
    private readonly ProcessFamilies _families = new(files);
    private readonly NetworkMeter _networks = new(files);

    /// <summary>Returns the samples for the given runs.</summary>
    /// <param name="isProcess">Whether an instance is a child process of the guard, rather than a container or unit.</param>
    public IEnumerable<Measured> Read(IReadOnlyList<DriverInstance> runs, Func<InstanceId, bool> isProcess, Rates rates)
    {
        _networks.Begin();
        var grouped = runs.Where(run => !isProcess(run.Instance)).Select(run => (run.Pid, Usage: _groups.Read(run.Pid))).Where(one => one.Usage is not null).ToDictionary(one => one.Pid, one => one.Usage!.Value);
        var others = _families.Read(runs.Select(run => run.Pid).Where(pid => !grouped.ContainsKey(pid)).ToHashSet());
        return runs.SelectMany(run => (grouped.TryGetValue(run.Pid, out var usage) || others.TryGetValue(run.Pid, out usage)) ? Of(run, usage, rates) : [])
            .Where(one => double.IsFinite(one.Value))
            .GroupBy(one => (one.Subject, one.Measure), one => one.Value).Select(parts => new Measured(parts.Key.Subject, parts.Key.Measure, parts.Sum()));
    }

    private Measured[] Of(DriverInstance run, Usage usage, Rates rates)
    {
        var (subject, name) = ($"{FigureBook.Instance}{run.Instance.Whole}", $"{run.Instance} {run.Run}");
        return
        [
            new(subject, Measure.Cpu, rates.Of(name, Measure.Cpu, usage.Cpu)),
            new(subject, Measure.Memory, usage.Memory),
            new(subject, Measure.Disk, rates.Of(name, Measure.Disk, usage.Disk)),
            new(subject, Measure.Network, rates.Of(name, Measure.Network, _networks.Read(run.Pid))),
        ];
    }
}
