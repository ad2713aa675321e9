using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Leader;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Rpc;
using Component = Pryvd.Model.Components.Component;
using SpecJson = Pryvd.Model.Components.SpecJson;

namespace Pryvd.Api;

/// <summary>Answers what the leader would do with components and why, based on the input of its next plan.</summary>
internal sealed class ComponentPlans(CurrentOverseer overseer)
{
    /// <summary>Maximum number of overloaded nodes for which a move is planned.</summary>
    private const int MostShown = 20;

    public void Register(LeaderCalls leader)
    {
        leader.Register<PlanComponentsRequest, PlanComponentsReply>(
            "/pryv.v1.Components/PlanComponents", (request, _, _) => Task.FromResult(Plan(request, overseer.InputNow)));
        leader.Register<PlanUserMovesRequest, PlanUserMovesReply>(
            "/pryv.v1.Users/PlanUserMoves", (_, _, _) => Task.FromResult(Relief(overseer.InputNow)));
        leader.Register<PlanInstanceMovesRequest, PlanInstanceMovesReply>(
            "/pryv.v1.Components/PlanInstanceMoves", (_, _, _) => Task.FromResult(InstanceMoves(overseer.InputNow)));
        leader.Register<ExplainInstanceRequest, ExplainInstanceReply>(
            "/pryv.v1.Components/ExplainInstance", (request, _, _) => Task.FromResult(Explain(request, overseer.InputNow)));
        leader.Register<GetComponentRequest, GetComponentReply>(
            "/pryv.v1.Components/GetReplicas", (request, _, _) => Task.FromResult(Replicas(request, overseer.InputNow)));
        leader.Register<GetRestartsRequest, GetRestartsReply>(
            "/pryv.v1.Components/GetRestarts", (_, _, _) => Task.FromResult(new GetRestartsReply { Instances = { RestartsIn(overseer.InputNow) }, Standbys = { StandbysIn(overseer.InputNow) } }));
    }

    private static Dictionary<string, Restarts> RestartsIn(PlanInput input) => input.Running.Assignments.All
        .Select(held => (held.Instance, Restarts: input.RestartsOf(held))).Where(item => item.Restarts is not null)
        .ToDictionary(item => $"{item.Instance}", item => ComponentMessages.Of(item.Restarts!), StringComparer.Ordinal);

    private static Dictionary<string, Standby> StandbysIn(PlanInput input) => input.Running.Assignments.All
        .Select(held => (held.Instance, Standby: ComponentMessages.StandbyOf(input.State, held, input.StandbyOf(held)))).Where(item => item.Standby is not null)
        .ToDictionary(item => $"{item.Instance}", item => item.Standby!, StringComparer.Ordinal);

    /// <summary>Returns the moves of users that would relieve overloaded nodes.</summary>
    private static PlanUserMovesReply Relief(PlanInput input) => new()
    {
        Moves = { UserRelief.Plan(input.State, node => input.View.Find(node)?.Score, UserMoveJob.Hooks).Select(relief => new PlannedUserMove { From = $"{relief.From}", To = $"{relief.To}", Reason = relief.Reason }) },
        MovesPerHour = input.State.Settings.UserMovesPerHour,
    };

    private static PlanInstanceMovesReply InstanceMoves(PlanInput input) => new()
    {
        Moves = { InstanceRelief.Short(input).Take(MostShown).Select(node => InstanceRelief.Of(input, node)).Select(move => new PlannedInstanceMove { Instance = $"{move.Instance}", From = move.From.Name, To = move.To?.Name ?? "", Reason = move.Reason }) },
        MovesPerHour = input.State.Settings.InstanceMovesPerHour,
    };

    private static PlanComponentsReply Plan(PlanComponentsRequest request, PlanInput input)
    {
        var specs = ComponentRequests.Specs(input.State, request.Files, request.Former);
        var wished = input with { State = specs.Aggregate(input.State, With) };
        var plan = Planner.Plan(wished);
        var reply = new PlanComponentsReply { Components = { ComponentRequests.Diffs(input.State, specs).Select(ComponentMessages.Of) } };
        reply.Notes.AddRange(specs.Select(spec => FailedBefore(input.Running, spec)).OfType<string>());
        reply.ReturnsData = DataRollbackPlans.ReturnsData(input.State, request.Former);
        if (reply.ReturnsData)
        {
            reply.Notes.AddRange(DataRollbackPlans.RollbackNotes(input, request.Former));
        }
        else if (request.Former is null)
        {
            reply.Notes.AddRange(specs.Select(spec => DataRollbackPlans.UpdateNote(input.State, spec)).OfType<string>());
        }

        reply.Notes.AddRange(SharedHosts.Of(wished.Running, specs));
        reply.Notes.AddRange(StandbyNotices.OfNew(input.State, specs));
        reply.Notes.AddRange(specs.Where(spec => NeedsNoLease(input.Running, spec)).Select(spec =>
            $"{spec.Name} runs on leases, so that an instance never runs twice: while the cluster has no quorum, it stops. If it keeps no data and two at once do no harm, write 'exclusive: false'."));
        reply.Versions.AddRange(specs.Select(spec => input.Running.Components.GetValueOrDefault(spec.Name)?.Version ?? 0));
        reply.Decisions.AddRange(plan.Decisions.Select(decision => new PlannedDecision
        {
            Action = Messages.Word(decision.Action),
            Instance = decision.Instance.ToString(),
            Node = wished.NameOf(decision.Node),
            Reason = decision.Reason,
        }));
        reply.Waits.AddRange(plan.Waits.Concat(UnsetVariables.Of(wished, plan, specs)).Select(wait => new Pryv.V1.PlanWait { Instance = wait.Instance.ToString(), Reason = wait.Reason, UnsetVariables = { wait.UnsetVariables ?? [] } }));
        return reply;
    }

