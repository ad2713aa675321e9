using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// The steps of a maintenance window that inspect the machines, and wait for the roll that patches them. The patched machines are
/// then inspected again, so that the report states what they say about themselves.
/// </summary>
internal static class PatchSteps
{
    public const string InspectStep = "inspect";

    /// <summary>The nodes that need a turn, and those of them that must be drained.</summary>
    public static readonly JobField<IReadOnlyList<string>> Outdated = JobField.List("outdated");
    public static readonly JobField<IReadOnlyList<string>> Drained = JobField.List("drained");

    /// <summary>
    /// The nodes on which an update has failed, in this run or an earlier one. They go first, so that no other node gets an update
    /// until they have passed a turn or need none.
    /// </summary>
    public static readonly JobField<IReadOnlyList<string>> Failed = JobField.List("failed_nodes");

    /// <summary>The outdated nodes that have nothing to install, and need only a reboot or a restart of instances.</summary>
    private static readonly JobField<IReadOnlyList<string>> WithoutUpdates = JobField.List("without_updates");

    /// <summary>Set once the report has the result of the roll.</summary>
    private static readonly JobField<bool> HasRolled = JobField.Flag("has_rolled");

    private static readonly JobField<IReadOnlyList<string>> Uninspected = JobField.List("uninspected");
    private static readonly JobField<long> InspectUntilMs = JobField.Integer("inspect_until_ms");

    /// <summary>In a large cluster, the inspection must leave time for the installation.</summary>
    private const long MaxInspectionMs = 30 * 60_000;

    private static readonly TimeSpan InspectTimeout = TimeSpan.FromMinutes(15);

    public static Job Begin(Job job, StepInput input)
    {
        var nodes = input
            .State.Nodes.Active.OrderBy(node => !job.Get(Failed).Contains(node.Name))
            .ThenBy(UrgencyOf)
            .ThenBy(node => node.Name, StringComparer.Ordinal);
        return WithInspection(job, input, nodes.Select(node => node.Name).Take(Limits.JobSubjects - 1));
    }

