using System.Collections.Immutable;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Networking;

namespace Pryvd.Operations;

/// <summary>
/// Updates the machines one at a time, normally the leader's last. A node that will be rebooted is drained first. It stays in maintenance
/// during the update command and the reboot, and returns to service when everything on it is healthy. The next node follows once
/// the whole cluster is healthy.
/// </summary>
public static partial class RollJob
{
    private const string Name = "roll";
    private static readonly JobField<IReadOnlyList<string>> Remaining = JobField.List("left");
    private static readonly JobField<IReadOnlyList<string>> Updated = JobField.List("updated");
    private static readonly JobField<string> Node = Job.Node;
    private static readonly JobField<string> Before = Job.NodeStateBefore;
    private static readonly JobField<string> Run = JobField.Text("run");
    private static readonly JobField<bool> Reboot = JobField.Flag("reboot");
    private static readonly JobField<bool> NeedsApproval = JobField.Flag("asks");
    private static readonly JobField<IReadOnlyList<string>> Ignored = JobField.List("ignored");

    /// <summary>If set, a node is updated although the cluster could lose its quorum, or a component too many instances.</summary>
    internal static readonly JobField<bool> Force = Job.Force;

    /// <summary>How long the command may run on one node before the job halts. Absent for the default.</summary>
    internal static readonly JobField<long?> CommandTimeoutMs = JobField.OptionalInteger("command_timeout_ms");

    private const long DefaultCommandTimeoutMs = 3_600_000;

    /// <summary>Set while the job waits for a fresh report of each member.</summary>
    private static readonly JobField<bool> AsksMembers = JobField.Flag("asks_members");

    /// <summary>How long a condition that needs an operator may last before the job halts. It may end by itself.</summary>
    private static readonly TimeSpan HaltDelay = TimeSpan.FromSeconds(15);

    /// <summary>
    /// If no instance has moved for this long, the drain is considered stuck and the remaining instances are stopped with the
    /// machine.
    /// </summary>
    private static readonly TimeSpan StuckTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How long to watch a node for failures after its update.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(3);

    /// <summary>How long a mirrored standby may catch up after its machine's reboot, before the next node goes without it.</summary>
    private static readonly TimeSpan StandbyTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(15);

    public static readonly JobKind Kind = new(
        Name,
        [
            new("next", (job, input) => Next(job, WithIgnored(job, input)), Restore),
            new("empty", (job, input) => WaitOutOutage(job, input, Drain(job, WithIgnored(job, input)))),
            new("run", Update, WorkStep.End),
            new("reboot", (job, input) => WaitOutOutage(job, input, Restart(job, input)), WorkStep.End),
            new("verify", (job, input) => Verify(job, WithIgnored(job, input))),
        ]
    );

    /// <param name="nodes">Node names, in update order.</param>
    /// <param name="run">A shell command line, or empty for none.</param>
    /// <param name="needsApproval">Whether an operator must approve the update of each node before it starts.</param>
    /// <param name="ignored">Components whose health is ignored.</param>
    public static Job Create(
        IReadOnlyList<string> nodes,
        string run,
        bool reboot,
        bool needsApproval,
        IEnumerable<string> ignored
    ) =>
        new Job
        {
            Kind = Name,
            Subjects = [Name, .. nodes.Select(node => $"node/{node}")],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }
            .With(Remaining, nodes)
            .With(Run, run)
            .With(Reboot, reboot)
            .With(NeedsApproval, needsApproval)
            .With(Ignored, [.. ignored]);

    /// <summary>
    /// Returns the names of the nodes that a running roll will still reboot. An instance or a primary that moves to one of them
    /// would have to move again.
    /// </summary>
    internal static HashSet<string> FindNodesToReboot(ClusterState state) =>
        [
            .. state
                .Jobs.Values.Where(job => job is { IsOpen: true, Kind: Name })
                .SelectMany(job => job.Get(Reboot) ? job.Get(Remaining) : job.Get(Remaining).Intersect(job.Get(Drained))),
        ];

