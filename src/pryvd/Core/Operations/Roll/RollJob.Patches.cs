using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// The roll of a maintenance window, which installs security updates. It drains and reboots only the nodes that need that. If the
/// need appears during the installation, the node gets a second turn.
/// </summary>
public static partial class RollJob
{
    /// <summary>The <see cref="JobWork.Command"/> of an installation that may restart the container engine.</summary>
    internal const string OnDrainedNode = "drained";

    private static readonly JobField<bool> Patches = JobField.Flag("patches");
    private static readonly JobField<IReadOnlyList<string>> Drained = JobField.List("drained");
    private static readonly JobField<IReadOnlyList<string>> Rebooted = JobField.List("rebooted");
    private static readonly JobField<bool> NeedsReboot = JobField.Flag("needs_reboot");

    /// <summary>The node whose second turn is next.</summary>
    private static readonly JobField<string> Repeated = JobField.Text("repeated");

    /// <summary>How long an obstacle may last that the failure of another node has probably caused.</summary>
    private static readonly TimeSpan OutageTimeout = TimeSpan.FromMinutes(10);

    /// <param name="drained">The nodes that are known to need a drain.</param>
    internal static Job CreatePatching(IReadOnlyList<string> nodes, IReadOnlyList<string> drained) =>
        Create(nodes, "", reboot: false, needsApproval: false, []).With(Patches, true).With(Drained, drained);

    internal static (IReadOnlyList<string> Updated, IReadOnlyList<string> Rebooted, IReadOnlyList<string> Remaining) ProgressOf(
        Job job
    ) => (job.Get(Updated), job.Get(Rebooted), job.Get(Remaining));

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
                Command = isDrained ? OnDrainedNode : "",
            };
            var result = (isDrained ? AwaitBudget(job, input, node) : null)
                ?? WorkStep.Do(job, input, work, "the installation", TimeSpan.FromMilliseconds(DefaultCommandTimeoutMs));
            if (result.Outcome != StepOutcome.Done)
            {
                return result;
            }

            var code = input.ResultOf(job.Work!)!.Code;
            var isRepeated = !isDrained && code is PackageCodes.Drain or PackageCodes.Reboot;
            var next = result
                .Job!.With(NeedsReboot, isDrained && code == PackageCodes.Reboot)
                .With(Repeated, isRepeated ? node.Name : "");
            return result with { Job = next };
        });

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
