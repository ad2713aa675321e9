using Grpc.Core;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Alerts;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Specs;
using Pryvd.Summaries;

namespace Pryvd.Api;

/// <summary>
/// Applies, changes, deletes, lists and watches components. Requests for plans and explanations are forwarded to the leader.
/// </summary>
internal sealed class ComponentService(
    NodeHost host,
    LeaderCalls leader,
    Reads reads,
    Writes writes,
    Watches watches,
    RollbackArtifacts artifacts,
    ArtifactService images,
    AuditLog audit
) : Pryv.V1.Components.ComponentsBase
{
    private const string ApplyMethod = "/pryv.v1.Components/ApplyComponents";
    private const string ScaleMethod = "/pryv.v1.Components/ScaleComponent";
    private const string DeleteMethod = "/pryv.v1.Components/DeleteComponent";
    private const int DefaultPageSize = 100;
    private const int MaxPageSize = 1_000;
    private readonly DataDecisions _decisions = new(host, new InstanceReassigner(host, leader));
    private readonly ProjectWrites _projects = new(host, leader);

    private readonly FailedRestorePoints _failedPoints = new();
    private readonly ComponentParts _parts = new(host);
    private readonly RestartCounts _restarts = new(host, leader);

    /// <summary>
    /// Registers the write handlers that run on the leader. The handlers that need the planner are registered by the leader's
    /// background tasks: ChangeComponent, PlanComponents, PlanInstanceMoves, ExplainInstance, GetReplicas and GetRestarts.
    /// </summary>
    public void Register()
    {
        leader.Register<ApplyComponentsRequest, ApplyComponentsReply>(ApplyMethod, ApplyAsync);
        leader.Register<ScaleComponentRequest, ApplyComponentsReply>(ScaleMethod, ScaleAsync);
        writes.Register<DeleteComponentRequest>(
            DeleteMethod,
            "component delete",
            request => request.RequestId,
            (request, envelope) => envelope.DeleteComponent = ComponentRequests.Delete(request)
        );
    }

    public override async Task<PlanComponentsReply> PlanComponents(PlanComponentsRequest request, ServerCallContext context)
    {
        await AwaitNamespaceAsync(request.Namespace, context);
        var specs = RequestedSpecs(request.Files, request.Former, request.Namespace);
        var plan = await leader.CallAsync<PlanComponentsReply>(
            request,
            context,
            Caller.Identify(context, host.RequireSession().NodeName)
        );

        if (request.Former is null)
        {
            plan.Notes.Add(
                await new NewImagePoints(host.RequireSession(), leader, _failedPoints, specs).PlanAsync(context.CancellationToken)
            );
        }

        plan.Notes.Add(await PlannedCopies.DescribeAsync(host.RequireSession(), plan, specs, context.CancellationToken));
        await MajorChangePlans.AddToAsync(plan, host.RequireSession(), specs, context.CancellationToken);
        IEnumerable<string> paths = Caller.GrantOf(context) is { IsRestricted: true } ? [] : request.NodePaths;
        await new MachineInspection(host).AddToAsync(plan, specs, paths, context.CancellationToken);
        return plan;
    }

    public override async Task<ApplyComponentsReply> ApplyComponents(ApplyComponentsRequest request, ServerCallContext context)
    {
        await AwaitNamespaceAsync(request.Namespace, context);
        IEnumerable<string> notes = [];
        if ((request.Compose?.Name ?? request.Project?.Component) is { } project)
        {
            var (state, actor) = await BeginProjectCallAsync(RequestNames.Component(request.Namespace, project), context);
            notes = request.Compose is null
                ? []
                : await new ComposeRequests(_projects, images).ConvertAsync(state, request, actor, context);
        }

        var specs = RequestedSpecs(request.Files, request.Former, request.Namespace);
        DeployLimits.Require(Caller.GrantOf(context), host.RequireStore().Read().State, specs);
        images.RequireTrustedImages(specs, context);
        MajorChangePlans.RequireConsent(host.RequireStore().Read().State, request, specs);
        if (request.Former is { } previous)
        {
            await artifacts.RequireAsync(specs[0], previous.Version, context.CancellationToken);
        }
        else
        {
            notes = notes.Concat(
                await new NewImagePoints(host.RequireSession(), leader, _failedPoints, specs).TakeAsync(
                    context.Deadline,
                    context.CancellationToken
                )
            );
        }

        var reply = await writes.SendAsync<ApplyComponentsReply>(
            request,
            string.Join(", ", specs.Select(spec => "component/" + spec.Name)),
            context
        );
        reply.Notes.Add(notes);
        return reply;
    }

    public override async Task<CompareSecretsReply> CompareSecrets(CompareSecretsRequest request, ServerCallContext context)
    {
        var (state, actor) = await BeginProjectCallAsync(request.Component, context);
        return await _projects.CompareAsync(state, request, actor, context.CancellationToken);
    }

    public override async Task<ListComponentsReply> ListComponents(ListComponentsRequest request, ServerCallContext context)
    {
        var limit = ReplySize.Limit(request.PageSize, DefaultPageSize, MaxPageSize, "page_size");
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var sees = Visibility.For(context);
        var rest = view
            .State.Running.Components.Values.Where(item => item.Spec.Kind == MemberKind.Main && sees.Component(item.Name))
            .SkipWhile(item => string.CompareOrdinal(item.Name, request.PageToken) <= 0 && request.PageToken.Length > 0);
        var page = rest.Take(limit + 1).ToList();
        var restarts = await _restarts.ReadAsync(info, context);
        var shown = ReplySize.TakeFitting(
            page.Take(limit)
                .Select(item => _restarts.Add(view.State, ComponentMessages.ToProto(view.State, item), restarts))
                .Select(item => Summarize(view.State, item, info)),
            item => item.CalculateSize()
        );
        var isLast = shown.Count == page.Count;
        return new ListComponentsReply
        {
            Components = { shown },
            Info = info,
            NextPageToken = isLast ? "" : shown[^1].Name,
            Deleted = { isLast ? VersionMessages.Deleted(view.State).Where(item => sees.Component(item.Name)) : [] },
        };
    }

    public override async Task<GetComponentReply> GetComponent(GetComponentRequest request, ServerCallContext context)
    {
        var name = RequestNames.Component(request.Name);
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var component = view.State.Running.Components.GetValueOrDefault(name) ?? throw NotFound(name);
        var restarts = await _restarts.ReadAsync(info, context);
        var shown = _restarts.Add(view.State, ComponentMessages.ToProto(view.State, component), restarts);
        if (request.Parts)
        {
            await _parts.AddAsync(view.State, shown, info.Stale, context.CancellationToken);
            shown.Services.Add(ServiceSummaries.ListOf(shown));
        }

        if (request.WithEffectOnData && shown.Update is { } update)
        {
            update.Data = await _parts.FindEffectOnDataAsync(view.State, name, context.CancellationToken);
        }

        var loss = new Planning.MachineLoss(view.State, host.RequireSession().Voters) { Reported = restarts };
        return new GetComponentReply
        {
            Component = Summarize(view.State, shown, info),
            Info = info,
            File = request.WithFile ? SpecYaml.Format(component.Spec) : "",
            AfterDelete = VersionMessages.AfterDelete(view.State, new DeleteComponent { Name = name }),
            MachineLoss =
            {
                loss.Describe(component.Spec),
                Planning.DiskNeeds.Describe(view.State, component.Spec, restarts.MirrorSizes),
            },
            LastDrill = JobMessages.LastDrillOf(view.State, component.Spec.ProjectName),
            FailedLogs =
            {
                request.WithFailedLogs ? await _parts.FindFailedLogsAsync(view.State, name, context.CancellationToken) : [],
            },
        };
    }

    /// <summary>Adds the statements that depend on the time and on the age of the read.</summary>
    private Pryv.V1.Component Summarize(Model.ClusterState state, Pryv.V1.Component shown, ReadInfo info)
    {
        var session = host.RequireSession();
        var ageMs = NodeStatus.HasQuorum(session) ? 0 : info.AgeMs;
        new SafetySummaries(state, session.Time.NowMs, ageMs).AddTo(shown);
        if (ageMs is < 0 or > ProjectSummaries.MaxUnstatedAgeMs)
        {
            ProjectSummaries.MarkOutdated(shown, ageMs);
        }

        return shown;
    }

    public override async Task<ResolveTargetReply> ResolveTarget(ResolveTargetRequest request, ServerCallContext context) =>
        Targets.Resolve((await reads.GetViewAsync(request.Mode, context)).View.State.Running, request.Name);

    public override Task<ReadPartsReply> ReadParts(ReadPartsRequest request, ServerCallContext context) =>
        host.Workloads.ReadPartsAsync(request, context.CancellationToken);

    public override Task<RestartPartReply> RestartPart(RestartPartRequest request, ServerCallContext context) =>
        _parts.RestartAsync(request, context);

    public override Task<GetRestartsReply> GetRestarts(GetRestartsRequest request, ServerCallContext context) =>
        leader.CallAsync<GetRestartsReply>(request, context, Caller.Identify(context, host.RequireSession().NodeName));

    public override Task<GetComponentReply> GetReplicas(GetComponentRequest request, ServerCallContext context)
    {
        RequestNames.Component(request.Name);
        return leader.CallAsync<GetComponentReply>(request, context, Caller.Identify(context, host.RequireSession().NodeName));
    }

    public override Task<PlanInstanceMovesReply> PlanInstanceMoves(PlanInstanceMovesRequest request, ServerCallContext context) =>
        leader.CallAsync<PlanInstanceMovesReply>(request, context, Caller.Identify(context, host.RequireSession().NodeName));

    public override async Task<GetComponentHistoryReply> GetComponentHistory(
        GetComponentHistoryRequest request,
        ServerCallContext context
    )
    {
        var name = RequestNames.Component(request.Name);
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        return VersionMessages.ToProto(view.State, name, info) ?? throw NotFound(name);
    }

    public override async Task<WriteReply> ChangeComponent(ChangeComponentRequest request, ServerCallContext context)
    {
        var command = ComponentRequests.Change(request);
        if (command.RestartAll || command.RestartInTurn || command.Restart.Count > 0)
        {
            var (view, _) = await reads.GetViewAsync(new ReadMode(), context);
            if (RestartCheck.FindStartError(view.State, command) is { } obstacle)
            {
                throw Errors.Conflict(obstacle);
            }

            await (request.WithinBudget ? AwaitBudgetAsync(command, context) : Task.CompletedTask);
        }

        return await writes.SendAsync<WriteReply>(request, "component/" + command.Name, context);
    }

    private async Task AwaitBudgetAsync(ChangeComponent command, ServerCallContext context)
    {
        var deadline = Deadline.FromCall(context.Deadline, TimeSpan.FromSeconds(2), RestartCheck.MaxWait);
        while (RestartCheck.FindHold(host.RequireStore().Read().State, command) is { } hold)
        {
            if (hold.NeedsOperator || deadline.IsExpired)
            {
                throw Errors.Conflict(RestartCheck.Refusal(hold));
            }

            await Task.Delay(TimeSpan.FromMilliseconds(200), host.Clock, context.CancellationToken);
        }
    }

    public override Task<ApplyComponentsReply> ScaleComponent(ScaleComponentRequest request, ServerCallContext context) =>
        writes.SendAsync<ApplyComponentsReply>(request, "component/" + ComponentRequests.Scaled(request.Name).Component, context);

    public override async Task<WriteReply> DeleteComponent(DeleteComponentRequest request, ServerCallContext context)
    {
        var command = ComponentRequests.Delete(request);
        var reply = await writes.SendAsync<WriteReply>(request, "component/" + command.Name, context);
        if (command.Data.Length > 0)
        {
            reply.Notes.Add(VersionMessages.AfterDelete(host.RequireStore().Read().State, command));
        }

        return reply;
    }

    public override Task<ExplainInstanceReply> ExplainInstance(ExplainInstanceRequest request, ServerCallContext context)
    {
        var instance = RequestParser.ParseInstance(request.Instance);
        return request.Mode is { Stale: true } mode
            ? ExplainLocallyAsync(mode, instance, context)
            : leader.CallAsync<ExplainInstanceReply>(request, context, Caller.Identify(context, host.RequireSession().NodeName));
    }

    /// <summary>
    /// Explains the instance's status using only this node's copy of the replicated state. The explanation cannot include the
    /// planner's decisions, because planning needs the node reports, which only the leader has.
    /// </summary>
    private async Task<ExplainInstanceReply> ExplainLocallyAsync(ReadMode mode, InstanceId instance, ServerCallContext context)
    {
        var (view, info) = await reads.GetViewAsync(mode, context);
        var component = view.State.Running.Components.GetValueOrDefault(instance.Component) ?? throw NotFound(instance.Component);
        var shown = ComponentMessages
            .ToProto(view.State, component)
            .Instances.FirstOrDefault(item => item.Id == instance.ToString())
            ?? throw Errors.NotFound(
                $"Instance {instance} does not exist and is not configured; 'pryvd ps' shows the existing projects."
            );
        return new ExplainInstanceReply
        {
            Instance = shown,
            Next = { "only the leader can show the planned changes; run the command again without --stale" },
            Info = info,
        };
    }

    public override Task<DecideDataReply> DecideData(DecideDataRequest request, ServerCallContext context) =>
        _decisions.SendAsync(request, context);

    public override async Task<RenderInstanceReply> RenderInstance(RenderInstanceRequest request, ServerCallContext context)
    {
        var instance = ComponentParts.Resolve(host, request.Instance);
        request.Instance = instance.ToString();
        var reply = await InstanceNode.ForwardAsync(
            host,
            instance.Parent,
            "only that node can render its files",
            () => host.Workloads.RenderAsync(request, context.CancellationToken),
            node => node.RenderInstanceAsync(request, deadline: context.Deadline, cancellationToken: context.CancellationToken)
        );
        foreach (var name in reply.Revealed)
        {
            audit.Revealed(context, Model.VarName.TryParse(name, out var known) ? known : default);
        }

        return reply;
    }

    public override Task WatchInstances(
        WatchInstancesRequest request,
        IServerStreamWriter<InstanceChange> responseStream,
        ServerCallContext context
    ) =>
        watches.RunAsync(context, responseStream, since: "", _ => new InstanceFeed(
            request.Component.Length == 0 ? "" : RequestNames.Component(request.Component)
        ));

    public override Task WatchComponents(
        WatchComponentsRequest request,
        IServerStreamWriter<ComponentNews> responseStream,
        ServerCallContext context
    ) =>
        watches.RunAsync(context, session =>
            new ComponentFeed([.. request.Names.Select(RequestNames.Component).Distinct()]).RunAsync(
                session,
                watches.Writer(responseStream, context),
                context
            )
        );

    /// <summary>
    /// Returns the specs that a request asks for. Previous versions and already uploaded content are looked up in this node's
    /// local state.
    /// </summary>
    private IReadOnlyList<ComponentSpec> RequestedSpecs(
        IEnumerable<ComponentFile> files,
        FormerVersion? previous,
        string space
    ) => SpecCompiler.Compile(host.RequireStore().Read().State, files, previous, space);

    /// <summary>This node may not have applied the creation of the namespace yet.</summary>
    private async Task AwaitNamespaceAsync(string space, ServerCallContext context)
    {
        if (space.Length > 0)
        {
            await reads.GetViewAsync(new ReadMode(), context);
        }
    }

    private async Task<(Model.ClusterState State, Model.Actor Actor)> BeginProjectCallAsync(
        string project,
        ServerCallContext context
    )
    {
        AuditLog.SetSubject(context, $"component/{RequestNames.Component(project)}");
        (context as CheckedCall)?.Permit.Operate(project);
        InstanceNode.RequireOperator(host.RequireSession());
        var (view, _) = await reads.GetViewAsync(new ReadMode(), context);
        return (view.State, Caller.Identify(context, host.RequireSession().NodeName));
    }

    private async Task<ApplyComponentsReply> ApplyAsync(
        ApplyComponentsRequest request,
        Model.Actor actor,
        CancellationToken cancel
    )
    {
        var view = host.ReadView() ?? Health.ClusterView.Create(TimeSpan.Zero);
        var state = host.RequireStore().Read().State;
        var specs = SpecCompiler.Compile(state, request.Files, request.Former, request.Namespace, spec =>
            Planning.DefaultStandbys.Offer(state, ComponentPlans.FitnessOf(host.RequireSession(), state, view), spec)
        );
        DeployLimits.Require(actor.Grant, state, specs);
        DeployLimits.RequireOwnRoutes(state, specs);
        var cause = request.Former is { RenewsProtection: false } previous
            ? $"{RestorePoints.RollbackCause} to version {previous.Version}"
            : RestorePoints.ApplyCause;
        var envelope = RequestIds.Envelope(request.RequestId, actor, cause);
        envelope.PutComponent = ComponentRequests.Put(host.RequireStore().Read().State, request, specs);
        if (request.Project is { } project)
        {
            await _projects.AddAsync(envelope.PutComponent, project, request.Files, actor, cancel);
            envelope.PutComponent.ChangeParts = project.Services is { } services
                ? ComponentRequests.ToCommand(project.Component, services)
                : null;
        }

        foreach (var password in ComponentRequests.NewPasswords(host.RequireStore().Read().State, specs))
        {
            envelope.PutComponent.SetVars ??= new SetVars();
            envelope.PutComponent.SetVars.Writes.Add(SealedWrites.Seal(host, password));
        }

        return await PutAsync(envelope, specs, cancel);
    }

    private async Task<ApplyComponentsReply> ScaleAsync(
        ScaleComponentRequest request,
        Model.Actor actor,
        CancellationToken cancel
    )
    {
        var (name, part) = ComponentRequests.Scaled(request.Name);
        var component = host.RequireStore().Read().State.Running.Components.GetValueOrDefault(name) ?? throw NotFound(name);
        var spec = ComponentRequests.Scaled(component, part, request.Count);
        DeployLimits.Require(actor.Grant, host.RequireStore().Read().State, [spec]);
        var envelope = RequestIds.Envelope(request.RequestId, actor, "component scale");
        envelope.PutComponent = new PutComponent
        {
            Writes =
            {
                new ComponentWrite
                {
                    Name = spec.Name,
                    SpecJson = SpecJson.Write(spec),
                    IfVersion = component.Version,
                    Scales = true,
                },
            },
        };
        var notes = StrandedUsers.Predict(host.RequireStore().Read().State, spec).ToList();
        var reply = await PutAsync(envelope, [spec], cancel);
        reply.Notes.Add(notes);
        return reply;
    }

    private async Task<ApplyComponentsReply> PutAsync(
        CommandEnvelope envelope,
        IReadOnlyList<ComponentSpec> specs,
        CancellationToken cancel
    )
    {
        var before = host.RequireStore().Read();
        var reply = await writes.CommitAsync(envelope, cancel);
        var diffs = AppliedDiffs.Compute(before, new LogIndex(reply.Index), host.RequireStore().Read(), specs);
        return new ApplyComponentsReply
        {
            Index = reply.Index,
            Components = { diffs.Select(ComponentMessages.ToProto) },
            Versions = { reply.Versions },
            DeletedSecrets = { envelope.PutComponent.DeleteVars?.Deletes.Select(item => item.Key) ?? [] },
        };
    }

    private static RpcException NotFound(string name) =>
        Errors.NotFound($"There is no project '{name}'; 'pryvd ps' shows the existing ones.");
}
