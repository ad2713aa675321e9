using Grpc.Core;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Store;
using Route = Pryvd.Model.Components.Route;

namespace Pryvd.Api;

/// <summary>Maps host names to healthy instances. Reads the local state, so it works without a leader.</summary>
internal sealed class RouteService(NodeHost host, Watches watches) : Routes.RoutesBase
{
    /// <summary>Maximum number of nodes whose HTTP proxies are queried in one API call.</summary>
    private const int MaxProxies = 100;

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);

    public override Task<ListRoutesReply> ListRoutes(ListRoutesRequest request, ServerCallContext context)
    {
        var view = host.RequireStore().Read();
        var reply = Reply(view, RouteTable.Build(view.State));
        ReplySize.Require(
            reply.CalculateSize(),
            "The table of routes",
            "use WatchRoutes with a client that accepts larger messages"
        );
        return Task.FromResult(reply);
    }

    public override Task<GetHttpsStatusReply> GetHttpsStatus(GetHttpsStatusRequest request, ServerCallContext context)
    {
        var state = host.RequireStore().Read().State;
        if (!state.Running.Components.ContainsKey(Hosting.FrontDoorFile.Proxy))
        {
            throw Errors.NotFound("HTTPS is not enabled.");
        }

        var proxies = state.Running.Assignments.ForComponent(Hosting.FrontDoorFile.Proxy).ToList();
        var status = state.Vars.Find(new VarName(VarScope.Cluster, CertificateStatus.Key));
        var certificates = CertificateStatus.Parse(status is { IsSecret: false } ? ExtraVar.Unquote(status.Json) : "");
        return Task.FromResult(
            new GetHttpsStatusReply
            {
                Proxies = proxies.Count,
                HealthyProxies = proxies.Count(proxy =>
                    state.Nodes.Find(proxy.Node) is { } node && RouteTable.IsServing(state, proxy, node)
                ),
                Certificates = { certificates.Select(name => name.ToProto()) },
            }
        );
    }

    public override async Task<GetPublicAddressesReply> GetPublicAddresses(
        GetPublicAddressesRequest request,
        ServerCallContext context
    )
    {
        var state = host.RequireStore().Read().State;
        await (request.CheckEnable ? PublicAddresses.RequireEnableAsync(state, context.CancellationToken) : Task.CompletedTask);
        return PublicAddresses.Describe(state);
    }

    public override Task WatchRoutes(
        WatchRoutesRequest request,
        IServerStreamWriter<ListRoutesReply> responseStream,
        ServerCallContext context
    ) => watches.RunAsync(context, session => FollowAsync(session, watches.Writer(responseStream, context), context));

    public override async Task<GetTrafficReply> GetTraffic(GetTrafficRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        var state = session.Store.Read().State;
        var nodes = state
            .Running.Assignments.All.Where(assignment => assignment.Spec.Traffic.Length > 0)
            .Select(assignment => assignment.Node)
            .Distinct()
            .Select(state.Nodes.Find)
            .OfType<Model.Node>()
            .ToList();
        var reply = new GetTrafficReply();
        foreach (
            var (node, traffic) in await Task.WhenAll(
                nodes.Select((node, position) => TrafficOfAsync(session, node, position < MaxProxies, context))
            )
        )
        {
            reply.Traffic.AddRange(traffic ?? []);
            reply.Missing.AddRange(traffic is null ? [node.Name] : Array.Empty<string>());
        }

        return reply;
    }

    private async Task<(Model.Node Node, IEnumerable<HostTraffic>? Traffic)> TrafficOfAsync(
        ClusterSession session,
        Model.Node node,
        bool shouldQuery,
        ServerCallContext context
    )
    {
        if (node.Id.Value == session.NodeId)
        {
            return (node, host.Workloads.ReadTraffic());
        }

        try
        {
            return (
                node,
                !shouldQuery
                    ? null
                    : (
                        await session
                            .Channels.Client(node.Id.Value, node.Address)
                            .ReadTrafficAsync(
                                new GetTrafficRequest(),
                                deadline: DateTime.UtcNow + QueryTimeout,
                                cancellationToken: context.CancellationToken
                            )
                            .ResponseAsync
                    ).Traffic
            );
        }
        catch (RpcException)
        {
            return (node, null);
        }
    }

    private static async Task FollowAsync(
        ClusterSession session,
        TimeoutStreamWriter<ListRoutesReply> writer,
        ServerCallContext context
    )
    {
        await context.WriteResponseHeadersAsync([]);
        var (lastState, lastSent) = ((ClusterState?)null, (IReadOnlyList<Route>)[]);
        await foreach (var view in EventFeed.StatesAsync(session, context.CancellationToken))
        {
            if (lastState is not null && IsSame(lastState, view.State))
            {
                continue;
            }

            var table = RouteTable.Build(view.State);
            if (lastState is null || !table.SequenceEqual(lastSent))
            {
                await writer.WriteAsync(Reply(view, table), "");
            }

            (lastState, lastSent) = (view.State, table);
        }
    }

    /// <summary>Returns whether the inputs of the route table are unchanged.</summary>
    private static bool IsSame(ClusterState before, ClusterState after) =>
        ReferenceEquals(before.Running, after.Running)
        && ReferenceEquals(before.Nodes, after.Nodes)
        && ReferenceEquals(before.Addresses, after.Addresses);

    private static ListRoutesReply Reply(ReadView view, IReadOnlyList<Route> table) =>
        new() { Routes = { table.Select(ComponentMessages.ToProto) }, AppliedIndex = view.Position.Index.Value };
}
