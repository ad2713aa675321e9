using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Updates machines one at a time (R12). Each node is drained if it will be rebooted, stays in maintenance while the command runs
/// and the machine restarts, and returns to service when everything on it is healthy. The next node starts when the whole cluster
/// is healthy. The leader's machine comes last.
/// </summary>
public static class RollJob
{
    private const string Name = "roll";
    private const string Left = "left";
    private const string Updated = "updated";
    private const string Node = "node";
    private const string Before = "before";
    private const string Run = "run";
    private const string Reboot = "reboot";
    private const string Asks = "asks";
    private const string Ignored = "ignored";
    private const string Yes = "yes";

    /// <summary>If no move happens for this long, the remaining instances have nowhere to go and stop with the machine.</summary>
    private static readonly TimeSpan Stuck = TimeSpan.FromSeconds(30);

    /// <summary>How long to watch a node after its update, because failures show up within this time.</summary>
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(15);

    public static readonly JobKind Kind = new(Name,
    [
        new("next", (job, input) => Next(job, Seen(job, input)), Restore),
        new("empty", (job, input) => Empty(job, Seen(job, input))),
        new("run", RunCommand, WorkStep.End),
        new("reboot", Restart, WorkStep.End),
        new("verify", (job, input) => Verify(job, Seen(job, input))),
    ]);

    /// <param name="nodes">Node names, in update order.</param>
    /// <param name="run">A shell command line, or empty for none.</param>
    /// <param name="asks">Whether an operator must approve before each node.</param>
    /// <param name="ignored">Components whose health is ignored.</param>
    public static Job Of(IReadOnlyList<string> nodes, string run, bool reboot, bool asks, IEnumerable<string> ignored) => new Job
    {
        Kind = Name,
        Subjects = [Name, .. nodes.Select(node => $"node/{node}")],
        Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
        Step = Kind.Steps[0].Name,
    }.With(Left, string.Join(' ', nodes)).With(Run, run).With(Reboot, reboot ? Yes : "").With(Asks, asks ? Yes : "").With(Ignored, string.Join(' ', ignored));

    private static StepInput Seen(Job job, StepInput input) => input with { Ignored = Words(job, Ignored) };

    private static StepResult Next(Job job, StepInput input)
    {
        // Nodes that have left the cluster in the meantime are skipped.
        var left = Words(job, Left).Select(input.State.Nodes.FindLiving).OfType<Node>().OrderBy(node => node.Id == input.Leader).ToList();
        if (left.Count == 0)
        {
            return new StepResult(StepTurn.End, $"updated {JobText.Names(Words(job, Updated))}");
        }

        var node = left[0];
        if (ClusterHealth.Trouble(input) is { } trouble)
        {
            return StepResult.Wait($"before {node.Name}: {trouble}");
        }

        if (job[Asks].Length > 0 && job[JobRules.Approved].Length == 0)
        {
            return new StepResult(StepTurn.Ask, $"{node.Name} is next");
        }

        if (node.Id == input.Leader && input.MayHandOver)
        {
            return new StepResult(StepTurn.HandOver, $"{node.Name} is the leader, so another node takes over first");
        }

        var reboots = job[Reboot].Length > 0;
        return StepResult.Done() with
        {
            Job = job.With(Node, node.Name).With(Before, NodeBefore.Of(node)).With(JobRules.Approved, ""),
            Nodes = NodeBefore.Wanted(node) == NodeState.Maintenance ? [] : [new NodeWish(node.Name, reboots ? NodeActions.Drain : NodeActions.Maintenance)],
            Then = reboots ? null : "run",
        };
    }

