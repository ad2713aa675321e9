using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Keeps the update of a compose project from failing for a reason that says nothing about its new version.</summary>
public sealed partial class AgentCore
{
    private UpgradeTrial? TrialOf(InstanceRuntime runtime) => _assignments.Trials.GetValueOrDefault(runtime.Instance.Parent);

    /// <summary>Returns the run of a version on trial that has neither been healthy nor kept crashing, or null.</summary>
    private DriverInstance? FindUnprovenRun(InstanceRuntime runtime) =>
        runtime is { Assignment: { IsOneOff: false, IsScheduledPart: false }, Current: { IsStarting: false } run }
        && run.SpecVersion > TrialOf(runtime)?.ProvenVersion
        && runtime.IsUpToDate(run)
        && runtime.HealthyRun != run.Run
        && !runtime.Crashes.IsLoop
        && !runtime.StopRequested.Contains(run.Run)
            ? run
            : null;

    private RunActivity? ActivityOf(InstanceRuntime runtime)
    {
        if (FindUnprovenRun(runtime) is not { } run)
        {
            return null;
        }

        var busyAtMs = runtime.AdoptedRun == run.Run ? _nowMs : run.StartedBootMs;
        return runtime.Activity?.Run == run.Run ? runtime.Activity : new RunActivity(run.Run, run.StartedBootMs, busyAtMs);
    }

    private void MeasureActivity(InstanceRuntime runtime)
    {
        if (ActivityOf(runtime) is not { IsMeasuring: false } activity)
        {
            return;
        }

        var dueMs = activity.MeasuredAtMs + RunActivity.IntervalMs;
        if (_nowMs < dueMs)
        {
            Wake(dueMs);
            return;
        }

        _instances[runtime.Instance] = runtime with { Activity = activity with { IsMeasuring = true } };
        _effects.Add(new AgentEffect.MeasureActivity(runtime.Assignment!, runtime.Current!, activity.MeasuredAtMs));
    }

    private void OnActivityMeasured(AgentEvent.ActivityMeasured measured)
    {
        if (
            _instances.GetValueOrDefault(measured.Instance) is { Assignment: { } assignment, Activity: { } activity } runtime
            && activity.Run == measured.Run
        )
        {
            var next = activity.With(measured, StandIns.WritesData(assignment.Spec), _nowMs);
            _instances[measured.Instance] = runtime with { Activity = next };
        }
    }

    /// <summary>
    /// A version that fails its checks while it is busy may be converting its data, and an engine that answers late has not judged
    /// it. Both count as starting, so the update's deadline still applies.
    /// </summary>
    private LocalStep WithoutEarlyFailure(InstanceRuntime runtime, LocalStep step)
    {
        var isEarly = step.State switch
        {
            InstanceState.Unhealthy => ActivityOf(runtime)?.IsBusy(_nowMs) == true,
            InstanceState.Failed => TrialOf(runtime) is not null && IsEngineLate(runtime),
            _ => false,
        };
        return isEarly ? LocalStep.Status(InstanceState.Starting, step.Detail, step.WakeAtMs) : step;
    }

    private static bool IsEngineLate(InstanceRuntime runtime) =>
        runtime
            is { Current.Error.Length: > 0 }
                or { Current: null, LastEnd: { End.Cause: RunEndCause.NotStarted, Error.Length: > 0 } };

    private bool IsWorking(InstanceId instance) =>
        _parts[instance].Any(part => ActivityOf(RuntimeOf(part))?.IsWorking(_nowMs) == true);
}
