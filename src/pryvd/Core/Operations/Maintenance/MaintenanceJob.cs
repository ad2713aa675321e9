using System.Collections.Immutable;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// One run of the maintenance window. It changes nothing by itself: it starts an ordinary roll, ordinary deploys and a rebalance,
/// and waits for each. It never waits for an operator.
/// </summary>
internal static class MaintenanceJob
{
    public const string PatchStep = "patch";
    public const string RebalanceStep = "rebalance";

    /// <summary>The nodes that need updates or a reboot, and those of them that must be drained.</summary>
    public static readonly JobField<IReadOnlyList<string>> Outdated = JobField.List("outdated");
    public static readonly JobField<IReadOnlyList<string>> Drained = JobField.List("drained");

    private static readonly JobField<long> OpenedMs = JobField.Integer("opened_ms");

    /// <summary>When the last earlier run started that was neither skipped nor stopped.</summary>
    private static readonly JobField<long> EarlierSuccessMs = JobField.Integer("earlier_success_ms");

    private static readonly JobField<IReadOnlyList<string>> Uninspected = JobField.List("uninspected");
    private static readonly JobField<long> InspectUntilMs = JobField.Integer("inspect_until_ms");

    /// <summary>In a large cluster, the inspection must leave time for the installation.</summary>
    private const long MaxInspectionMs = 30 * 60_000;

    /// <summary>The leader's time can step back a little, just after it has started a run.</summary>
    private const long ClockToleranceMs = 60_000;

    private static readonly TimeSpan InspectTimeout = TimeSpan.FromMinutes(15);

    public static readonly JobKind Kind = new(
        MaintenanceRuns.Kind,
        [
            new("check", Check, Cancel),
            new("inspect", Inspect),
            new(PatchStep, Patch),
            new(ImageUpdateSteps.PullStep, ImageUpdateSteps.Pull),
            new("restore-point", ImageUpdateSteps.TakeRestorePoint),
            new("update", ImageUpdateSteps.Update),
            new(RebalanceStep, Rebalance),
        ]
    );

    /// <summary>Returns the run to start, if the window is open and has none yet.</summary>
    public static Job? FindDue(ClusterState state, long nowMs)
    {
        if (MaintenanceWindow.Find(state.Vars)?.OpenSince(nowMs) is not { } openedMs)
        {
            return null;
        }

        var last = MaintenanceRuns.Last(state);
        if (last is not null && (last.IsOpen || last.Get(OpenedMs) == openedMs))
        {
            return null;
        }

        return new Job
        {
            Kind = MaintenanceRuns.Kind,
            Subjects = [MaintenanceRuns.Kind],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }
            .With(OpenedMs, openedMs)
            .With(EarlierSuccessMs, LastSuccessMs(state));
    }

    /// <summary>Returns when the last run started that was neither skipped nor stopped, or 0.</summary>
    public static long LastSuccessMs(ClusterState state) =>
        MaintenanceRuns.Last(state) switch
        {
            null => 0,
            { State: JobState.Done } last => last.StartedMs,
            var last => last.Get(EarlierSuccessMs),
        };

    /// <summary>Returns null if the window is closed. A run follows the current setting, so turning it off closes the window.</summary>
    public static long? FindClosingMs(ClusterState state, long nowMs) =>
        MaintenanceWindow.Find(state.Vars) is { } window
            ? (window.OpenSince(nowMs) ?? window.OpenSince(nowMs + ClockToleranceMs)) + window.LengthMs
            : null;

    public static bool IsClosed(StepInput input) => FindClosingMs(input.State, input.NowMs) is null;

    public static StepResult EndEarly(Job job, string rest) =>
        MaintenanceReport.End(job, StepOutcome.End, $"The maintenance window closed before {rest}");

    private static StepResult Check(Job job, StepInput input)
    {
        if (IsClosed(input))
        {
            var cause = job.Message.Length > 0 ? $" while the cluster was {job.Message}" : "";
            return MaintenanceReport.End(
                job.With(MaintenanceRuns.IsSkipped, true),
                StepOutcome.Fail,
                $"The maintenance was skipped. Its window closed{cause}"
            );
        }

        if (MaintenanceHealth.FindObstacleToStart(job, input) is { } obstacle)
        {
            return StepResult.Wait(obstacle);
        }

        var nodes = input.State.Nodes.Active.OrderBy(UrgencyOf).ThenBy(node => node.Name, StringComparer.Ordinal);
        return StepResult.Done() with
        {
            Job = job.With(Uninspected, [.. nodes.Select(node => node.Name).Take(Limits.JobSubjects - 1)])
                .With(InspectUntilMs, input.NowMs + MaxInspectionMs),
        };
    }

    /// <summary>A reboot that is due sorts first, and then the updates that have waited longest.</summary>
    private static long UrgencyOf(Node node) =>
        node
            .Warnings.Where(warning => warning.Kind is NodeWarningKind.RebootRequired or NodeWarningKind.SecurityUpdates)
            .Select(warning => warning.ExpiresMs)
            .DefaultIfEmpty(long.MaxValue)
            .Min();