    /// <summary>
    /// Returns the node that a roll has put into maintenance. No operator will switch it off, so it is dead if it stays silent.
    /// </summary>
    internal static WatchedNode? FindNodeInMaintenance(ClusterState state)
    {
        var job = state.Jobs.Values.FirstOrDefault(job => job is { IsOpen: true, Kind: Name });
        if (
            job is null
            || job.Get(Before) == NodeActions.Maintenance
            || state.Nodes.FindActive(job.Get(Node)) is not { State: NodeState.Maintenance } node
        )
        {
            return null;
        }

        return new WatchedNode(node, AllowedSilence: job.Work?.Action == JobWork.Reboot ? StepTimeout : TimeSpan.Zero);
    }

    /// <summary>Whether a running roll has taken the node out of service, and will return it.</summary>
    internal static bool IsUpdating(ClusterState state, Node node) =>
        state.Jobs.Values.Any(job => job is { Kind: Name, State: JobState.Running } && job.Get(Node) == node.Name);

    /// <summary>Whether a roll is draining the node, and was told that the component need not stay healthy.</summary>
    internal static bool Ignores(ClusterState state, Node node, string component) =>
        state.Jobs.Values.Any(job =>
            job is { Kind: Name, State: JobState.Running } && job.Get(Node) == node.Name && job.Get(Ignored).Contains(component)
        );

    /// <summary>Returns an instance on the node that could soon move to its standby without a copy.</summary>
    private static Assignment? FindCatchingUp(ClusterState state, Node node) =>
        state
            .Running.Assignments.On(node.Id)
            .FirstOrDefault(assignment =>
                Standbys.IsBehind(assignment)
                && (assignment.Standby is not null || CopyPolicy.FindFormerHome(state, assignment) is not null)
            );

    /// <summary>Returns the serving instances on the node whose components the roll must keep up.</summary>
    private static IEnumerable<Assignment> ServingOn(Job job, StepInput input, Node node) =>
        input
            .State.Running.Assignments.On(node.Id)
            .Where(assignment =>
                input.State.Running.IsServing(assignment) && !job.Get(Ignored).Contains(assignment.Instance.Component)
            );

    /// <summary>
    /// Returns a component of which the reboot would stop more than its budget, although more room would prevent that. Instances
    /// that are tied to the machine can only stop together.
    /// </summary>
    private static string? FindExcess(Job job, StepInput input, Node node) =>
        job.Get(Force)
        || job.Get(JobRules.Retry)
        || !input.State.Nodes.Active.Any(other => other.Id != node.Id && other.Role != NodeRole.Witness && other.Has(Duty.Worker))
            ? null
            : ServingOn(job, input, node)
                .Where(assignment =>
                    assignment.Spec is { MayRunElsewhere: true, Schedule: null } || DrainMoves.MovesWithData(assignment)
                )
                .GroupBy(assignment => assignment.Instance.Component, StringComparer.Ordinal)
                .FirstOrDefault(same =>
                    same.Count() > input.State.Running.Components[same.Key].Spec.EffectiveUpdatePolicy.Parallel
                )
                ?.Key;

    /// <summary>Counts the instances whose clients must wait while the node is drained.</summary>
    private static int CountInterruptions(ClusterState state, Node node) =>
        state
            .Running.Assignments.On(node.Id)
            .Count(assignment =>
                assignment.Wanted
                && (
                    assignment.Role == InstanceRole.Primary
                    || assignment.Spec is { Exclusive: true, MayRunElsewhere: true }
                    || DrainMoves.MovesWithData(assignment)
                )
            );

    private static StepInput WithIgnored(Job job, StepInput input) => input with { Ignored = job.Get(Ignored) };

