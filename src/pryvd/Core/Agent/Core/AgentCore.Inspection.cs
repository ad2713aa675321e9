using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Answers the leader's question whether a failed update can be undone. If it has touched no data, the services at risk are stopped.
/// If it has, and the data can return, all services are. Each stop is followed by another inspection, and nothing starts until the
/// leader has decided.
/// </summary>
public sealed partial class AgentCore
{
    private const string AwaitingInspection = "its update has failed, and is rolled back if that loses no data";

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
            var stopped = FindStopped(instance, trial);
            var inspection = _inspections.GetValueOrDefault(instance);
            if (inspection is null || (inspection.Stage == InspectionStage.Stopping && stopped >= inspection.Scope))
            {
                _inspections[instance] = new Inspection(trial.InspectionIndex, InspectionStage.Checking, stopped);
                _effects.Add(new AgentEffect.InspectData(instance, trial.InspectionIndex, stopped));
            }
        }
    }

    private StoppedServices FindStopped(InstanceId instance, UpgradeTrial trial)
    {
        var parts = _parts[instance].Select(RuntimeOf).ToList();
        if (parts.Exists(part => MayTouchData(part, trial)))
        {
            return StoppedServices.None;
        }

        return parts.TrueForAll(part => part.IsIdle) ? StoppedServices.All : StoppedServices.AtRisk;
    }

    private void OnDataInspected(AgentEvent.DataInspected result)
    {
        if (_inspections.GetValueOrDefault(result.Instance) is not { } inspection || inspection.Index != result.Index)
        {
            return;
        }

        var (answer, needed) = result switch
        {
            { Finding: null } => (StatusReason.DataUntouched, StoppedServices.AtRisk),
            { CanReturn: true } => (StatusReason.DataReturnable, StoppedServices.All),
            _ => (StatusReason.DataTouched, StoppedServices.None),
        };
        _inspections[result.Instance] =
            inspection.Scope >= needed
                ? inspection with
                {
                    Stage = InspectionStage.Answered,
                    Answer = answer,
                    Finding = Clip(result.Finding ?? ""),
                }
                : inspection with
                {
                    Stage = InspectionStage.Stopping,
                    Scope = needed,
                };
        _reporting = _reporting with { IsUrgent = true };
    }

    /// <summary>A process without an assignment may be left from an earlier deploy since the proven version.</summary>
    private static bool MayTouchData(InstanceRuntime part, UpgradeTrial trial) =>
        (part.Assignment is null || trial.ServicesAtRisk.Contains(part.Assignment.Service))
        && (part.Starting is not null || part.IsConverting || part.Alive.Any(run => IsOfTrial(part, run, trial)));

    private static bool IsOfTrial(InstanceRuntime part, DriverInstance run, UpgradeTrial trial) =>
        run.SpecVersion > trial.ProvenVersion || run.SpecVersion == part.Assignment?.RunVersion;

    /// <summary>Returns null if the process may start.</summary>
    private LocalStep? AwaitInspection(InstanceRuntime runtime) =>
        TrialOf(runtime) is { InspectionIndex: > 0 } ? LocalStep.Status(InstanceState.Pending, AwaitingInspection) : null;

    private bool StopsForInspection(InstanceRuntime runtime) =>
        _inspections.GetValueOrDefault(runtime.Instance.Parent) is { Stage: InspectionStage.Stopping } inspection
        && runtime is { Assignment: not null, Starting: null }
        && (inspection.Scope == StoppedServices.All || MayTouchData(runtime, TrialOf(runtime)!));

    /// <summary>Returns null unless the process must stop now.</summary>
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
        var isOutdated =
            status.ReasonCode
            is StatusReason.Working
                or StatusReason.DataTouched
                or StatusReason.DataUntouched
                or StatusReason.DataReturnable;
        var reason = isOutdated ? StatusReason.None : status.ReasonCode;
        var isWorking =
            reason == StatusReason.None
            && (AwaitsConversion(instance.Instance) || (TrialOf(instance) is not null && IsWorking(instance.Instance)));
        return instance with
        {
            UnrecordedPoint = FindUnrecordedPoint(instance),
            Status = _inspections.GetValueOrDefault(instance.Instance) switch
            {
                { Answer: StatusReason.DataUntouched } => status with { ReasonCode = StatusReason.DataUntouched },
                { Stage: InspectionStage.Answered } touched => status with
                {
                    ReasonCode = touched.Answer,
                    Detail = touched.Finding,
                },
                _ => status with { ReasonCode = isWorking ? StatusReason.Working : reason },
            },
        };
    }

    private enum InspectionStage
    {
        Checking,
        Stopping,
        Answered,
    }

    /// <param name="Index">As in <see cref="UpgradeTrial.InspectionIndex"/>.</param>
    /// <param name="Scope">The services that are being stopped, or that had stopped before the check.</param>
    private sealed record Inspection(long Index, InspectionStage Stage, StoppedServices Scope)
    {
        public StatusReason Answer { get; init; }

        public string Finding { get; init; } = "";
    }
}
