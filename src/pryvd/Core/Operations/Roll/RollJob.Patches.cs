using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Networking;

namespace Pryvd.Operations;

/// <summary>
/// The roll of a maintenance window, which installs security updates. It drains and reboots only the nodes that need that. If the
/// need appears during the installation, the node gets a second turn.
/// </summary>
public static partial class RollJob
{
    private static readonly JobField<bool> Patches = JobField.Flag("patches");
    private static readonly JobField<IReadOnlyList<string>> Drained = JobField.List("drained");
    private static readonly JobField<IReadOnlyList<string>> Rebooted = JobField.List("rebooted");
    private static readonly JobField<bool> NeedsReboot = JobField.Flag("needs_reboot");

    /// <summary>The nodes that get their turns before all others, and the node whose turn has failed.</summary>
    private static readonly JobField<IReadOnlyList<string>> First = JobField.List("first");
    private static readonly JobField<IReadOnlyList<string>> Failed = JobField.List("failed_node");

    /// <summary>The instances on the current node that still use replaced files.</summary>
    private static readonly JobField<IReadOnlyList<InstanceId>> Outdated = JobField.InstanceList("outdated");
    private static readonly JobField<IReadOnlyList<string>> Restarted = JobField.List("restarted");
    private static readonly JobField<IReadOnlyList<string>> CutOff = JobField.List("cut_off");

    /// <summary>The node whose second turn is next.</summary>
    private static readonly JobField<string> Repeated = JobField.Text("repeated");

    /// <summary>How long an obstacle may last that the failure of another node has probably caused.</summary>
    private static readonly TimeSpan OutageTimeout = TimeSpan.FromMinutes(10);

    /// <param name="drained">The nodes that are known to need a drain.</param>
    /// <param name="first">The nodes on which an update has failed before.</param>
    internal static Job CreatePatching(IReadOnlyList<string> nodes, IReadOnlyList<string> drained, IReadOnlyList<string> first) =>
        Create(nodes, "", reboot: false, needsApproval: false, []).With(Patches, true).With(Drained, drained).With(First, first);

    internal static PatchProgress ProgressOf(Job job) =>
        new(job.Get(Updated), job.Get(Rebooted), job.Get(Remaining), job.Get(Failed), job.Get(Restarted), job.Get(CutOff));

    /// <summary>Records the node of a halted roll, unless the halt came before the node's machine was touched.</summary>
    internal static Job WithFailedNode(Job job) =>
        job.Kind == Name && (job.Work is not null || job.Step == "verify") ? job.With(Failed, [job.Get(Node)]) : job;

    internal static bool IsBeforeNode(Job job) => job is { Kind: Name, Step: "next" } && job.Get(Remaining).Count > 0;

    /// <summary>Whether a maintenance window has installed the node's updates, and is about to reboot it.</summary>
    internal static bool WillReboot(ClusterState state, Node node) =>
        state.Jobs.Values.Any(job =>
            job is { Kind: Name, State: JobState.Running }
            && job.Get(Patches)
            && (job.Get(Node) == node.Name || job.Get(Repeated) == node.Name)
        );

    private static bool Drains(Job job, string node) => job.Get(Reboot) || job.Get(Drained).Contains(node);

    /// <summary>No operator watches a maintenance window, so a short outage of another node must not end it.</summary>
    private static StepResult WaitOutOutage(Job job, StepInput input, StepResult result) =>
        result.Outcome == StepOutcome.Halt
        && job.Get(Patches)
        && job.Work is null
        && input.Waited < OutageTimeout
        && input.State.Nodes.Active.Any(node => node.Name != job.Get(Node) && !input.IsResponsive(node.Id))
            ? StepResult.Wait(result.Message)
            : result;

    private static StepResult Update(Job job, StepInput input) =>
        job.Get(Patches) ? WaitOutOutage(job, input, Install(job, input)) : RunCommand(job, input);