    private static StepResult Next(Job job, StepInput input)
    {
        // Nodes that have left the cluster in the meantime are skipped. A node whose drain interrupts nothing goes first, so
        // that the other nodes can move their instances to a node that is done. An approval must stay with the node that was named.
        var (repeated, drained) = (job.Get(Repeated), job.Get(job.Get(Reboot) ? Remaining : Drained).ToHashSet());
        var remaining = job.Get(Remaining)
            .Select(input.State.Nodes.FindActive)
            .OfType<Node>()
            .OrderBy(node => node.Name != repeated)
            .ThenBy(node => !job.Get(First).Contains(node.Name))
            .ThenBy(node => drained.Contains(node.Name) && !job.Get(NeedsApproval) ? CountInterruptions(input.State, node) : 0)
            .ThenBy(node => node.Id == input.Leader)
            .ToList();
        if (remaining.Count == 0)
        {
            return Finish(job, input);
        }

        var node = remaining[0];
        if ((job.Get(Patches) ? MaintenanceHealth.FindObstacle(input) : ClusterHealth.FindBlocker(input, node.Id)) is { } blocker)
        {
            return StepResult.Wait($"before {node.Name}: {blocker}");
        }

        if (input.QuorumOf(node, true) is { Outcome: QuorumOutcome.Needed } verdict && !job.Get(Force))
        {
            return WaitThenHalt(input, $"{verdict.Message} 'pryvd node roll --force' proceeds anyway");
        }

        if (job.Get(NeedsApproval) && !job.Get(JobRules.Approved))
        {
            return new StepResult(StepOutcome.AwaitApproval, $"{node.Name} is next");
        }

        if (node.Id == input.Leader && input.MayHandOver)
        {
            return new StepResult(
                StepOutcome.HandOver,
                $"{node.Name} is the leader, so leadership is first transferred to another node"
            );
        }

        var reboots = drained.Contains(node.Name);
        var stopped = reboots && job.Get(Patches) ? input.State.Running.Assignments.On(node.Id).ToList() : [];
        if (RunningWork.Await(job, input, stopped, node.Name) is { } busy)
        {
            return busy;
        }

        // A stopped instance could not start elsewhere while a new leader waits for the leases of the previous one.
        if (
            reboots
            && CountInterruptions(input.State, node) > 0
            && input.Waited < HealthTiming.WaitFor(HealthTiming.From(input.State).MaxLease)
        )
        {
            return StepResult.Wait($"{node.Name} is next");
        }

        if (reboots && input.Waited < StandbyTimeout && FindCatchingUp(input.State, node) is { } behind)
        {
            return StepResult.Wait($"waiting until the standby of {behind.DisplayName} is in sync");
        }

        return StepResult.Done() with
        {
            Job = RunningWork
                .Reset(job)
                .With(Node, node.Name)
                .With(Before, PreviousNodeState.Capture(node))
                .With(JobRules.Approved, false)
                .With(CutOff, [.. job.Get(CutOff).Union(RunningWork.Find(input, stopped))]),
            Nodes =
                PreviousNodeState.Desired(node) == NodeState.Maintenance
                    ? []
                    : [new JobNodeAction(node.Name, reboots ? NodeActions.Drain : NodeActions.Maintenance)],
            NextStep = reboots ? null : "run",
        };
    }

    /// <summary>The instances that left the last node may still be starting on other nodes.</summary>
    private static StepResult Finish(Job job, StepInput input)
    {
        var updated = $"updated {JobMessages.Names(job.Get(Updated))}";
        if (job.Get(Updated).Count == 0 || job.Get(JobRules.Retry))
        {
            return new StepResult(StepOutcome.End, updated);
        }

        if (BalanceJobs.IsAwaitingRebalance(job) || ClusterHealth.FindUnhealthyComponent(input) is not { } blocker)
        {
            return BalanceJobs.EndRoll(job, input, updated);
        }

        return input.Waited > StepTimeout
            ? new StepResult(StepOutcome.Halt, $"{updated}, but is still {blocker}. Approve the job to end it")
            : StepResult.Wait(blocker);
    }