    public static StepResult Inspect(Job job, StepInput input)
    {
        var remaining = job.Get(Uninspected);
        if (MaintenanceJob.IsClosed(input) && !job.Get(HasRolled))
        {
            return MaintenanceJob.EndEarly(job, "the machines were inspected");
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

        var task = new JobWork
        {
            Node = node.Id,
            Action = JobWork.Inspect,
            Arguments = new() { Mode = ModeOf(job, node) },
        };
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

    public static StepResult Patch(Job job, StepInput input)
    {
        if (job.Get(Outdated).Count == 0 || job.Get(HasRolled))
        {
            return StepResult.Done() with { Job = ImageUpdateSteps.Begin(job, input.State) };
        }

        var roll = MaintenanceChildren.Find(input.State, job, RollJob.Kind);
        if (roll is null)
        {
            return MaintenanceJob.IsClosed(input)
                ? MaintenanceJob.EndEarly(job, $"the updates of {JobMessages.Names(job.Get(Outdated))}")
                : StepResult.Wait("waiting until no other job uses the nodes");
        }

        if (roll.IsOpen)
        {
            return StepResult.Wait($"job {roll.Id} installs the security updates of {JobMessages.Names(job.Get(Outdated))}");
        }

        var (next, progress) = (WithResultOfRoll(job, input.State), RollJob.ProgressOf(roll));
        if (roll.Get(MaintenanceChildren.Failure) is { Length: > 0 } failure)
        {
            return MaintenanceReport.Fail(next, failure);
        }

        if (roll.State == JobState.Done)
        {
            return StepResult.Done() with { Job = WithInspection(next, input, progress.Updated), NextStep = InspectStep };
        }

        return MaintenanceJob.IsClosed(input)
            ? MaintenanceJob.EndEarly(next, $"the updates of {JobMessages.Names(progress.Remaining)}")
            : MaintenanceReport.Fail(next, $"job {roll.Id} was cancelled");
    }

    /// <summary>Adds what the run's roll has done to the report, unless the report has it.</summary>
    public static Job WithResultOfRoll(Job job, ClusterState state)
    {
        if (job.Get(HasRolled) || MaintenanceChildren.Find(state, job, RollJob.Kind) is not { } roll)
        {
            return job;
        }

        var progress = RollJob.ProgressOf(roll);
        List<string> installed = [.. progress.Updated.Except(job.Get(WithoutUpdates))];
        List<string> rebooted = [.. progress.Rebooted.Intersect(installed)];
        List<string> onlyRebooted = [.. progress.Rebooted.Except(installed)];
        var reboots = rebooted.Count > 0 ? $", with a reboot of {JobMessages.Names(rebooted)}" : "";
        Note(installed, $"Security updates were installed on {JobMessages.Names(installed)}{reboots}");
        Note(onlyRebooted, $"Earlier updates were completed with a reboot of {JobMessages.Names(onlyRebooted)}");
        Note(progress.Restarted, $"Updated programs were loaded with a restart of {JobMessages.Names(progress.Restarted)}");
        Note(progress.CutOff, RunningWork.DescribeCutOff(progress.CutOff));
        return job.With(HasRolled, true).With(Failed, [.. job.Get(Failed).Except(progress.Updated).Union(progress.Failed)]);

        void Note(IReadOnlyList<string> names, string sentence) =>
            job = names.Count > 0 ? MaintenanceReport.Add(job, sentence) : job;
    }

    private static Job WithInspection(Job job, StepInput input, IEnumerable<string> nodes) =>
        job.With(Uninspected, [.. nodes]).With(InspectUntilMs, input.NowMs + MaxInspectionMs);

    private static WorkMode ModeOf(Job job, Node node)
    {
        if (job.Get(HasRolled))
        {
            return WorkMode.AfterTurn;
        }

        return job.Get(Failed).Contains(node.Name) ? WorkMode.AfterFailure : WorkMode.None;
    }

    /// <summary>A reboot or a repair that is due sorts first, and then the updates that have waited longest.</summary>
    private static long UrgencyOf(Node node) =>
        node
            .Warnings.Where(warning => warning.Kind is NodeWarningKind.RebootRequired or NodeWarningKind.SecurityUpdates)
            .Select(warning => warning.ExpiresMs)
            .DefaultIfEmpty(long.MaxValue)
            .Min();

    private static Job WithFindings(Job job, string node, WorkResult result)
    {
        if (result.Code.Length > 0 && result.Code != PackageCodes.Unmanaged && !job.Get(HasRolled))
        {
            return WithTurn(job, node, result.Code);
        }

        var next = job.With(Failed, [.. job.Get(Failed).Where(name => name != node)]);
        return result switch
        {
            { Code: PackageCodes.Unmanaged } => MaintenanceReport.Add(next, $"{node} gets no security updates: {result.Detail}"),
            { Detail.Length: > 0 } => MaintenanceReport.Add(next, $"{node} is not fully patched: {result.Detail}"),
            { Code.Length: > 0 } => MaintenanceReport.Add(next, $"{node} still needs updates or a reboot"),
            _ => next,
        };
    }

    private static Job WithTurn(Job job, string node, string code)
    {
        return job.With(Outdated, [.. job.Get(Outdated), node])
            .With(Drained, Listed(Drained, code is PackageCodes.Drain or PackageCodes.Reboot))
            .With(WithoutUpdates, Listed(WithoutUpdates, code is PackageCodes.Reboot or PackageCodes.Restart))
            .With(Failed, Listed(Failed, code == PackageCodes.Repair));

        IReadOnlyList<string> Listed(JobField<IReadOnlyList<string>> list, bool includesNode) =>
            includesNode ? [.. job.Get(list).Union([node])] : job.Get(list);
    }
}