    /// <summary>
    /// The hint is shown only when a component first becomes leased. Operators who deploy a proxy rarely think of this.
    /// </summary>
    private static bool NeedsNoLease(Model.Components.ComponentTables running, Model.Components.ComponentSpec spec) =>
        spec is { IsLeased: true, IsReplicated: false, Routes.Count: > 0 } or { IsLeased: true, Traffic.Length: > 0 } && running.Components.GetValueOrDefault(spec.Name) is not { Spec.IsLeased: true };

    /// <summary>Warns that the same spec failed before. The apply is not blocked.</summary>
    private static string? FailedBefore(Model.Components.ComponentTables running, Model.Components.ComponentSpec spec)
    {
        var failed = running.Versions.Of(spec.Name).LastOrDefault(item =>
            item.Fate == Model.Components.VersionFate.Failed && Model.Components.RunPart.Of(item.Spec, withFiles: true) == Model.Components.RunPart.Of(spec, withFiles: true));
        return failed is null ? null : $"Version {failed.Version} of {spec.Name} had the same settings and failed: {failed.Reason}";
    }

    private ExplainInstanceReply Explain(ExplainInstanceRequest request, PlanInput input)
    {
        var instance = Requested.Instance(request.Instance);
        var told = Explaining.Of(input, instance)
            ?? throw Errors.NotFound($"There is no instance {instance}, and none is wanted; 'pryvd component list' shows those that are.");
        var reply = new ExplainInstanceReply
        {
            Instance = told.Assignment is { } held ? WithReports(ComponentMessages.Of(input.State, held), input) : ComponentMessages.Unplaced(instance),
            Next = { told.Next },
            NeedsPerson = told.NeedsPerson,
        };
        if (input.Running.Assignments.PrimaryOf(instance) is { } primary && TakeoverNotices.Of(input.State, primary, input.TimeMs) is { } awaited)
        {
            reply.Next.Add(awaited);
        }

        if (overseer.Paused is { } paused)
        {
            reply.Next.Add($"detection of unresponsive nodes is paused: {paused}");
        }

        reply.Nodes.AddRange(told.Nodes.Select(node => new Pryv.V1.NodeVerdict
        {
            Node = node.Node.Name,
            Taken = node.Taken,
            Possible = node.Possible,
            Score = node.Score,
            Reasons = { node.Reasons },
        }));
        return reply;
    }

    private static GetComponentReply Replicas(GetComponentRequest request, PlanInput input)
    {
        var component = input.Running.Components.GetValueOrDefault(request.Name) ?? throw Errors.NotFound($"There is no component '{request.Name}'; 'pryvd component list' shows those that exist.");
        var shown = ComponentMessages.Of(input.State, component);
        shown.Instances.ToList().ForEach(instance => WithReports(instance, input));
        return new GetComponentReply { Component = shown };
    }

    /// <summary>Adds the information that the instance's node reports only to the leader.</summary>
    private static Instance WithReports(Instance shown, PlanInput input)
    {
        if (!Model.Components.InstanceId.TryParse(shown.Id, out var id) || input.Running.Assignments.Find(id) is not { } held)
        {
            return shown;
        }

        shown.Restarts = input.RestartsOf(held) is { } restarts ? ComponentMessages.Of(restarts) : null;
        shown.Standby = ComponentMessages.StandbyOf(input.State, held, input.StandbyOf(held));
        if (input.PositionOf(held)?.Value is { } position)
        {
            shown.Position = position;
            if (held.Role == Model.Components.InstanceRole.Follower && input.Running.Assignments.PrimaryOf(id) is { } primary && input.PositionOf(primary)?.Value is { } first)
            {
                shown.Behind = Math.Max(0, first - position);
            }
        }

        return shown;
    }

    /// <summary>Returns the state as it would be after applying the spec. An identical spec changes nothing.</summary>
    private static ClusterState With(ClusterState state, Model.Components.ComponentSpec spec)
    {
        var old = state.Running.Components.GetValueOrDefault(spec.Name);
        var json = SpecJson.Write(spec);
        if (old is { Deleting: false } && old.SpecJson == json)
        {
            return state;
        }

        var version = (old?.Version ?? 0) + 1;
        var wished = new Component
        {
            Spec = spec,
            SpecJson = json,
            Version = version,
            RunVersion = Model.Components.RunPart.VersionOf(spec, version, old, state.Running.Assignments, CommandVersions.Behind(state, CommandVersions.Fourth) is null),
            Stopped = old?.Stopped ?? false,
            Deleting = false,
            Changed = old?.Changed ?? Pryv.Consensus.LogIndex.Zero,
        };
        return state with { Running = state.Running with { Components = state.Running.Components.SetItem(spec.Name, wished) } };
    }
}
