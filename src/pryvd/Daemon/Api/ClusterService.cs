using Google.Protobuf;
using Grpc.Core;
using Pryv.Consensus.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>The API for creating, joining and leaving a cluster, and for its status.</summary>
internal sealed class ClusterService(NodeHost host, LeaderCalls leader) : Cluster.ClusterBase
{
    private static readonly TimeSpan SettleTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ReplyMargin = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    public override Task<InitReply> Init(InitRequest request, ServerCallContext context) =>
        host.ChangeAsync(async () =>
        {
            RequireNew();
            var name = request.ClusterName.Length > 0 ? request.ClusterName : "pryvd";
            var recovery = await MapIdentityErrorsAsync(() => InitFlow.RunAsync(host, name, request.Group, Writes(request.Vars)));
            var session = host.RequireSession();
            await UntilAsync(
                () => session.Store.Read().State.Cluster is not null,
                "The command that creates the cluster was not applied",
                context.CancellationToken
            );
            var token = await leader.CallAsync<CreateTokenReply>(
                "/pryv.v1.Tokens/CreateToken",
                new CreateTokenRequest(),
                Caller.Identify(context, session.NodeName),
                context.Deadline,
                context.CancellationToken
            );
            return new InitReply
            {
                ClusterId = session.Identity.Cluster.ClusterId,
                Node = session.NodeName,
                Token = token.Token,
                JoinLine = token.JoinLine,
                RecoveryKeyFile = recovery,
            };
        });

    public override async Task Join(JoinRequest request, IServerStreamWriter<Progress> responseStream, ServerCallContext context)
    {
        var peers = request
            .Peers.Select(p =>
                HostAndPort.Parse(p, DaemonOptions.DefaultPeerPort)
                ?? throw Errors.Invalid($"'{p}' is not a valid peer address; expected HOST or HOST:PORT.")
            )
            .ToList();
        if (peers.Count == 0)
        {
            throw Errors.Invalid("No peer was specified; specify a member of the cluster as HOST or HOST:PORT.");
        }

        DateTime? until = context.Deadline == DateTime.MaxValue ? null : context.Deadline - ReplyMargin;
        await host.ChangeAsync(async () =>
        {
            RequireNew();
            await ReportProgress(responseStream, "admit", $"Asking {string.Join(", ", peers)} to admit this node", 10);
            await MapIdentityErrorsAsync(async () =>
            {
                await JoinFlow.RunAsync(
                    host,
                    peers,
                    request.Token,
                    request.Group,
                    Writes(request.Vars),
                    until,
                    context.CancellationToken,
                    reason => ReportProgress(responseStream, "admit", $"{reason} Retrying", 10)
                );
                return true;
            });
            return true;
        });
        var session = host.RequireSession();
        await ReportProgress(responseStream, "catch-up", "Admitted; downloading the cluster state", 50);
        await UntilAsync(
            () =>
                session.Store.Read().State.Nodes.Find(new NodeId(session.NodeId)) is { State: NodeState.Ready }
                && session.LeaderSilence is not null,
            "The cluster state has not arrived yet; the node keeps trying. 'pryvd status' shows the progress",
            context.CancellationToken,
            until
        );
        foreach (var note in await JoinNotes.CollectAsync(session, until, context.CancellationToken))
        {
            await ReportProgress(responseStream, "connections", note, 90);
        }

        await ReportProgress(
            responseStream,
            "done",
            $"Node {session.NodeName} is a member of cluster {session.Identity.Cluster.ClusterName}",
            100,
            done: true
        );
    }

    public override async Task Leave(
        LeaveRequest request,
        IServerStreamWriter<Progress> responseStream,
        ServerCallContext context
    )
    {
        if (host.Identity is null)
        {
            throw Errors.NotInCluster();
        }

        if (!request.Force)
        {
            await LeaveCluster(request, responseStream, context);
        }

        await ReportProgress(responseStream, "wipe", "Archiving this node's identity and cluster data", 80);
        await host.CancelRejoinAsync();
        var archivePath = await host.ChangeAsync(() => LeaveFlow.WipeAsync(host, request.Purge));
        await ReportProgress(
            responseStream,
            "done",
            $"This node is not in a cluster; {DescribeRemainingData(request.Purge, archivePath)}",
            100,
            done: true
        );
    }

