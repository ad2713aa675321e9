using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Keeps the first process of a compose project's update from starting until the data has a restore point.</summary>
public sealed partial class AgentCore
{
    private const string TakingRestorePoint = "taking the restore point";
    private const int RestorePointRetryMs = 10_000;

    private readonly Dictionary<InstanceId, PointAttempt> _restorePoints = [];

    private void ForgetRestorePoints()
    {
        foreach (var (instance, attempt) in _restorePoints.ToList())
        {
            if (_assignments.Trials.GetValueOrDefault(instance)?.ProvenVersion != attempt.Version)
            {
                _restorePoints.Remove(instance);
            }
        }
    }

    /// <summary>Returns null if the process may start. Call it last, when the previous version has stopped.</summary>
    private LocalStep? AwaitRestorePoint(InstanceRuntime runtime)
    {
        var instance = runtime.Instance.Parent;
        var attempt = _restorePoints.GetValueOrDefault(instance);
        if (attempt is { Result: null })
        {
            return LocalStep.Status(InstanceState.Starting, TakingRestorePoint);
        }

        if (TrialOf(runtime) is not { NeedsRestorePoint: true } trial || runtime.Assignment!.RunVersion <= trial.ProvenVersion)
        {
            return null;
        }

        if (attempt?.Result is { Error: null })
        {
            return null;
        }

        if (attempt?.Result is { Error: { } error } && _nowMs < attempt.RetryAtMs)
        {
            return LocalStep.Status(InstanceState.Failed, $"no restore point could be taken: {error}", attempt.RetryAtMs);
        }

        // The node would not learn the address of a process that starts while the point is taken.
        var siblings = Siblings(runtime).ToList();
        if (siblings.TrueForAll(other => other.Starting is null))
        {
            _restorePoints[instance] = new PointAttempt(trial.ProvenVersion);
            List<(Assignment?, DriverInstance)> running =
            [
                .. siblings.SelectMany(other => other.Alive, (other, run) => (other.Assignment, run)),
            ];
            _effects.Add(new AgentEffect.TakeRestorePoint(instance, trial.ProvenVersion, running));
        }

        return LocalStep.Status(InstanceState.Starting, TakingRestorePoint);
    }

    private void OnRestorePointTaken(AgentEvent.RestorePointTaken result)
    {
        if (_restorePoints.GetValueOrDefault(result.Instance) is { } attempt && attempt.Version == result.Version)
        {
            _restorePoints[result.Instance] = attempt with { Result = result, RetryAtMs = _nowMs + RestorePointRetryMs };
            _reporting = _reporting with { IsUrgent = true };
        }
    }

    private RestorePoint? FindUnrecordedPoint(InstanceRuntime instance) =>
        _restorePoints.GetValueOrDefault(instance.Instance)?.Result?.Point is { } point
        && point.TimeMs != instance.Assignment?.Rollback.Copy?.SnapshotTimeMs
            ? point
            : null;

    /// <param name="Version">As in <see cref="RestorePoint.Version"/>.</param>
    private sealed record PointAttempt(long Version)
    {
        /// <summary>Null while the point is being taken.</summary>
        public AgentEvent.RestorePointTaken? Result { get; init; }

        public long RetryAtMs { get; init; }
    }
}
