using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Answers the leader's question whether a failed update has touched data. The services at risk are stopped only if they have not,
/// and are then inspected again. None of them starts until the leader has decided.
/// </summary>
public sealed partial class AgentCore
{
    private const string AwaitingInspection = "its update has failed, and is rolled back unless it has touched data";

    private readonly Dictionary<InstanceId, Inspection> _inspections = [];

    private void AdvanceInspections()
    {
        foreach (var (instance, inspection) in _inspections.ToList())
        {
            if (_assignments.Trials.GetValueOrDefault(instance)?.InspectionIndex != inspection.Index)
            {
                _inspections.Remove(instance);
            }
        }

        foreach (var (instance, trial) in _assignments.Trials.Where(item => item.Value.InspectionIndex > 0))
        {
            var isStopped = _parts[instance].Select(RuntimeOf).All(part => !MayTouchData(part, trial));
            var stage = _inspections.GetValueOrDefault(instance)?.Stage;
            if (stage is null || (stage == InspectionStage.Stopping && isStopped))
            {
                var next = isStopped ? InspectionStage.CheckingStopped : InspectionStage.CheckingRunning;
                _inspections[instance] = new Inspection(trial.InspectionIndex, next);
                _effects.Add(new AgentEffect.InspectData(instance, trial.InspectionIndex, isStopped));
            }
        }
    }

    private void OnDataInspected(AgentEvent.DataInspected result)
    {
        if (_inspections.GetValueOrDefault(result.Instance) is not { } inspection || inspection.Index != result.Index)
        {
            return;
        }

        _inspections[result.Instance] = (result.Finding, inspection.Stage) switch
        {
            ({ } finding, _) => inspection with { Stage = InspectionStage.Touched, Finding = Clip(finding) },
            (null, InspectionStage.CheckingStopped) => inspection with { Stage = InspectionStage.Untouched },
            _ => inspection with { Stage = InspectionStage.Stopping },
        };
        _reporting = _reporting with { IsUrgent = true };
    }

    /// <summary>A process without an assignment may be left from an earlier deploy since the proven version.</summary>
    private static bool MayTouchData(InstanceRuntime part, UpgradeTrial trial) =>
        (part.Assignment is null || trial.ServicesAtRisk.Contains(part.Assignment.Service))
        && (part.Starting is not null || part.Alive.Any(run => IsOfTrial(part, run, trial)));

    private static bool IsOfTrial(InstanceRuntime part, DriverInstance run, UpgradeTrial trial) =>
        run.SpecVersion > trial.ProvenVersion || run.SpecVersion == part.Assignment?.RunVersion;

    /// <summary>Returns null unless the process is a service at risk that must not start.</summary>
    private LocalStep? AwaitInspection(InstanceRuntime runtime) =>
        TrialOf(runtime) is { InspectionIndex: > 0 } trial && trial.ServicesAtRisk.Contains(runtime.Assignment!.Service)
            ? LocalStep.Status(InstanceState.Pending, AwaitingInspection)
            : null;

    private bool StopsForInspection(InstanceRuntime runtime) =>
        _inspections.GetValueOrDefault(runtime.Instance.Parent)?.Stage == InspectionStage.Stopping
        && runtime is { Assignment: not null, Starting: null }
        && MayTouchData(runtime, TrialOf(runtime)!);

    /// <summary>Returns null unless the process is a service at risk that must stop now.</summary>
    private LocalStep? StopForInspection(InstanceRuntime runtime) =>
        StopsForInspection(runtime) && runtime.Alive.Find(run => !runtime.StopRequested.Contains(run.Run)) is { } run
            ? LocalStep.Status(InstanceState.Starting, AwaitingInspection) with
            {
                Action = LocalAction.Stop,
                Run = run.Run,
            }
            : null;

    /// <summary>Adds what the node knows about an update to the status of a whole instance.</summary>
    private InstanceRuntime WithTrialReason(InstanceRuntime instance)
    {
        if (instance.Status is not { } status)
        {
            return instance;
        }

        // A process that has outlived the previous daemon repeats its recorded status, with a reason that is outdated.
        var isOutdated = status.ReasonCode is StatusReason.Working or StatusReason.DataTouched or StatusReason.DataUntouched;
        var reason = isOutdated ? StatusReason.None : status.ReasonCode;
        var isWorking = reason == StatusReason.None && TrialOf(instance) is not null && IsWorking(instance.Instance);
        return instance with
        {
            Status = _inspections.GetValueOrDefault(instance.Instance) switch
            {
                { Stage: InspectionStage.Untouched } => status with { ReasonCode = StatusReason.DataUntouched },
                { Stage: InspectionStage.Touched } touched => status with
                {
                    ReasonCode = StatusReason.DataTouched,
                    Detail = touched.Finding,
                },
                _ => status with { ReasonCode = isWorking ? StatusReason.Working : reason },
            },
        };
    }

    private enum InspectionStage
    {
        CheckingRunning,
        Stopping,
        CheckingStopped,
        Untouched,
        Touched,
    }

    /// <param name="Index">As in <see cref="UpgradeTrial.InspectionIndex"/>.</param>
    private sealed record Inspection(long Index, InspectionStage Stage)
    {
        public string Finding { get; init; } = "";
    }
}