    public override Task<StatusReply> GetStatus(StatusRequest request, ServerCallContext context)
    {
        var reply = NodeStatus.Create(host, request.AllAlerts, Visibility.For(context));
        reply.Grant = Caller.GrantOf(context) is { } grant ? GrantService.ToProto(grant, host.RequireSession().Time.NowMs) : null;
        if (Visibility.For(context).Cluster && host is { Phase: NodePhase.Running, Session: { } session })
        {
            reply.Maintenance = MaintenanceMessages.Create(session.Store.Read().State, session.Time.NowMs, request.RebootOutages);
        }

        reply.Warning = Summaries.ClusterWarning.Describe(reply);
        return Task.FromResult(reply);
    }

    public override Task<NewRequestIdReply> NewRequestId(NewRequestIdRequest request, ServerCallContext context) =>
        Task.FromResult(new NewRequestIdReply { RequestId = RequestIds.New(host.RequireSession().Store.Applied).ToString() });

    /// <summary>
    /// Describes the data that remains on this node after it leaves the cluster. Leaving never deletes instance data.
    /// </summary>
    /// <param name="archivePath">
    /// The folder to which the node's log and state were moved, as returned by <see cref="LeaveFlow.WipeAsync"/>, or null.
    /// </param>
    private string DescribeRemainingData(bool purge, string? archivePath)
    {
        var homes = new AgentPaths(Path.GetFullPath(host.Folder.Path)).Homes;
        var state = archivePath switch
        {
            not null => $"its log and state are kept in {archivePath}",
            null when purge => "its log and state are deleted",
            null => "the node had no log and no state",
        };
        return Directory.Exists(homes) && Directory.EnumerateFileSystemEntries(homes).Any()
            ? $"{state}. The data of its instances stays in {homes}: back it up or delete it manually"
            : state;
    }

    private async Task LeaveCluster(LeaveRequest request, IServerStreamWriter<Progress> responseStream, ServerCallContext context)
    {
        var session = host.RequireSession();
        if (session is MemberSession { Runner.Status.Role: RaftRole.Leader } leading)
        {
            await ReportProgress(responseStream, "transfer", "Handing leadership over", 20);
            await LeaveFlow.HandOverAsync(leading, context.CancellationToken);
        }

        await ReportProgress(responseStream, "remove", "Asking the cluster to remove this node", 40);
        await leader.CallAsync<WriteReply>(request, context, Caller.Identify(context, session.NodeName));
    }

    private void RequireNew()
    {
        if (host.Phase != NodePhase.New)
        {
            throw Errors.Conflict(
                $"This node already belongs to cluster {host.Identity?.Cluster.ClusterName}; leave it first with 'pryvd leave'."
            );
        }
    }

    /// <summary>Converts an IdentityException into an InvalidArgument error for the caller.</summary>
    private static async Task<T> MapIdentityErrorsAsync<T>(Func<Task<T>> step)
    {
        try
        {
            return await step();
        }
        catch (IdentityException failure)
        {
            throw Errors.Invalid(failure.Message);
        }
    }

    private async Task UntilAsync(Func<bool> reached, string timeoutMessage, CancellationToken cancel, DateTime? until = null)
    {
        var deadline = until is { } end ? Deadline.FromCall(end, TimeSpan.Zero, SettleTimeout) : Deadline.In(SettleTimeout);
        while (!reached())
        {
            if (host.Phase == NodePhase.Stopped)
            {
                throw Errors.Stopped(host.Error);
            }

            if (deadline.IsExpired)
            {
                throw Errors.NoLeader(timeoutMessage);
            }

            await Task.Delay(PollInterval, host.Clock, cancel);
        }
    }

    private static IEnumerable<VarWrite> Writes(IDictionary<string, string> vars) =>
        vars.Select(v => new VarWrite { Key = v.Key, Json = ByteString.CopyFromUtf8(v.Value) });

    private static Task ReportProgress(
        IServerStreamWriter<Progress> stream,
        string step,
        string message,
        int percent,
        bool done = false
    ) =>
        stream.WriteAsync(
            new Progress
            {
                Step = step,
                Message = message,
                Percent = percent,
                Done = done,
            }
        );
}
