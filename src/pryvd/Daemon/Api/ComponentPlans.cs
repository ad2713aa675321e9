using Pryv.V1;
using Pryvd.Alerts;
using Pryvd.Commands;
using Pryvd.Leader;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Rpc;
using Component = Pryvd.Model.Components.Component;
using SpecJson = Pryvd.Model.Components.SpecJson;

namespace Pryvd.Api;

/// <summary>Handles dry-run and explain requests for components, using the leader's current planner input.</summary>
internal sealed class ComponentPlans(CurrentLeaderLoop leaderLoop, NodeHost host)
{
    /// <summary>Maximum number of overloaded nodes for which a move is planned.</summary>
    private const int MaxNodesShown = 20;

    public void Register(LeaderCalls leader)
    {
        leader.Register<PlanComponentsRequest, PlanComponentsReply>(
            "/pryv.v1.Components/PlanComponents",
            (request, actor, cancel) => PlanAsync(request, leaderLoop.InputNow, actor, cancel)
        );
        leader.Register<PlanUserMovesRequest, PlanUserMovesReply>("/pryv.v1.Users/PlanUserMoves", (_, _, _) =>
            Task.FromResult(UserMoves(leaderLoop.InputNow))
        );
        leader.Register<PlanInstanceMovesRequest, PlanInstanceMovesReply>("/pryv.v1.Components/PlanInstanceMoves", (_, _, _) =>
            Task.FromResult(InstanceMoves(leaderLoop.InputNow))
        );
        leader.Register<PlanRebalanceRequest, PlanRebalanceReply>(RebalancePlans.Method, (request, _, _) =>
            Task.FromResult(RebalancePlans.Create(leaderLoop.InputNow, request))
        );
        leader.Register<ExplainInstanceRequest, ExplainInstanceReply>("/pryv.v1.Components/ExplainInstance", (request, _, _) =>
            Task.FromResult(Explain(request, leaderLoop.InputNow))
        );
        leader.Register<GetComponentRequest, GetComponentReply>("/pryv.v1.Components/GetReplicas", (request, _, _) =>
            Task.FromResult(Replicas(request, leaderLoop.InputNow))
        );
        leader.Register<GetRestartsRequest, GetRestartsReply>("/pryv.v1.Components/GetRestarts", (_, _, _) => Task.FromResult(
                new GetRestartsReply
                {
                    Instances = { RestartsIn(leaderLoop.InputNow) },
                    Standbys = { StandbysIn(leaderLoop.InputNow) },
                    BackupMs = { BackupsIn(leaderLoop.InputNow) },
                    BackupIntervals = { BackupIntervals.ReportedIn(leaderLoop.InputNow) },
                    MirrorSizes = { DiskNeeds.ReportedIn(leaderLoop.InputNow) },
                }
            ));
    }

    internal static MirrorFitness FitnessOf(Sessions.ClusterSession session, ClusterState state, Health.ClusterView view) =>
        new(state, view, new NodeId(session.NodeId), node =>
            (session as Sessions.MemberSession)?.Transport.MinRoundTripTo(node.Member) ?? TimeSpan.Zero
        );

    private static Dictionary<string, Restarts> RestartsIn(PlanInput input) =>
        input
            .Running.Assignments.All.Select(assignment => (assignment.Instance, Restarts: input.RestartsOf(assignment)))
            .Where(item => item.Restarts is not null)
            .ToDictionary(item => $"{item.Instance}", item => ComponentMessages.ToProto(item.Restarts!), StringComparer.Ordinal);

