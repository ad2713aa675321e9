using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Planning;
using Pryvd.Specs;

namespace Simulation.Components;

/// <summary>Three nodes without faults, which must settle after each change.</summary>
internal sealed class SettlingCluster
{
    /// <summary>Longer than the delay after which the leader repeats a job.</summary>
    private const int QuietMs = 70_000;

    private const int TimeoutMs = 400_000;
    private const int MaxEntries = 300;

    private readonly List<string> _history = [];

    /// <param name="hasStandbys">Whether the cluster gives standbys to components that do not ask for them.</param>
    public SettlingCluster(ulong seed, bool hasStandbys)
    {
        Run = new ComponentRun(seed, 3, drift: 0, isCalm: true) { StepMs = 100, Writes = true };
        Run.RaiseVersion();
        Commit(
            new CommandEnvelope
            {
                SetNetwork = new SetNetwork
                {
                    Enabled = true,
                    Range = "10.201.0.0/16",
                    Port = 7411,
                    Mtu = 1400,
                },
            }
        );
        if (hasStandbys)
        {
            var write = new VarWrite
            {
                Scope = "cluster",
                Key = SettingRule.Standby.Key,
                Json = ByteString.CopyFromUtf8("\"1m\""),
            };
            Commit(new CommandEnvelope { SetVars = new SetVars { Writes = { write } } });
        }

        _history.Add($"seed {seed}, standbys by default: {hasStandbys}");
    }

    public ComponentRun Run { get; }

    /// <summary>Applies a file and waits until the cluster has settled. Returns false if the file is refused or unchanged.</summary>
    /// <param name="interruptAfterMs">If set, waits only this long, so that the next change interrupts this one.</param>
    public bool Apply(YamlMap file, int? interruptAfterMs = null)
    {
        if (SpecEdits.Read(file) is not { } spec)
        {
            return false;
        }

        var before = Run.State.Newest.Running.Components.GetValueOrDefault(spec.Name)?.Version;
        Run.Put(spec);
        if (Run.State.Newest.Running.Components.GetValueOrDefault(spec.Name)?.Version == before)
        {
            return false;
        }

        _history.Add(SpecYaml.FormatInline(file));
        if (interruptAfterMs is { } ms)
        {
            _history[^1] += $" for {ms} ms";
            Run.Advance(ms);
            return true;
        }

        Settle();
        return true;
    }

    public void Settle()
    {
        var (start, first) = (Run.Scheduler.Now, Run.State.Last);
        var changedAt = start;
        while (Run.Scheduler.Now - changedAt < QuietMs)
        {
            var last = Run.State.Last;
            Run.Advance(1_000);
            FinishTasks();
            changedAt = Run.State.Last == last ? changedAt : Run.Scheduler.Now;
            Require(changedAt - start < TimeoutMs && Run.State.Last.Value - first.Value < MaxEntries, "the log keeps growing");
        }

        RequireFinished();
    }

    /// <summary>A quiet cluster may also be stuck. Everything must be done, unless the plan asks for an operator.</summary>
    private void RequireFinished()
    {
        var (state, plan) = (Run.State.Newest, Planner.Plan(Run.Leader!.LeaderLoop.Input!));
        var discarded = Run.LogLines.FirstOrDefault(line => line.Contains("bug in the planner", StringComparison.Ordinal));
        Require(discarded is null, $"{discarded}");
        Require(plan.IsEmpty, "the plan is not carried out");
        Require(!state.Jobs.Values.Any(job => job.IsOpen), "a job does not end");
        if (plan.Waits.Any(wait => wait.NeedsOperator))
        {
            return;
        }

        Require(plan.Waits.Count == 0, "an instance waits for ever");
        foreach (var assignment in state.Running.Assignments.All)
        {
            var component = state.Running.Components[assignment.Instance.Component];
            var isIdle =
                assignment is { Wanted: false, Spec.Schedule: not null }
                || RunOnce.IsDone(assignment, state.Running.StatusOf(assignment));
            var mayHaveStandby = Standbys.IntervalMs(state.Settings, assignment.Spec) > 0;
            Require(assignment.SpecVersion == component.Version, "an instance is outdated");
            Require(isIdle || state.Running.IsHealthyAndCurrent(assignment), "an instance is not healthy");
            Require(isIdle || component.Update.Stage == UpdateStage.None, "the update does not end");
            Require(mayHaveStandby || assignment.Standby is null, "a standby is left over");
        }
    }

    /// <summary>Lets release hooks and programs that run once exit with code 0.</summary>
    private void FinishTasks()
    {
        foreach (var node in Run.Nodes)
        {
            node.ToAgent(new AgentEvent.NetworkUpdated(node.Applied));
            foreach (var task in node.Alive.Where(alive => IsTask(node.State, alive)).ToList())
            {
                var ended = node.Guard.End(task.Instance, task.Run, RunEndCause.Exited, task.StartedBootMs)!;
                node.ToAgent(
                    new AgentEvent.RunEnded(ended with { End = new RunEnd(RunEndCause.Exited, 0, 0, task.StartedBootMs) })
                );
            }
        }
    }

    private static bool IsTask(ClusterState state, DriverInstance run) =>
        run.Instance.Part == HookNames.Release
        || (
            state.Running.Assignments.Find(run.Instance.Parent) is { } assignment
            && PartAssignments
                .For(assignment)
                .Any(part => part.Instance == run.Instance && part.RunVersion == run.SpecVersion && RunOnce.AppliesTo(part.Spec))
        );

    private void Commit(CommandEnvelope command) => Assert.Equal("", Run.Commit(command).Reply.Message);

    private void Require(bool condition, string failure)
    {
        if (condition)
        {
            return;
        }

        var (running, plan) = (Run.State.Newest.Running, Planner.Plan(Run.Leader!.LeaderLoop.Input!));
        string[] lines =
        [
            failure,
            .. _history,
            .. plan.Decisions.Select(decision => $"{decision.Action} {decision.Instance}: {decision.Reason}"),
            .. plan.Waits.Select(wait => $"{wait.Instance} waits: {wait.Reason}"),
            .. running.Assignments.All.Select(item =>
                $"{item.Instance} on {item.Node} is {running.StatusOf(item)?.State} {running.StatusOf(item)?.Detail}"
            ),
            .. Run.LogLines.TakeLast(10),
        ];
        throw new SimulationException(string.Join('\n', lines));
    }
}
