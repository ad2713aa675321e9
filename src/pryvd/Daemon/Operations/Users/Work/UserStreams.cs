using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Streams a user's data or the 'verify' hook's output to another node. Used for user moves and read replicas.</summary>
internal static class UserStreams
{
    public static readonly StreamKind Export = new(HookNames.Export, (request, cancel) =>
        PrepareAsync(request, ResolveMove(request), HookNames.Export, cancel)
    );

    public static readonly StreamKind Verify = new(HookNames.Verify, (request, cancel) =>
        PrepareAsync(request, ResolveMove(request) with { IsFinalPass = false }, HookNames.Verify, cancel)
    );

    public static readonly StreamKind Replica = new(UserMove.ReplicaStream, (request, cancel) =>
        PrepareAsync(request, ResolveReplica(request), HookNames.Export, cancel)
    )
    {
        IsForJobs = false,
    };

    /// <summary>The stream that exports a user's data, so that an operator can give the data to the user.</summary>
    public static readonly StreamKind OperatorExport = new(UserMove.ExportStream, (request, cancel) =>
        PrepareAsync(request, ResolveExport(request), HookNames.Export, cancel)
    )
    {
        IsForJobs = false,
    };

    private static async Task<BoundedCommand> PrepareAsync(
        StreamRequest request,
        UserMove move,
        string hook,
        CancellationToken cancel
    )
    {
        var hooks = new UserHooks(request.Context);
        try
        {
            // Check again, once the user is locked, that the 'freeze' hook should still run. If the job was cancelled, it has
            // already resumed the user's writes, and they must not be frozen again.
            await (
                move.IsFinalPass
                    ? hooks.RunAsync(move, move.From, HookNames.Freeze, () => IsFinalPass(request), cancel)
                    : Task.CompletedTask
            );
            return await hooks.PrepareAsync(move, move.From, hook, cancel);
        }
        catch (Exception failure) when (failure is WorkException or IOException)
        {
            throw Errors.Conflict(failure.Message);
        }
    }

    private static bool IsFinalPass(StreamRequest request) =>
        request.Context.Session.Store.Read().State.Jobs.GetValueOrDefault(request.Job.Id) is { } job
        && UserMoveJob.Read(job) is { IsFinalPass: true };

    private static UserMove ResolveMove(StreamRequest request) =>
        UserMoveJob.Read(request.Job) is { } move && request.State.Running.Assignments.ServingOf(move.To)?.Node == request.Caller
            ? move
            : throw Errors.Conflict($"Job {request.Job.Id} does not move a user to node {request.Caller}.");

    /// <summary>
    /// Returns the transfer parameters for an operator's request to export a user's data. Requests from read-only nodes are
    /// rejected.
    /// </summary>
    private static UserMove ResolveExport(StreamRequest request)
    {
        var (component, key) = request.Opening.Replica.Split('/') is [var first, var second] ? (first, second) : ("", "");
        if (request.State.Nodes.Find(request.Caller) is not { } caller || !caller.MayOperate())
        {
            throw Errors.Conflict($"Node {request.Caller} is not allowed to read the data of users.");
        }

        return request.Context.Session.Store.Users.Get(component, key) is { } user
            ? new UserMove(user.Name, user.Instance, user.Instance, "", IsFinalPass: false)
            : throw Errors.NotFound("The user no longer exists.");
    }

    /// <summary>
    /// Returns the transfer parameters for a request to update a read replica. Verifies in the cluster state that the replica is
    /// assigned to the calling node.
    /// </summary>
    private static UserMove ResolveReplica(StreamRequest request)
    {
        var replica = request.State.UserReplicas.All.FirstOrDefault(replica => replica.Id == request.Opening.Replica);
        return
            replica is not null
            && UserMove.IsValidCursor(request.Opening.Since)
            && request.State.Running.Assignments.ServingOf(replica.Instance)?.Node == request.Caller
            && request.Context.Session.Store.Users.Get(replica.Component, replica.Key) is { } user
            ? new UserMove(user.Name, user.Instance, replica.Instance, request.Opening.Since, IsFinalPass: false)
            {
                Part = replica.Part,
            }
            : throw Errors.Conflict($"The requested read replica is not assigned to node {request.Caller}.");
    }
}