    private static Dictionary<string, Standby> StandbysIn(PlanInput input)
    {
        var standbys = new Dictionary<string, Standby>(StringComparer.Ordinal);
        foreach (var assignment in input.Running.Assignments.All)
        {
            if (ComponentMessages.StandbyOf(input.State, assignment, input.StandbyOf(assignment)) is { } standby)
            {
                standby.SilentMs = (long)input.View.SilenceOf(assignment.Standby!.Value, input.Now).TotalMilliseconds;
                standbys[$"{assignment.Instance}"] = standby;
            }
        }

        // The history from before a failover or a move is on the node that had the standby then.
        var nodes = input.State.Nodes.Active.Where(node => !node.IsUnresponsive);
        foreach (var (instance, oldestMs) in nodes.SelectMany(node => input.View.Find(node.Id)?.HistoryMs ?? []))
        {
            if (standbys.TryGetValue(instance, out var standby) && (standby.HistoryMs == 0 || oldestMs < standby.HistoryMs))
            {
                standby.HistoryMs = oldestMs;
            }
        }

        return standbys;
    }

    /// <summary>Leaves out the backups of replaced data, and those that the repository may no longer have.</summary>
    private static Dictionary<string, long> BackupsIn(PlanInput input)
    {
        var doubtedMs = RecordedBackups.DoubtedUntilMs(input.State);

        // The last backup may be from a node that had the instance or its standby until a moment ago.
        var answering = input.State.Nodes.Active.Where(node => !node.IsUnresponsive).Select(node => node.Id).ToList();
        var times =
            from assignment in input.Running.Assignments.All
            let name = $"{assignment.Instance}"
            let savedMs = answering
                .Append(assignment.Node)
                .Append(assignment.Standby ?? assignment.Node)
                .Max(node => ReportedBy(node, name))
            where savedMs > Math.Max(doubtedMs, assignment.History.ReplacedMs)
            select KeyValuePair.Create(name, savedMs);
        return times.ToDictionary(StringComparer.Ordinal);

        long ReportedBy(NodeId node, string instance) => input.View.Find(node)?.BackupMs.GetValueOrDefault(instance) ?? 0;
    }

    /// <summary>Plans which users' data to move to other instances in order to relieve overloaded nodes.</summary>
    private static PlanUserMovesReply UserMoves(PlanInput input) =>
        new()
        {
            Moves =
            {
                UserRebalancePlanner
                    .Plan(input.State, input.ScoreOf, UserMoveJob.Hooks)
                    .Select(move => new PlannedUserMove
                    {
                        From = $"{move.From}",
                        To = $"{move.To}",
                        Reason = move.Reason,
                    }),
            },
            MovesPerHour = input.State.Settings.UserMovesPerHour,
        };

    private static PlanInstanceMovesReply InstanceMoves(PlanInput input) =>
        new()
        {
            Moves =
            {
                InstanceRebalancer
                    .OverloadedNodes(input)
                    .Take(MaxNodesShown)
                    .Select(node => InstanceRebalancer.ChooseMove(input, node))
                    .Select(move => new PlannedInstanceMove
                    {
                        Instance = $"{move.Instance}",
                        From = move.From.Name,
                        To = move.To?.Name ?? "",
                        Reason = move.Reason,
                    }),
            },
            MovesPerHour = input.State.Settings.InstanceMovesPerHour,
        };

