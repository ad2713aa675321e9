using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Alerts;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Copies;
using Pryvd.Operations;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>Lists, watches, commissions, tags and operates nodes.</summary>
internal sealed class NodeService(NodeHost host, Reads reads, Writes writes, Watches watches) : Nodes.NodesBase
{
    private const string CommissionMethod = "/pryv.v1.Nodes/CommissionNode";
    private const string TagMethod = "/pryv.v1.Nodes/TagNode";
    private const string OperateMethod = "/pryv.v1.Nodes/OperateNode";

    private ClusterState State => host.RequireSession().Store.Read().State;

    /// <summary>
    /// Registers the leader-side write handlers. The DecommissionNode handler is registered by the leader's background tasks
    /// instead, because it commits several commands.
    /// </summary>
    public void Register()
    {
        writes.Register<CommissionNodeRequest>(
            CommissionMethod,
            "node commission",
            request => request.RequestId,
            (request, envelope) =>
            {
                ThrowIfInvalid(OperatePermission.Validate(request.Tags, State.Nodes.FindActive(request.Name)));
                Managers.RequireEnough(State, request.Name, tags => tags.With(TagSet.From(request.Tags)));
                envelope.CommissionNode = Command(request);
                SealedWrites.SealIfSecret(host, envelope.CommissionNode.Vars);
            }
        );
        writes.Register<TagNodeRequest>(
            TagMethod,
            "node tag",
            request => request.RequestId,
            (request, envelope) =>
            {
                ThrowIfInvalid(OperatePermission.Validate(request.Set, State.Nodes.Find(request.Node)));
                Managers.RequireEnough(State, request.Node, tags => tags.Without(request.Remove).With(TagSet.From(request.Set)));
                envelope.ChangeNodeTags = Command(request);
            }
        );
        writes.Register<OperateNodeRequest>(
            OperateMethod,
            "node",
            request => request.RequestId,
            (request, envelope) =>
            {
                Operate(request, envelope);
                envelope.Cause = request.Cause.Length > 0 ? request.Cause : $"node {request.Action}";
            }
        );
    }

    public override async Task<ListNodesReply> ListNodes(ListNodesRequest request, ServerCallContext context)
    {
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var reply = new ListNodesReply
        {
            Nodes = { view.State.Nodes.Active.Select(node => NodeMessages.ToProto(view.State, node)) },
            Info = info,
        };
        var machines = view
            .State.Machines.Select(found => NodeMessages.ToProto(found.Source, found.Machine, view.State))
            .Where(machine => !machine.Joined || machine.MissingSinceMs > 0)
            .Concat(
                view.State.Commissioned.Values.Where(item => IsOnlyCommissioned(view.State, item.Name))
                    .Select(NodeMessages.ToProto)
            )
            .ToList();
        reply.Machines.AddRange(ReplySize.TakeFitting(machines, machine => machine.CalculateSize(), reply.CalculateSize()));
        reply.MoreMachines = machines.Count - reply.Machines.Count;
        reply.Notices.AddRange(UpgradeAlerts.Versions(view.State));
        return reply;
    }

    public override async Task<GetNodeReply> GetNode(GetNodeRequest request, ServerCallContext context)
    {
        RequireName(request.Node);
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var node = view.State.Nodes.Find(request.Node) ?? throw Errors.NotFound(DescribeMissing(view.State, request.Node));
        var history = view.NodeHistory(node.Id).Select(NodeMessages.ToProto);
        var lastCopies = CopyPolicy.LastCopiesOn(view.State, node.Id);
        var warning = lastCopies.Count == 0 ? "" : LastCopy.Warning(node.Name, lastCopies);
        return new GetNodeReply
        {
            Node = NodeMessages.ToProto(view.State, node),
            History = { history },
            Info = info,
            LastCopiesWarning = warning,
        };
    }

    public override Task<WriteReply> CommissionNode(CommissionNodeRequest request, ServerCallContext context)
    {
        Command(request);
        return writes.SendAsync<WriteReply>(request, "node/" + request.Name, context);
    }

    public override async Task<WriteReply> DecommissionNode(DecommissionNodeRequest request, ServerCallContext context)
    {
        RequireName(request.Node);
        if (!request.AcceptLoss)
        {
            await LastCopyCheck.RequireRemovableAsync(host.RequireSession(), request.Node, context.CancellationToken);
        }

        return await writes.SendAsync<WriteReply>(request, "node/" + request.Node, context);
    }

