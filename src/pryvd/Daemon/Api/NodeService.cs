using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Alerts;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Copies;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>Lists and watches nodes, and validates the changes that <see cref="NodeChanges"/> makes on the leader.</summary>
internal sealed class NodeService(NodeHost host, Reads reads, Writes writes, Watches watches) : Nodes.NodesBase
{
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

    public static CommissionNode Command(CommissionNodeRequest request)
    {
        RequireName(request.Name);
        ThrowIfInvalid(
            NodeRecords.ValidateGroup(request.Group)
                ?? TagSet.From(request.Tags).Validate()
                ?? Duties.Validate(request.Tags)
                ?? Model.Networking.PublicNode.Validate(request.Tags)
        );
        return new CommissionNode
        {
            Name = request.Name,
            Group = request.Group,
            Tags = { request.Tags },
            Vars = { VarRequests.Writes(request.Name, request.Vars) },
        };
    }

    public static ChangeNodeTags Command(TagNodeRequest request)
    {
        RequireName(request.Node);
        ThrowIfInvalid(
            request.Set.Count + request.Remove.Count == 0 ? "There is no tag to set or remove; specify at least one." : null
        );
        ThrowIfInvalid(
            TagSet.From(request.Set).Validate()
                ?? Duties.Validate(request.Set)
                ?? Model.Networking.PublicNode.Validate(request.Set)
        );
        return new ChangeNodeTags
        {
            Node = request.Node,
            Set = { request.Set },
            Remove = { request.Remove },
        };
    }

    public static OperateNode Command(OperateNodeRequest request)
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

    public static void ThrowIfInvalid(string? error)
    {
        if (error is not null)
        {
            throw Errors.Invalid(error);
        }
    }
}