    private static StepResult Drain(Job job, StepInput input) => WithNode(job, input, node =>
        {
            var leaving = DrainJob.RemainingInstances(input, node);
            if (
                PreviousNodeState.Desired(node) == NodeState.Draining
                && DrainJob.FindFailure(input, node, leaving) is { } failure
            )
            {
                return new StepResult(StepOutcome.Halt, $"{node.Name} cannot be drained: {failure}");
            }

            var isMoving = input
                .State.Running.Assignments.On(node.Id)
                .Any(assignment => DrainMoves.IsMoving(input.State, assignment));
            var isStuck =
                !isMoving
                && input.Waited > StuckTimeout
                && ClusterHealth.FindBlocker(input, node.Id) is null
                && !ServingOn(job, input, node).Any(assignment => DrainJob.HoldOf(input, assignment) is { ByTime: true });
            if (isStuck && PreviousNodeState.Desired(node) == NodeState.Draining && FindExcess(job, input, node) is { } component)
            {
                return new StepResult(
                    StepOutcome.Halt,
                    $"several instances of {component} cannot leave {node.Name}, and would stop together. Make room for them, or approve the job to reboot anyway"
                );
            }

            // The node's own proxy may still hold requests for an instance that is starting elsewhere.
            if (leaving.Count == 0 && input.Waited <= StuckTimeout && ClusterHealth.FindBlocker(input, node.Id) is { } blocker)
            {
                return StepResult.Wait(blocker);
            }

            if (leaving.Count == 0 && ServingNodes.FindWithdrawalWait(input.State, node, input.Waited) is { } wait)
            {
                return StepResult.Wait(wait);
            }

            if (leaving.Count == 0 || isStuck || PreviousNodeState.Desired(node) == NodeState.Maintenance)
            {
                return StepResult.Done() with { Nodes = [new JobNodeAction(node.Name, NodeActions.Maintenance)] };
            }

            if (PreviousNodeState.Desired(node) != NodeState.Draining)
            {
                return ReclaimNode(job, node, NodeActions.Drain);
            }

            return !isMoving && input.Waited > StepTimeout
                ? new StepResult(
                    StepOutcome.Halt,
                    $"{JobMessages.Names(leaving)} did not leave {node.Name}; '{Suggestion.Explain.For(leaving[0])}' shows why"
                )
                : StepResult.Wait(
                    $"waiting until {JobMessages.Names(leaving)} {(leaving.Count == 1 ? "has" : "have")} left {node.Name}"
                );
        });

    private static StepResult RunCommand(Job job, StepInput input) =>
        job.Get(Run).Length == 0 ? StepResult.Done() : InMaintenance(job, input, node =>
            {
                var work = new JobWork
                {
                    Node = node.Id,
                    Action = JobWork.Run,
                    Command = job.Get(Run),
                };
                return node.State == NodeState.Dead
                    ? WaitThenHalt(input, $"{node.Name} went down, and its command has not finished")
                    : WorkStep.Do(
                        job,
                        input,
                        work,
                        "the command",
                        TimeSpan.FromMilliseconds(job.Get(CommandTimeoutMs) ?? DefaultCommandTimeoutMs)
                    );
            });

    private static StepResult Restart(Job job, StepInput input) =>
        !job.Get(Reboot) && !job.Get(NeedsReboot)
            ? RestartOutdated(job, input)
            : InMaintenance(job, input, node =>
                AwaitBudget(job, input, node) ?? WorkStep.Do(job, input, RebootOf(job, node), "the reboot", StepTimeout)
            );

    private static JobWork RebootOf(Job job, Node node) =>
        new()
        {
            Node = node.Id,
            Action = JobWork.Reboot,
            Arguments = new() { Mode = job.Get(Patches) ? WorkMode.AfterTurn : WorkMode.None },
        };

    /// <summary>Returns null once the instances that stay on the node may stop with it.</summary>
    private static StepResult? AwaitBudget(Job job, StepInput input, Node node)
    {
        if (job.Work is not null || job.Get(Force) || job.Get(JobRules.Retry))
        {
            return null;
        }

        var hold = ServingOn(job, input, node)
            .Select(assignment => input.HoldOf(assignment, StopKind.Interruption))
            .FirstOrDefault(hold => hold is not null);
        if (hold is null)
        {
            return null;
        }

        return hold.NeedsOperator || input.Waited > StepTimeout
            ? new StepResult(StepOutcome.Halt, $"{node.Name} is not rebooted unless you approve the job: {hold.Reason}")
            : StepResult.Wait($"before the reboot of {node.Name}: {hold.Reason}");
    }

