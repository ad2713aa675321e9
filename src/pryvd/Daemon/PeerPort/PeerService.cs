using Grpc.Core;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Api;
using Pryvd.Commands;
using Pryvd.Identity;
using Pryvd.LogCollection;
using Pryvd.Membership;
using Pryvd.Peers;
using Pryvd.Sessions;
using Pryvd.Sessions.Observer;

namespace Pryvd.PeerPort;

/// <summary>The gRPC service for calls between nodes.</summary>
internal sealed class PeerService(NodeHost host, LeaderCalls leader, ArtifactStore artifacts, PeerAccess access) : Peer.PeerBase
{
    private readonly ArtifactSender _artifacts = new(artifacts);
    private readonly WitnessedPositions _positions = new($"{host.Folder.Path}/witnessed-positions", host.Logger);
    private readonly LogIntake _collected = new(host);
    private readonly LogService _logs = new(host, new Watches(host, WatchLimits.Default));

    public override Task<HelloReply> Hello(HelloRequest request, ServerCallContext context)
    {
        access.RequireNode(context);
        var session = host.RequireSession();
        return Task.FromResult(
            new HelloReply
            {
                ClusterId = session.ClusterId,
                NodeId = session.NodeId,
                Node = session.NodeName,
                Member = (session as MemberSession)?.LogIdentity.Member.ToString() ?? "",
                Epoch = session.Epoch.Value,
                ProtocolVersion = PeerProtocol.Version,
                CommandVersion = CommandVersions.Known,
                Version = LocalNodeInfo.Version,
                LeaderAddress = session.Leads ? host.Address : session.Leader?.Address ?? "",
                HasCustody = host.IdentityFolder.KeyStore.Exists,
            }
        );
    }

    public override Task<TakeCustodyReply> TakeCustody(TakeCustodyRequest request, ServerCallContext context)
    {
        var sender = access.RequireNode(context);
        var identity = host.RequireSession().Identity;
        if (!host.RequireSession().Configuration.IsEmpty && !host.RequireSession().IsVoter(sender))
        {
            throw new RpcException(
                new Status(
                    StatusCode.PermissionDenied,
                    $"Node {sender} is not a voter; only voters store and distribute the cluster's keys."
                )
            );
        }

        using var ring = KeyRing.FromMessage(request);
        if (
            ring.All.Any(keys => keys.SealingKey.Length != ClusterSealer.KeyBytes)
            || !ring.All.Any(keys => keys.BelongsTo(identity.Issuer))
        )
        {
            throw new RpcException(new Status(StatusCode.InvalidArgument, "The keys are damaged, or are not this cluster's."));
        }

        host.IdentityFolder.KeyStore.Add(ring.All);
        return Task.FromResult(new TakeCustodyReply());
    }

    public override Task<RejoinReply> Rejoin(RejoinRequest request, ServerCallContext context)
    {
        PeerAccess.RequireSelf(request.NodeId, access.RequireNode(context));
        RequireVoter();
        return leader.CallAsync<RejoinReply>(request, context, new Model.Actor(request.NodeId, -1, 0));
    }

    public override Task<RenewReply> Renew(RenewRequest request, ServerCallContext context)
    {
        PeerAccess.RequireSelf(request.NodeId, access.RequireNode(context));
        RequireVoter();
        return leader.CallAsync<RenewReply>(request, context, new Model.Actor(request.NodeId, -1, 0));
    }

    public override Task FetchArtifact(
        FetchArtifactRequest request,
        IServerStreamWriter<ArtifactPiece> responseStream,
        ServerCallContext context
    )
    {
        access.RequireNode(context);
        return _artifacts.SendAsync(request, responseStream, context);
    }

    /// <summary>Throws if this node is not a voter, because only voters may forward renew and rejoin requests.</summary>
    private void RequireVoter()
    {
        if (host.RequireSession() is var session && !session.IsVoter(session.NodeId))
        {
            throw new RpcException(new Status(StatusCode.Unavailable, "This node is not a voter; send the request to a voter."));
        }
    }