    private async Task<PlanComponentsReply> PlanAsync(
        PlanComponentsRequest request,
        PlanInput input,
        Actor actor,
        CancellationToken cancel
    )
    {
        var grant = actor.Grant;
        var space = RequestNames.Namespace(request.Namespace);
        var session = host.RequireSession();
        var fitness = FitnessOf(session, input.State, input.View);
        var specs = SpecCompiler.Compile(input.State, request.Files, request.Former, space, spec =>
            DefaultStandbys.Offer(input.State, fitness, spec)
        );
        DeployLimits.Require(grant, input.State, specs);
        DeployLimits.RequireOwnRoutes(input.State, specs);
        var raised = CommandVersions.AsRaised(input.State);
        if (
            specs.Select(spec => ComponentCommands.FindObstacle(raised, spec)).FirstOrDefault(text => text is not null) is
            { } obstacle
        )
        {
            throw Errors.Conflict(obstacle);
        }

        var desired = input with { State = specs.Aggregate(input.State, (state, spec) => WithMembers(state, spec, actor)) };
        if (NamespaceMemory.FindExcess(input.State, desired.State, space) is { } excess)
        {
            throw Errors.Conflict(excess);
        }

        bool IsShown(Model.Components.InstanceId instance) =>
            NamespaceName.OfComponent(instance.Component) == space
            && grant?.CoversComponent(desired.Running, instance.Component) != false;
        var plan = Planner.Plan(desired);
        var reply = new PlanComponentsReply
        {
            Components = { ComponentRequests.Diffs(input.State, specs).Select(ComponentMessages.ToProto) },
        };
        if (input.State.Settings.Namespaces.TryGetValue(space, out var setting))
        {
            reply.Notes.AddRange(specs.SelectMany(spec => NamespaceSpecs.Notes(setting, spec)));
        }

        reply.Notes.AddRange(specs.Select(spec => FailedBefore(input.Running, spec)).OfType<string>());
        reply.Notes.AddRange(specs.SelectMany(spec => StrandedUsers.Predict(input.State, spec)));
        reply.ReturnsData = request.Former is { WithData: true };
        if (reply.ReturnsData)
        {
            reply.Notes.AddRange(DataRollbackPlans.RollbackNotes(input, request.Former));
        }
        else if (request.Former is null)
        {
            reply.Notes.AddRange(specs.Select(spec => DataRollbackPlans.UpdateNote(input.State, spec)).OfType<string>());
        }
        else if (DatabasePasswords.Describe(input.State, request.Former.Version, specs[0]) is { } passwords)
        {
            reply.Notes.Add(passwords);
        }

        reply.Notes.AddRange(specs.SelectMany(spec => Model.Components.UpdateOrders.FindGaps(input.Running, spec)));
        reply.Notes.AddRange(specs.Where(_ => request.Former is null).SelectMany(spec => UpgradeNotes.For(input.State, spec)));
        var loss = new MachineLoss(input.State, session.Voters)
        {
            Fitness = fitness,
            Reported = { Standbys = { StandbysIn(input) }, BackupMs = { BackupsIn(input) } },
        };
        var withoutDefaults = SpecCompiler.Compile(input.State, request.Files, request.Former, space);
        foreach (var (spec, plain) in specs.Zip(withoutDefaults))
        {
            reply.AddsDefaultStandby |= spec.StandbyMs != plain.StandbyMs;
            if (spec.StandbyMs != plain.StandbyMs || spec.Home != plain.Home)
            {
                reply.Notes.Add(DefaultStandbys.Describe(spec));
            }
        }

        reply.Notes.AddRange(specs.SelectMany(loss.Describe));
        reply.Notes.AddRange(specs.SelectMany(spec => DiskNeeds.Describe(input.State, spec, DiskNeeds.ReportedIn(input))));
        reply.Notes.AddRange(specs.SelectMany(spec => Model.Postgres.PostgresNotes.For(input.State, spec)));
        reply.Notes.AddRange(SharedHosts.FindWarnings(desired.Running, specs));
        if (grant is not { Projects.Count: > 0 })
        {
            // These name other projects.
            reply.Notes.AddRange(OmittedRoutes.FindWarnings(desired.State, space));
            reply.Notes.AddRange(Network.ShortNameClashes.FindWarnings(input.State, desired.State));
        }

        if (Network.ClosingConnections.FindWarnings(input.State, desired.State, specs, grant).Any())
        {
            var calls = await ClusterCalls.ReadAsync(host, input.State, cancel);
            reply.Notes.AddRange(Network.ClosingConnections.FindWarnings(input.State, desired.State, specs, grant, calls));
        }

        reply.Notes.AddRange(specs.Select(spec => NetworkAlerts.NoteForNetworks(input.State, spec)).OfType<string>());
        reply.Notes.AddRange(specs.Select(spec => NetworkAlerts.NoteForChange(input.State, spec)).OfType<string>());
        reply.Notes.AddRange(MissingProtectionAlerts.ForNewComponents(input.State, specs));
        reply.Notes.AddRange(
            specs
                .Where(spec => NeedsNoLease(input.Running, spec))
                .Select(spec =>
                    $"{spec.Name} stops while the cluster has no quorum, so that no project ever runs twice. If the "
                    + "project is stateless and a duplicate is harmless, set 'exclusive: false'."
                )
        );
        reply.Versions.AddRange(specs.Select(spec => input.Running.Components.GetValueOrDefault(spec.Name)?.Version ?? 0));
        reply.Decisions.AddRange(
            plan.Decisions.Where(decision => IsShown(decision.Instance))
                .Select(decision => new PlannedDecision
                {
                    Action = DecisionMessages.Word(decision.Action),
                    Instance = decision.Instance.ToString(),
                    Node = desired.NameOf(decision.Node),
                    Reason = decision.Reason,
                    DataOnNode = decision.IsDataOnNode,
                })
        );
        reply.Waits.AddRange(
            plan.Waits.Where(wait =>
                    specs.Any(spec => Model.Projects.Project.Includes(desired.Running, spec.Name, wait.Instance.Component))
                )
                .Concat(UnsetVariables.FindWaits(desired, plan, specs))
                .Select(wait => new Pryv.V1.PlanWait
                {
                    Instance = wait.Instance.ToString(),
                    Reason = wait.Reason,
                    UnsetVariables = { wait.UnsetVariables ?? [] },
                    WaitsForTurn = wait is { Bucket: Bucket.Place, NeedsOperator: false },
                })
        );
        return reply;
    }

