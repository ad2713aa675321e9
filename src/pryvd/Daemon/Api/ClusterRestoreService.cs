using System.Threading.Channels;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Backup;
using Pryvd.Identity;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>The API for rebuilding a lost cluster from its backups.</summary>
internal sealed class ClusterRestoreService(NodeHost host, Reads reads, Writes writes) : ClusterRestores.ClusterRestoresBase
{
    private const string FinishMethod = "/pryv.v1.ClusterRestores/FinishRestore";
    private const int MaxQueuedMessages = 16;

    public void Register() =>
        writes.Register<FinishRestoreRequest>(
            FinishMethod,
            "cluster restore",
            _ => "",
            (_, envelope) => envelope.FinishRestore = new Pryv.Internal.V1.FinishRestore()
        );

    public override async Task RestoreCluster(
        RestoreClusterRequest request,
        IServerStreamWriter<Progress> responseStream,
        ServerCallContext context
    )
    {
        var messages = Channel.CreateBounded<string>(MaxQueuedMessages);
        await Task.WhenAll(RestoreAsync(request, messages.Writer, context), SendAsync(messages.Reader, responseStream));
        var done = new Progress
        {
            Step = "done",
            Message = "the cluster state is restored",
            Percent = 100,
            Done = true,
        };
        await responseStream.WriteAsync(done);
    }

    public override async Task<GetRestoreReply> GetRestore(GetRestoreRequest request, ServerCallContext context)
    {
        var state = (await reads.GetViewAsync(mode: null, context)).View.State;
        var restoration = RequireRestoration(state);
        var lost = state.Running.Assignments.All.Where(assignment =>
            LostHome.IsHomeNodeRemoved(state, assignment) && !RunOnce.IsDone(assignment, state.Running.StatusOf(assignment))
        );
        var instances = restoration.Backups.Keys.Union(lost.Select(assignment => assignment.Instance.First));
        var reply = new GetRestoreReply
        {
            Drill = restoration.IsDrill,
            Finished = restoration.IsFinished,
            StateMs = restoration.StateMs,
            Instances = { instances.Select(instance => Describe(state, restoration, instance)) },
            Outdated = { restoration.Outdated.Where(name => state.Running.Components.GetValueOrDefault(name)?.Stopped == true) },
        };
        foreach (
            var component in state.Running.Components.Values.Where(item => item is { Stopped: true, Spec.Kind: MemberKind.Main })
        )
        {
            if (restoration.IsDrill && DrillClones.FindObstacle(component.Spec) is { } obstacle)
            {
                reply.NotStarted[component.Name] = obstacle;
            }
            else if (
                restoration.IsDrill
                && !reply.Outdated.Contains(component.Name)
                && DrillClones.NameOf(state, component.Spec) is { } clone
            )
            {
                reply.Clones[component.Name] = clone;
            }
        }

        return reply;
    }

    public override Task<WriteReply> FinishRestore(FinishRestoreRequest request, ServerCallContext context)
    {
        RequireRestoration(host.RequireSession().Store.Read().State);
        return writes.SendAsync<WriteReply>(request, "cluster", context);
    }

    private static Restoration RequireRestoration(ClusterState state) =>
        state.Cluster?.Restoration ?? throw Errors.NotFound("This cluster was not restored from backups.");

    private static RestoredInstance Describe(ClusterState state, Restoration restoration, InstanceId instance)
    {
        var described = new RestoredInstance
        {
            Instance = instance.ToString(),
            State = "no_backup",
            Project = Project.NameOf(state.Running, instance.Component),
            Version = restoration.Versions.GetValueOrDefault(instance),
        };
        if (!restoration.Backups.TryGetValue(instance, out var backup))
        {
            return described;
        }

        (described.Backup, described.BackupMs) = backup;
        if (BackupJob.SourceAssignment(state, instance) is not { } assignment)
        {
            described.State = "removed";
            return described;
        }

        described.State = Restoration.AwaitsData(state, assignment) ? "pending" : "restored";
        described.Job = JobRules.OpenJobOn(state, assignment.Instance)?.Id ?? 0;
        return described;
    }

    private static async Task SendAsync(ChannelReader<string> messages, IServerStreamWriter<Progress> stream)
    {
        await foreach (var message in messages.ReadAllAsync())
        {
            await stream.WriteAsync(
                new Progress
                {
                    Step = "fetch",
                    Message = message,
                    Percent = -1,
                }
            );
        }
    }

    private async Task RestoreAsync(RestoreClusterRequest request, ChannelWriter<string> messages, ServerCallContext context)
    {
        try
        {
            var artifacts = new AgentPaths(host.Folder.Path).Artifacts;
            var flow = new RestoreFlow(host, request, Caller.Identify(context, host.Options.Name), artifacts);
            await host.ChangeAsync(async () =>
            {
                if (host.Phase != NodePhase.New)
                {
                    throw Errors.Conflict($"This node already belongs to cluster {host.Identity?.Cluster.ClusterName}.");
                }

                await flow.RunAsync(message => messages.TryWrite(message), context.CancellationToken);
                return true;
            });
        }
        catch (Exception failure)
            when (failure is ResticException or SnapshotException or IdentityException or SealException or IOException)
        {
            throw Errors.Conflict(Sentence.WithPeriod(failure.Message));
        }
        finally
        {
            messages.Complete();
        }
    }
}