    private static StepResult Verify(Job job, StepInput input) => WithNode(job, input, node =>
        {
            var blocker = ClusterHealth.FindBlockerOn(input, node);
            if (blocker is null && input.Waited >= SettleTime)
            {
                return StepResult.Done() with
                {
                    Job = AfterTurn(job, node.Name).With(Node, "").With(Before, ""),
                    Nodes = PreviousNodeState.Restore(node, job.Get(Before)),
                    NextStep = "next",
                };
            }

            return input.Waited > StepTimeout
                ? new StepResult(StepOutcome.Halt, $"{node.Name} is not healthy after its update: {blocker}")
                : StepResult.Wait(blocker ?? $"checking that everything on {node.Name} stays healthy");
        });

    private static StepResult Restore(Job job, StepInput input) =>
        StepResult.Done(
            $"updated {JobMessages.Names([.. job.Get(Updated).DefaultIfEmpty("no node")])}; not updated: {JobMessages.Names(job.Get(Remaining))}"
        ) with
        {
            Nodes = input.State.Nodes.FindActive(job.Get(Node)) is { } node
                ? PreviousNodeState.Restore(node, job.Get(Before))
                : [],
        };

    /// <summary>
    /// Runs a step only if the node is still in maintenance and the quorum can spare it. Nothing new may start once an operator
    /// has returned the node to service.
    /// </summary>
    private static StepResult InMaintenance(Job job, StepInput input, Func<Node, StepResult> step) => WithNode(job, input, node =>
        {
            if (job.Work is not null)
            {
                return step(node);
            }

            if (PreviousNodeState.Desired(node) != NodeState.Maintenance)
            {
                return ReclaimNode(job, node, NodeActions.Maintenance);
            }

            var mayHandOver = !job.Get(AsksMembers) && input.Waited < QuorumBudget.HandoverTimeout;
            var verdict = input.QuorumOf(node, mayHandOver);
            var result = verdict.Outcome switch
            {
                QuorumOutcome.AfterHandover => StepResult.Wait(verdict.Message),
                QuorumOutcome.Needed when !job.Get(Force) => new StepResult(StepOutcome.Halt, verdict.Message),
                _ => step(node),
            };
            return AfterMembersAnswered(job, input, result);
        });

    /// <summary>
    /// Holds a task back until each member has answered again, or no longer counts as alive. A voter may have failed a moment ago.
    /// </summary>
    private static StepResult AfterMembersAnswered(Job job, StepInput input, StepResult result)
    {
        // Recording the flag restarts the job's wait, so only later reports count.
        var haveAnswered =
            job.Get(AsksMembers)
            && input.State.Nodes.Active.All(member =>
                member.Member.IsNone || !input.IsResponsive(member.Id) || input.SilenceOf(member.Id) <= input.Waited
            );
        if (result.Job?.Work is not null && !haveAnswered)
        {
            return StepResult.Wait("checking that the other members answer") with
            {
                Job = job.Get(AsksMembers) ? null : job.With(AsksMembers, true),
            };
        }

        return job.Get(AsksMembers) ? result with { Job = (result.Job ?? job).With(AsksMembers, false) } : result;
    }

    private static StepResult WaitThenHalt(StepInput input, string reason) =>
        input.Waited < HaltDelay ? StepResult.Wait(reason) : new StepResult(StepOutcome.Halt, reason);

    /// <summary>Halts the job until an operator resumes it, and then takes the node out of service again.</summary>
    private static StepResult ReclaimNode(Job job, Node node, string action) =>
        job.Get(JobRules.Retry)
            ? StepResult.Wait($"taking {node.Name} out of service again") with
            {
                Job = job.With(JobRules.Retry, false),
                Nodes = [new JobNodeAction(node.Name, action)],
            }
            : new StepResult(
                StepOutcome.Halt,
                $"{node.Name} is {PreviousNodeState.Desired(node).Word()}: the node was returned to service in the meantime"
            );

    private static StepResult WithNode(Job job, StepInput input, Func<Node, StepResult> step) =>
        input.State.Nodes.FindActive(job.Get(Node)) is { } node
            ? step(node)
            : StepResult.Done() with
            {
                Job = job with { Work = null },
                NextStep = "next",
            };
}