    public override Task<TestProgramsReply> TestPrograms(TestProgramsRequest request, ServerCallContext context) =>
        new NodePrograms(host, request, context.CancellationToken).TestAllAsync();

    public override Task<WriteReply> TagNode(TagNodeRequest request, ServerCallContext context)
    {
        Command(request);
        return writes.SendAsync<WriteReply>(request, "node/" + request.Node, context);
    }

    public override Task<WriteReply> OperateNode(OperateNodeRequest request, ServerCallContext context)
    {
        Command(request);
        return writes.SendAsync<WriteReply>(request, "node/" + request.Node, context);
    }

    public override Task WatchNodes(
        WatchNodesRequest request,
        IServerStreamWriter<NodeChange> responseStream,
        ServerCallContext context
    ) => watches.RunAsync(context, responseStream, request.Since, _ => new NodeFeed());

    private static bool IsOnlyCommissioned(ClusterState state, string name) =>
        state.Commissioned.ContainsKey(name) && state.Nodes.Find(name) is null && state.FindMachine(name) is null;

    private static string DescribeMissing(ClusterState state, string name)
    {
        const string advice = "but is not a node yet. It becomes a node when it joins with a token: see 'pryvd join --help'.";
        if (state.FindMachine(name) is var (source, _))
        {
            return $"{name} is listed by the discovery source {source.Name}, {advice}";
        }

        return IsOnlyCommissioned(state, name)
            ? $"{name} is commissioned, {advice}"
            : $"There is no node '{name}'; 'pryvd node list' shows the existing ones.";
    }

    private static CommissionNode Command(CommissionNodeRequest request)
    {
        RequireName(request.Name);
        ThrowIfInvalid(
            NodeRecords.ValidateGroup(request.Group) ?? TagSet.From(request.Tags).Validate() ?? Duties.Validate(request.Tags)
        );
        return new CommissionNode
        {
            Name = request.Name,
            Group = request.Group,
            Tags = { request.Tags },
            Vars = { VarRequests.Writes(request.Name, request.Vars) },
        };
    }

    private static ChangeNodeTags Command(TagNodeRequest request)
    {
        RequireName(request.Node);
        ThrowIfInvalid(
            request.Set.Count + request.Remove.Count == 0 ? "There is no tag to set or remove; specify at least one." : null
        );
        ThrowIfInvalid(TagSet.From(request.Set).Validate() ?? Duties.Validate(request.Set));
        return new ChangeNodeTags
        {
            Node = request.Node,
            Set = { request.Set },
            Remove = { request.Remove },
        };
    }

    /// <summary>Builds the command for a node action. Draining runs as a job.</summary>
    private void Operate(OperateNodeRequest request, CommandEnvelope envelope)
    {
        var state = State;
        if (request.Action == NodeActions.Drain && state.Nodes.Find(request.Node) is { IsRemoved: false } node)
        {
            if (!request.AcceptLoss)
            {
                LastCopyCheck.RequireDrainable(state, request.Node);
            }

            envelope.PutJob = JobRecords.ToProto(
                JobRules.Start(DrainJob.Create(node, request.AcceptLoss), new StepInput { State = state })
            );
            envelope.PutJob.Repeatable = true;
        }
        else
        {
            envelope.OperateNode = Command(request);
        }
    }

    private static OperateNode Command(OperateNodeRequest request)
    {
        RequireName(request.Node);
        ThrowIfInvalid(
            NodeActions.All.Contains(request.Action)
                ? null
                : $"'{Clip.To(request.Action, 32)}' is not a valid node action; use one of {string.Join(", ", NodeActions.All)}."
        );
        return new OperateNode { Node = request.Node, Action = request.Action };
    }

    private static void RequireName(string name) =>
        ThrowIfInvalid(
            Names.IsName(name)
                ? null
                : $"'{Clip.To(name, Names.MaxName)}' is not a valid node name; use letters, digits and ._- (at most {Names.MaxName})."
        );

    private static void ThrowIfInvalid(string? error)
    {
        if (error is not null)
        {
            throw Errors.Invalid(error);
        }
    }
}
