using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Remembers whose output explains the failure of a version. A rollback replaces those processes at once.</summary>
public sealed class FailedProcesses
{
    private readonly HashSet<(InstanceId Process, long Version)> _failed = [];

    /// <summary>Returns the processes of an instance that have failed in one of the versions.</summary>
    public IEnumerable<InstanceId> Find(InstanceId instance, params long[] versions) =>
        _failed
            .Where(item => item.Process.Parent == instance && versions.Contains(item.Version))
            .Select(item => item.Process)
            .Distinct()
            .Order();

    internal void Observe(InstanceRuntime runtime, Assignment assignment, LocalStatus status)
    {
        var entry = (runtime.Instance, Version: (assignment.Parent ?? assignment).SpecVersion);
        var isFailing = status.State switch
        {
            InstanceState.Unhealthy or InstanceState.Backoff or InstanceState.CrashLoop or InstanceState.GaveUp => true,
            InstanceState.Starting => runtime.CheckError.Length > 0 || assignment.IsAuxiliary,
            _ => false,
        };
        if (isFailing && _failed.Add(entry))
        {
            _failed.RemoveWhere(item => item.Process == entry.Instance && item.Version < entry.Version - 1);
        }
        else if (status.State == InstanceState.Healthy || status.ReasonCode == StatusReason.Done)
        {
            _failed.Remove(entry);
        }
    }

    /// <summary>Forgets the instances that have left this node.</summary>
    internal void Retain(IEnumerable<InstanceId> processes) =>
        _failed.RemoveWhere(item => !processes.Any(process => process.Parent == item.Process.Parent));
}