    private static StepResult Inspect(Job job, StepInput input)
    {
        var remaining = job.Get(Uninspected);
        if (IsClosed(input))
        {
            return EndEarly(job, "the machines were inspected");
        }

        if (remaining.Count == 0)
        {
            return StepResult.Done();
        }

        if (job.Work is null && input.NowMs > job.Get(InspectUntilMs))
        {
            var rest = MaintenanceReport.Add(job, $"There was no time to inspect {JobMessages.Names(remaining)}");
            return StepResult.Done() with { Job = rest.With(Uninspected, []) };
        }

        var next = job.With(Uninspected, [.. remaining.Skip(1)]);
        if (input.State.Nodes.FindActive(remaining[0]) is not { } node)
        {
            return StepResult.Wait(job.Message) with { Job = next with { Work = null } };
        }

        var task = new JobWork { Node = node.Id, Action = JobWork.Inspect };
        var result = WorkStep.Do(job, input, task, "the search for security updates", InspectTimeout);
        return result.Outcome switch
        {
            StepOutcome.Halt => MaintenanceReport.Fail(job, result.Message),
            StepOutcome.Done => StepResult.Wait(job.Message) with
            {
                Job = WithFindings(next, node.Name, input.ResultOf(job.Work!)!) with { Work = null },
            },
            _ => result,
        };
    }

    private static Job WithFindings(Job job, string node, WorkResult result) =>
        result.Code switch
        {
            PackageCodes.Updates => job.With(Outdated, [.. job.Get(Outdated), node]),
            PackageCodes.Drain => job.With(Outdated, [.. job.Get(Outdated), node]).With(Drained, [.. job.Get(Drained), node]),
            PackageCodes.Unmanaged => MaintenanceReport.Add(job, $"{node} gets no security updates: {result.Detail}"),
            _ => job,
        };

    private static StepResult Patch(Job job, StepInput input)
    {
        if (job.Get(Outdated).Count == 0)
        {
            return StepResult.Done() with { Job = ImageUpdateSteps.Begin(job, input.State) };
        }

        var roll = MaintenanceChildren.Find(input.State, job, RollJob.Kind);
        if (roll is null)
        {
            return IsClosed(input)
                ? EndEarly(job, $"the updates of {JobMessages.Names(job.Get(Outdated))}")
                : StepResult.Wait("waiting until no other job uses the nodes");
        }

        if (roll.IsOpen)
        {
            return StepResult.Wait($"job {roll.Id} installs the security updates of {JobMessages.Names(job.Get(Outdated))}");
        }

        var next = WithProgress(job, roll);
        if (roll.Get(MaintenanceChildren.Failure) is { Length: > 0 } failure)
        {
            return MaintenanceReport.Fail(next, failure);
        }

        if (roll.State == JobState.Done)
        {
            return StepResult.Done() with { Job = ImageUpdateSteps.Begin(next, input.State) };
        }

        return IsClosed(input)
            ? EndEarly(next, $"the updates of {JobMessages.Names(RollJob.ProgressOf(roll).Remaining)}")
            : MaintenanceReport.Fail(next, $"job {roll.Id} was cancelled");
    }

    private static Job WithProgress(Job job, Job roll)
    {
        var (updated, rebooted, _) = RollJob.ProgressOf(roll);
        var reboots = rebooted.Count > 0 ? $", with a reboot of {JobMessages.Names(rebooted)}" : "";
        return updated.Count > 0
            ? MaintenanceReport.Add(job, $"Security updates were installed on {JobMessages.Names(updated)}{reboots}")
            : job;
    }

    private static StepResult Rebalance(Job job, StepInput input)
    {
        const string Finished = "The maintenance has finished";
        var rebalance = MaintenanceChildren.Find(input.State, job, RebalanceJob.Kind);
        return rebalance switch
        {
            null when input.PlanBalance(false).Count == 0 => MaintenanceReport.End(job, StepOutcome.End, Finished),
            null => IsClosed(input) ? EndEarly(job, "the rebalance") : StepResult.Wait("waiting for another rebalance"),
            { IsOpen: true } => StepResult.Wait($"job {rebalance.Id} evens out the projects"),
            { State: JobState.Done } => MaintenanceReport.End(WithRebalance(), StepOutcome.End, Finished),
            { State: JobState.Cancelled } when IsClosed(input) => EndEarly(WithRebalance(), "the end of the rebalance"),
            _ => MaintenanceReport.Fail(job, $"job {rebalance.Id}: {rebalance.Message}"),
        };

        Job WithRebalance() => MaintenanceReport.Add(job, $"Rebalance: {rebalance.Message}");
    }

    private static StepResult Cancel(Job job, StepInput input)
    {
        if (
            input.State.Jobs.Values.FirstOrDefault(other => other.IsOpen && other.Get(MaintenanceRuns.Parent) == job.Id) is
            { } child
        )
        {
            return StepResult.Wait($"waiting until job {child.Id} has ended");
        }

        var isUnreported = !job.Get(ImageUpdateSteps.HasBegun);
        var roll = isUnreported ? MaintenanceChildren.Find(input.State, job, RollJob.Kind) : null;
        return MaintenanceReport.End(
            roll is null ? job : WithProgress(job, roll),
            StepOutcome.Done,
            "The maintenance was cancelled"
        );
    }
}
