using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Simulation.Components;

namespace Simulation.DeadEnds;

/// <summary>Five machines with default settings, of which some die for good. They keep their quorum when two are dead.</summary>
internal sealed class JobCluster
{
    private const int BackgroundIntervalMs = 250;

    public ComponentRun Run { get; } = new(seed: 1, nodes: 5, drift: 0.02, isCalm: true) { Writes = true, StepMs = 50 };

    /// <summary>What the project's programs, or the parts of the daemon that are simulated apart, do meanwhile.</summary>
    public Action? Background { get; set; }

    public ClusterState State => Run.State.Newest;

    public IEnumerable<Job> OpenJobs => State.Jobs.Values.Where(job => job.IsOpen);

    /// <summary>Whether each instance that a person has deployed serves on a machine that is up.</summary>
    public bool IsRunning =>
        State
            .Running.Components.Values.Where(component => component.Spec.Cloned is null)
            .SelectMany(component => component.Spec.Instances())
            .Select(instance => State.Running.Assignments.ServingOf(instance.First))
            .All(serving => serving is not null && State.Running.IsServing(serving) && NodeOf(serving.Node).IsUp);

    public bool HasDataOnDeadMachine =>
        State.Running.Assignments.All.Any(assignment =>
            assignment is { Spec: { KeepsData: true, Cloned: null }, Role: not InstanceRole.Follower }
            && (NodeOf(assignment.Node).IsOffForGood || LostHome.IsLost(State, assignment))
        );

    public SimNode NodeOf(NodeId id) => Run.Nodes.Single(node => node.Id == id);

    public Assignment Find(InstanceId instance) => State.Running.Assignments.ServingOf(instance)!;

    /// <returns>False if the time ran out first.</returns>
    public bool PassUntil(Func<bool> condition, long timeoutMs)
    {
        for (var end = Run.Scheduler.Now + timeoutMs; !condition(); Run.Advance(BackgroundIntervalMs))
        {
            if (Run.Scheduler.Now >= end)
            {
                return false;
            }

            Background?.Invoke();
        }

        return true;
    }

    public void Pass(long ms) => PassUntil(() => false, ms);

    public void Kill(SimNode node)
    {
        Run.Log($"== n{node.Number} dies");
        node.CutPower();
        node.IsOffForGood = true;
    }

    public void Decommission(SimNode node)
    {
        foreach (var assignment in State.Running.Assignments.On(node.Id).Where(item => item.Standby is null))
        {
            Run.Checks.AcceptLoss(assignment.Instance, 0);
        }

        var state = State.Nodes.Find(node.Id)!.State;
        if (NodeLifecycle.Allows(state, NodeState.Decommissioning))
        {
            Run.SetState(node, state, NodeState.Decommissioning);
        }

        Commit(
            new CommandEnvelope
            {
                DismissNode = new DismissNode { Node = $"n{node.Number}", Why = "decommissioned" },
            }
        );
    }

    public CommandReply Put(Job job) => Put(new JobChange(job, []));

    public CommandReply Put(JobChange change) => Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(change) });

    public CommandReply Commit(CommandEnvelope command)
    {
        command.Cause = "operator";
        var reply = Run.Commit(command).Reply;
        if (reply.Code != ReplyCodes.Ok)
        {
            Run.Log($"== refused: {reply.Message}");
        }

        return reply;
    }

    public string Describe() =>
        string.Join(
            '\n',
            [
                .. Run.LogLines.Where(line => !line.Contains(" commits ", StringComparison.Ordinal)).TakeLast(30),
                .. State.Jobs.Values.TakeLast(6).Select(job => $"job {job.Id} {job.Kind} {job.State} {job.Step}: {job.Message}"),
                .. State.Running.Assignments.All.Select(item =>
                    $"{item.Instance} {item.Role} on {item.Node}, wanted: {item.Wanted}, {State.Running.StatusOf(item)?.State}"
                ),
            ]
        );
}