    /// <summary>
    /// Whether to tell the operator that the component may not need a lease. The hint is for proxies and components with routes.
    /// It is shown only when the component first gets a lease.
    /// </summary>
    private static bool NeedsNoLease(Model.Components.ComponentTables running, Model.Components.ComponentSpec spec) =>
        spec is { IsLeased: true, IsReplicated: false, Routes.Count: > 0 } or { IsLeased: true, Traffic.Length: > 0 }
        && spec is { KeepsData: false, HasDatabases: false }
        && !spec.Parts.Any(Model.Components.StandIns.WritesData)
        && running.Components.GetValueOrDefault(spec.Name) is not { Spec.IsLeased: true };

    /// <summary>Returns a warning if an identical spec has failed before. The warning does not block the apply request.</summary>
    private static string? FailedBefore(Model.Components.ComponentTables running, Model.Components.ComponentSpec spec)
    {
        var failed = running
            .Versions.ForComponent(spec.Name)
            .LastOrDefault(item =>
                item.Outcome == Model.Components.VersionOutcome.Failed
                && Model.Components.RuntimeSpec.Fingerprint(item.Spec, withFiles: true)
                    == Model.Components.RuntimeSpec.Fingerprint(spec, withFiles: true)
            );
        return failed is null
            ? null
            : $"Version {failed.Version} of {spec.Name} ran the same programs with the same settings, and failed: {failed.Reason}";
    }

    private ExplainInstanceReply Explain(ExplainInstanceRequest request, PlanInput input)
    {
        var instance = RequestParser.ParseInstance(request.Instance);
        var explanation = PlanExplainer.Explain(input, instance)
            ?? throw Errors.NotFound(
                $"There is no instance {instance}, and none is configured; 'pryvd ps' shows the existing ones."
            );
        var reply = new ExplainInstanceReply
        {
            Instance = explanation.Assignment is { } assignment
                ? WithReports(ComponentMessages.ToProto(input.State, assignment), input)
                : ComponentMessages.Unplaced(instance),
            Next = { explanation.Next },
            NeedsPerson = explanation.NeedsOperator,
        };
        if (
            input.Running.Assignments.PrimaryOf(instance) is { } primary
            && TakeoverAlerts.Describe(input.State, primary, input.TimeMs) is { } awaited
        )
        {
            reply.Next.Add(awaited);
        }

        if (leaderLoop.Paused is { } paused)
        {
            reply.Next.Add($"detection of unresponsive nodes is paused: {paused}");
        }

        reply.Nodes.AddRange(
            explanation.Nodes.Select(node => new Pryv.V1.NodeVerdict
            {
                Node = node.Node.Name,
                Taken = node.Taken,
                Possible = node.Possible,
                Score = node.Score,
                Reasons = { node.Reasons },
            })
        );
        return reply;
    }