    private static StepResult Empty(Job job, StepInput input) => With(job, input, node =>
    {
        var leaving = DrainJob.Leaving(input.State, node);
        var isMoving = input.State.Running.Assignments.On(node.Id).Any(held => DrainMoves.IsUnderWay(input.State, held));
        var isStuck = !isMoving && input.Waited > Stuck && ClusterHealth.Trouble(input) is null;
        if (leaving.Count == 0 || isStuck || NodeBefore.Wanted(node) == NodeState.Maintenance)
        {
            return StepResult.Done() with { Nodes = [new NodeWish(node.Name, NodeActions.Maintenance)] };
        }

        if (NodeBefore.Wanted(node) != NodeState.Draining)
        {
            return TakeBack(job, node, NodeActions.Drain);
        }

        return !isMoving && input.Waited > Patience
            ? new StepResult(StepTurn.Halt, $"{JobText.Names(leaving)} did not leave {node.Name}; 'pryvd component explain {leaving[0]}' shows why")
            : StepResult.Wait($"waiting until {JobText.Names(leaving)} {(leaving.Count == 1 ? "has" : "have")} left {node.Name}");
    });

    private static StepResult RunCommand(Job job, StepInput input) => job[Run].Length == 0 ? StepResult.Done() : InMaintenance(job, input, node =>
        WorkStep.Do(job, input, new JobWork { Node = node.Id, Action = JobWork.Run, Command = job[Run] }, "the command", TimeSpan.MaxValue));

    private static StepResult Restart(Job job, StepInput input) => job[Reboot].Length == 0 ? StepResult.Done() : InMaintenance(job, input, node =>
        WorkStep.Do(job, input, new JobWork { Node = node.Id, Action = JobWork.Reboot }, "the reboot", Patience));

    private static StepResult Verify(Job job, StepInput input) => With(job, input, node =>
    {
        var trouble = ClusterHealth.Trouble(input, node);
        if (trouble is null && input.Waited >= Settling)
        {
            return StepResult.Done() with
            {
                Job = job.With(Left, string.Join(' ', Words(job, Left).Where(name => name != node.Name))).With(Updated, $"{job[Updated]} {node.Name}".Trim()).With(Node, "").With(Before, ""),
                Nodes = NodeBefore.Restore(node, job[Before]),
                Then = "next",
            };
        }

        return input.Waited > Patience
            ? new StepResult(StepTurn.Halt, $"{node.Name} is not healthy after its update: {trouble}")
            : StepResult.Wait(trouble ?? $"checking that everything on {node.Name} stays healthy");
    });

    private static StepResult Restore(Job job, StepInput input) => StepResult.Done($"updated {JobText.Names([.. Words(job, Updated).DefaultIfEmpty("no node")])}; not updated: {JobText.Names(Words(job, Left))}") with
    {
        Nodes = input.State.Nodes.FindLiving(job[Node]) is { } node ? NodeBefore.Restore(node, job[Before]) : [],
    };

    /// <summary>No work starts on a node that an operator has returned to service in the meantime (O4).</summary>
    private static StepResult InMaintenance(Job job, StepInput input, Func<Node, StepResult> step) => With(job, input, node =>
        job.Work is not null || NodeBefore.Wanted(node) == NodeState.Maintenance ? step(node) : TakeBack(job, node, NodeActions.Maintenance));

    /// <summary>Halts the job. If an operator resumes it, the node is taken out of service again.</summary>
    private static StepResult TakeBack(Job job, Node node, string action) => job[JobRules.Again].Length > 0
        ? StepResult.Wait($"taking {node.Name} out of service again") with { Job = job.With(JobRules.Again, ""), Nodes = [new NodeWish(node.Name, action)] }
        : new StepResult(StepTurn.Halt, $"{node.Name} is {NodeBefore.Wanted(node).Word()}: it was returned to service in the meantime");

    private static StepResult With(Job job, StepInput input, Func<Node, StepResult> step) => input.State.Nodes.FindLiving(job[Node]) is { } node
        ? step(node)
        : StepResult.Done() with { Job = job with { Work = null }, Then = "next" };

    private static List<string> Words(Job job, string name) => [.. job[name].Split(' ', StringSplitOptions.RemoveEmptyEntries)];
}