    public override Task Pull(PullRequest request, IServerStreamWriter<PullFrame> responseStream, ServerCallContext context)
    {
        var node = access.RequireNode(context);
        var session = host.RequireSession();

        // Accept a node that missed a cluster recovery and still has an older epoch. The reply tells it to discard its state and
        // fetch it again.
        SessionCheck.Require(
            host,
            session,
            node,
            request.ProtocolVersion,
            request.ClusterId,
            new Epoch(Math.Max(request.Epoch, session.Epoch.Value))
        );
        return PullServer.ServeAsync(
            session,
            node,
            request,
            responseStream,
            () => access.RequireNode(context),
            context.CancellationToken
        );
    }

    public override Task<BecomeCandidateReply> BecomeCandidate(BecomeCandidateRequest request, ServerCallContext context)
    {
        var node = access.RequireNode(context);
        var session =
            host.RequireSession() as ObserverSession
            ?? throw new RpcException(new Status(StatusCode.FailedPrecondition, "This node is already a member."));
        if (session.Leader?.Node != node)
        {
            throw new RpcException(
                new Status(StatusCode.Unavailable, $"Node {node} is not the leader, as far as this node knows.")
            );
        }

        _ = Task.Run(() => CandidateFlow.RunAsync(host, session));
        return Task.FromResult(new BecomeCandidateReply());
    }

    public override Task ReadLogs(
        Pryv.V1.ReadLogsRequest request,
        IServerStreamWriter<Pryv.V1.LogLines> responseStream,
        ServerCallContext context
    )
    {
        access.RequireNode(context);
        return _logs.ReadLocal(request, responseStream, context);
    }

    public override Task CollectLogs(
        IAsyncStreamReader<LogBatch> requestStream,
        IServerStreamWriter<LogBatchStored> responseStream,
        ServerCallContext context
    ) => _collected.ReceiveAsync(new Model.NodeId(access.RequireNode(context)), requestStream, responseStream, context);

    public override Task FindLogs(
        Pryv.V1.FindLogsRequest request,
        IServerStreamWriter<Pryv.V1.FoundLogs> responseStream,
        ServerCallContext context
    ) => _collected.FindAsync(new Model.NodeId(access.RequireNode(context)), request, responseStream, context);

    public override Task<Pryv.V1.DecideDataReply> DecideData(Pryv.V1.DecideDataRequest request, ServerCallContext context)
    {
        access.RequireOperator(context, request);
        return host.Workloads.DecideDataAsync(request, context.CancellationToken);
    }

    public override async Task<Pryv.V1.ListCopiesReply> ListCopies(Pryv.V1.ListCopiesRequest request, ServerCallContext context)
    {
        access.RequireNode(context);
        var session = host.RequireSession();
        var copies = await LocalCopies.ListAsync(session, request.Component, request.Measure, context.CancellationToken);
        return new Pryv.V1.ListCopiesReply
        {
            Copies = { copies.Select(CopyMessages.ToProto) },
            IdleLogs = { session.IdleLogs.ToDictionary() },
        };
    }

    public override async Task<Pryv.V1.DeleteCopyReply> DeleteCopy(Pryv.V1.DeleteCopyRequest request, ServerCallContext context)
    {
        access.RequireOperator(context, request);
        await LocalCopies.DeleteAsync(host.RequireSession(), request.Id, context);
        return new Pryv.V1.DeleteCopyReply();
    }

    public override async Task<RemovalAnswer> FindRemoval(RemovalQuestion request, ServerCallContext context)
    {
        var session = host.RequireSession();
        await Reads.ConfirmAsync(session, context);
        var (isRemoved, state) = (access.IsRemoved(context), session.Store.Read().State);
        var elsewhere = isRemoved
            ? state.Running.Assignments.All.Where(assignment =>
                assignment.Spec.KeepsData
                && state.Nodes.Find(assignment.Node) is { } node
                && Model.Components.RouteTable.IsServing(state, assignment, node)
                && !Operations.RestoreJob.WasRecentlyReplaced(state, assignment.Instance)
            )
            : [];
        return new RemovalAnswer
        {
            Removed = isRemoved,
            Epoch = session.Epoch.Value,
            Elsewhere = { elsewhere.Select(assignment => assignment.Instance.ToString()) },
        };
    }