    private static GetComponentReply Replicas(GetComponentRequest request, PlanInput input)
    {
        var component = input.Running.Components.GetValueOrDefault(request.Name)
            ?? throw Errors.NotFound($"There is no project '{request.Name}'; 'pryvd ps' shows the existing ones.");
        var shown = ComponentMessages.ToProto(input.State, component);
        shown.Instances.ToList().ForEach(instance => WithReports(instance, input));
        return new GetComponentReply { Component = shown };
    }

    /// <summary>Adds details from the node's latest report to an instance. Only the leader receives these reports.</summary>
    private static Instance WithReports(Instance shown, PlanInput input)
    {
        if (
            !Model.Components.InstanceId.TryParse(shown.Id, out var id)
            || input.Running.Assignments.Find(id) is not { } assignment
        )
        {
            return shown;
        }

        shown.Restarts = input.RestartsOf(assignment) is { } restarts ? ComponentMessages.ToProto(restarts) : null;
        shown.Standby = ComponentMessages.StandbyOf(input.State, assignment, input.StandbyOf(assignment));
        if (input.PositionOf(assignment)?.Value is { } position)
        {
            shown.Position = position;
            if (
                assignment.Role == Model.Components.InstanceRole.Follower
                && input.Running.Assignments.PrimaryOf(id) is { } primary
                && input.PositionOf(primary)?.Value is { } first
            )
            {
                shown.Behind = Math.Max(0, first - position);
            }
        }

        return shown;
    }

    /// <summary>
    /// Returns a copy of the cluster state in which the spec's helper components are up to date. A helper component, such as
    /// shop.web, runs extra copies of one program on other nodes.
    /// </summary>
    private static ClusterState WithMembers(ClusterState state, Model.Components.ComponentSpec spec, Actor actor)
    {
        var components = state.Running.Components;
        var wanted = Project.MemberSpecsOf(spec).ToList();
        var present = Target.Resolve(state.Running, spec.Name)?.Components ?? [];
        foreach (var surplus in present.Where(old => !wanted.Exists(item => item.Name == old.Name)))
        {
            components = components.SetItem(surplus.Name, surplus with { Deleting = true });
        }

        return wanted.Aggregate(state with { Running = state.Running with { Components = components } }, (next, member) =>
            With(next, member, actor)
        );
    }

    /// <summary>Returns the state as it would be after applying the spec. An identical spec changes nothing.</summary>
    private static ClusterState With(ClusterState state, Model.Components.ComponentSpec spec, Actor actor)
    {
        var old = state.Running.Components.GetValueOrDefault(spec.Name);
        var json = SpecJson.Write(spec);
        if (old is { Deleting: false } && old.SpecJson == json)
        {
            return state;
        }

        var version = (old?.Version ?? 0) + 1;
        var desired = new Component
        {
            Spec = spec,
            SpecJson = json,
            Version = version,
            RunVersion = Model.Components.RuntimeSpec.VersionOf(spec, version, old, state.Running.Assignments, withFiles: true),
            Stopped = old?.Stopped ?? false,
            Created = old?.Created ?? long.MaxValue,
            Deleting = false,
            Changed = old?.Changed ?? Pryv.Consensus.LogIndex.Zero,
        };
        var record = new Model.Components.ComponentVersion
        {
            Component = spec.Name,
            Version = version,
            SpecJson = json,
            TimeMs = state.TimeMs,
            Actor = actor,
            Cause = "",
        };
        var running = state.Running with
        {
            Components = state.Running.Components.SetItem(spec.Name, desired),
            Versions = state.Running.Versions.Put(record),
        };
        return state with { Running = running };
    }
}