    private static StepResult Install(Job job, StepInput input) => InMaintenance(job, input, node =>
        {
            if (node.State == NodeState.Dead)
            {
                return WaitThenHalt(input, $"{node.Name} went down during the installation");
            }

            var isDrained = Drains(job, node.Name);
            var work = new JobWork
            {
                Node = node.Id,
                Action = JobWork.Patch,
                Arguments = new() { Mode = isDrained ? WorkMode.OnDrainedNode : WorkMode.None },
            };
            var result = (isDrained ? AwaitBudget(job, input, node) : null)
                ?? WorkStep.Do(job, input, work, "the installation", TimeSpan.FromMilliseconds(DefaultCommandTimeoutMs));
            if (result.Outcome != StepOutcome.Done)
            {
                return result;
            }

            // A drain switches a primary over, whereas a restart would interrupt its clients.
            var answer = input.ResultOf(job.Work!)!;
            var listed = answer.Code == PackageCodes.Restart ? input.OutputOf(job.Work!).OutdatedInstances : [];
            var outdated = input
                .State.Running.Assignments.On(node.Id)
                .Where(item => listed.Contains($"{item.Instance}"))
                .ToList();
            var needsDrain =
                answer.Code is PackageCodes.Drain or PackageCodes.Reboot
                || outdated.Exists(item => item.Role == InstanceRole.Primary);
            var isRepeated = needsDrain && !isDrained;
            var next = result
                .Job!.With(NeedsReboot, isDrained && answer.Code == PackageCodes.Reboot)
                .With(Repeated, isRepeated ? node.Name : "")
                .With(Outdated, isRepeated ? [] : [.. outdated.Select(item => item.Instance)]);
            return result with { Job = next };
        });

    /// <summary>Restarts the instances that use replaced files. One that may not stop stays, and the run's report names it.</summary>
    private static StepResult RestartOutdated(Job job, StepInput input)
    {
        if (job.Get(Outdated) is not [var instance, ..] || input.State.Nodes.FindActive(job.Get(Node)) is not { } node)
        {
            return StepResult.Done();
        }

        var rest = job.With(Outdated, [.. job.Get(Outdated).Skip(1)]);
        var skipped = StepResult.Wait(job.Message) with { Job = RunningWork.Reset(rest) };
        if (
            input.State.Running.Assignments.Find(instance) is not { Wanted: true } assignment
            || assignment.Node != node.Id
            || input.IsBeingRemoved(assignment)
            || input.State.Running.Components[instance.Component].Stopped
        )
        {
            return skipped;
        }

        if (RunningWork.Await(job, input, [assignment], $"{instance}") is { } busy)
        {
            return busy;
        }

        if (ServingNodes.FindWithdrawalWait(input.State, node, input.Waited) is { } wait)
        {
            return StepResult.Wait(wait);
        }

        if (input.HoldOf(assignment, StopKind.Interruption) is { } hold)
        {
            return hold.NeedsOperator || input.Waited > StepTimeout ? skipped : StepResult.Wait(job.Message);
        }

        return StepResult.Wait($"restarting {input.State.NameOf(instance)}") with
        {
            Job = RunningWork
                .Reset(rest)
                .With(Restarted, [.. job.Get(Restarted), $"{instance}"])
                .With(CutOff, [.. job.Get(CutOff).Union(RunningWork.Find(input, [assignment]))]),
            Instances = [input.Decide(assignment, JobDecision.Restart, $"job {job.Id} has updated a file that it uses")],
        };
    }

    /// <summary>Returns the job after a node has passed its verification.</summary>
    private static Job AfterTurn(Job job, string node)
    {
        if (job.Get(Repeated) == node)
        {
            return job.With(Drained, [.. job.Get(Drained), node]);
        }

        return job.With(Remaining, [.. job.Get(Remaining).Where(name => name != node)])
            .With(Updated, [.. job.Get(Updated), node])
            .With(Rebooted, job.Get(NeedsReboot) ? [.. job.Get(Rebooted), node] : job.Get(Rebooted))
            .With(NeedsReboot, false);
    }
}