    public override Task<Pryv.V1.RenderInstanceReply> RenderInstance(
        Pryv.V1.RenderInstanceRequest request,
        ServerCallContext context
    )
    {
        access.RequireOperator(context, request);
        return host.Workloads.RenderAsync(request, context.CancellationToken);
    }

    public override Task<Pryv.V1.ReadPartsReply> ReadParts(Pryv.V1.ReadPartsRequest request, ServerCallContext context)
    {
        access.RequireOperator(context, request);
        return host.Workloads.ReadPartsAsync(request, context.CancellationToken);
    }

    public override Task<TestMachineReply> TestMachine(TestMachineRequest request, ServerCallContext context)
    {
        access.RequireOperator(context, request);
        return new MachineInspection(host).InspectHereAsync(request);
    }

    public override Task<Pryv.V1.CompareFilesReply> CompareFiles(Pryv.V1.CompareFilesRequest request, ServerCallContext context)
    {
        access.RequireOperator(context, request);
        return new LiveFileComparer(host).RunHereAsync(request);
    }

    public override Task<Pryv.V1.RestartPartReply> RestartPart(Pryv.V1.RestartPartRequest request, ServerCallContext context)
    {
        access.RequireOperator(context, request);
        return host.Workloads.RestartPartAsync(request, context.CancellationToken);
    }

    public override Task<Pryv.V1.FindPlaceReply> FindPlace(Pryv.V1.FindPlaceRequest request, ServerCallContext context)
    {
        access.RequireOperator(context, request);
        return BackupService.FindHereAsync(host, request, context.CancellationToken);
    }

    public override Task<Pryv.V1.NetworkNode> ReadNetwork(Pryv.V1.GetNetworkRequest request, ServerCallContext context)
    {
        access.RequireNode(context);
        return host.Workloads.MeasureNetworkAsync(context.CancellationToken);
    }

    public override Task<ReadCallsReply> ReadCalls(ReadCallsRequest request, ServerCallContext context)
    {
        access.RequireNode(context);
        return host.Workloads.ReadCallsAsync(context.CancellationToken);
    }

    public override Task<Pryv.V1.TestNodeNetworkReply> TestNodeNetwork(
        Pryv.V1.TestNodeNetworkRequest request,
        ServerCallContext context
    )
    {
        access.RequireOperator(context, request);
        return host.Workloads.TestNetworkAsync(request, context.CancellationToken);
    }

    public override Task<Pryv.V1.TestProgramsReply> TestPrograms(Pryv.V1.TestProgramsRequest request, ServerCallContext context)
    {
        access.RequireOperator(context, request);
        return new NodePrograms(host, request, context.CancellationToken).TestHereAsync();
    }

    public override Task<Pryv.V1.GetTrafficReply> ReadTraffic(Pryv.V1.GetTrafficRequest request, ServerCallContext context)
    {
        access.RequireNode(context);
        return Task.FromResult(new Pryv.V1.GetTrafficReply { Traffic = { host.Workloads.ReadTraffic() } });
    }

    public override Task<ReadRequestCountsReply> ReadRequestCounts(ReadRequestCountsRequest request, ServerCallContext context)
    {
        access.RequireNode(context);
        return Task.FromResult(host.Workloads.ReadRequestCounts(request));
    }

    public override Task<StandbyPositions> RememberPositions(StandbyPositions request, ServerCallContext context)
    {
        var node = new Model.NodeId(access.RequireNode(context));
        return Task.FromResult(_positions.Exchange(host.RequireSession().Store.Read().State, node, request));
    }

    public override Task<Pryv.V1.GetFiguresReply> ReadFigures(Pryv.V1.GetFiguresRequest request, ServerCallContext context)
    {
        access.RequireNode(context);
        return Task.FromResult(host.Workloads.ReadMetrics(request));
    }
}
