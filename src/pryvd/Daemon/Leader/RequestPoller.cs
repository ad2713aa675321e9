using System.Collections.Immutable;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Planning;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>Collects the proxies' request counts for the planner, but only while an update is watched.</summary>
internal sealed class RequestPoller(NodeHost host, MemberSession session, LeaderLoopRunner runner)
{
    private const int MaxProxies = 100;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);

    public PeriodicTask Periodic => new("counting the requests of updates", Interval, PollAsync);

    private async Task PollAsync(CancellationToken cancel)
    {
        if (runner.Input is not { } input)
        {
            return;
        }

        var running = input.Running;
        var watched = running.Components.Values.Where(component => RequestWatch.AppliesTo(running, component)).ToList();
        if (watched.Count == 0 && input.Requests.IsEmpty)
        {
            return;
        }

        var request = new ReadRequestCountsRequest
        {
            Components = { watched.SelectMany(item => Target.ComponentsOf(running, item)).Select(item => item.Name) },
        };
        var proxies = input.State.Nodes.Active.Where(node =>
            !node.IsUnresponsive && running.Assignments.On(node.Id).Any(assignment => assignment.Spec.Traffic.Length > 0)
        );
        var replies = await Task.WhenAll(proxies.Take(MaxProxies).Select(node => QueryAsync(node, request, cancel)));
        var byOwner = replies
            .SelectMany(reply => reply.Series)
            .ToLookup(series => Project.NameOf(running, series.Component), FromProto);
        await runner.EnqueueAsync(
            new LeaderEvent.RequestsCounted(
                watched.ToImmutableDictionary(item => item.Name, item => byOwner[item.Name].ToArray())
            )
        );
    }

    private static VersionRequests FromProto(RequestSeries series) =>
        new(
            series.Component,
            series.RunVersion,
            series.Route,
            [.. series.Seconds.Select(second => new RequestSample(second.Age, new RequestCount(second.Requests, second.Errors)))]
        );

    private async Task<ReadRequestCountsReply> QueryAsync(
        Model.Node node,
        ReadRequestCountsRequest request,
        CancellationToken cancel
    )
    {
        try
        {
            return node.Id.Value == session.NodeId
                ? host.Workloads.ReadRequestCounts(request)
                : await session
                    .Channels.Client(node.Id.Value, node.Address)
                    .ReadRequestCountsAsync(request, deadline: DateTime.UtcNow + QueryTimeout, cancellationToken: cancel);
        }
        catch (RpcException)
        {
            // This proxy's requests are then missing for both versions alike.
            return new ReadRequestCountsReply();
        }
    }
}
