using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Streams a user's data, or the output of the verify hook, to a node that the user moves to or that holds a replica.
/// </summary>
internal static class UserStreams
{
    public static readonly StreamKind Export = new(HookNames.Export, (ask, cancel) => PrepareAsync(ask, Moved(ask), HookNames.Export, cancel));

    public static readonly StreamKind Verify = new(HookNames.Verify, (ask, cancel) => PrepareAsync(ask, Moved(ask) with { IsLast = false }, HookNames.Verify, cancel));

    public static readonly StreamKind Replica = new(UserMove.Replica, (ask, cancel) => PrepareAsync(ask, Copied(ask), HookNames.Export, cancel)) { IsForJobs = false };

    /// <summary>Exports the data for an operator, who hands it to the user.</summary>
    public static readonly StreamKind Given = new(UserMove.Given, (ask, cancel) => PrepareAsync(ask, Wanted(ask), HookNames.Export, cancel)) { IsForJobs = false };

    private static async Task<BoundedCommand> PrepareAsync(StreamAsk ask, UserMove move, string hook, CancellationToken cancel)
    {
        var hooks = new UserHooks(ask.Parts);
        try
        {
            // The need to freeze is checked again under the user's lock, because a cancelled job has already thawed the user by
            // then.
            await (move.IsLast ? hooks.RunAsync(move, move.From, HookNames.Freeze, () => IsLast(ask), cancel) : Task.CompletedTask);
            return await hooks.PrepareAsync(move, move.From, hook, cancel);
        }
        catch (Exception failure) when (failure is WorkException or IOException)
        {
            throw Errors.Conflict(failure.Message);
        }
    }

    private static bool IsLast(StreamAsk ask) => ask.Parts.Session.Store.Read().State.Jobs.GetValueOrDefault(ask.Job.Id) is { } job && UserMoveJob.Read(job) is { IsLast: true };

    private static UserMove Moved(StreamAsk ask) => UserMoveJob.Read(ask.Job) is { } move && ask.State.Running.Assignments.ServingOf(move.To)?.Node == ask.Caller
        ? move
        : throw Errors.Conflict($"Job {ask.Job.Id} does not move a user to node {ask.Caller}.");

    /// <summary>Read-only nodes do not get any user's data.</summary>
    private static UserMove Wanted(StreamAsk ask)
    {
        var (component, key) = ask.Opening.Replica.Split('/') is [var first, var second] ? (first, second) : ("", "");
        if (ask.State.Nodes.Find(ask.Caller) is not { } caller || !caller.MayOperate())
        {
            throw Errors.Conflict($"Node {ask.Caller} is not allowed to read the data of users.");
        }

        return ask.Parts.Session.Store.Users.At(component, key) is { } user
            ? new UserMove(user.Name, user.Instance, user.Instance, "", IsLast: false)
            : throw Errors.NotFound("The user no longer exists.");
    }

    /// <summary>The cluster's state, not the caller, determines which node holds which replica.</summary>
    private static UserMove Copied(StreamAsk ask)
    {
        var replica = ask.State.UserReplicas.All.FirstOrDefault(replica => replica.Id == ask.Opening.Replica);
        return replica is not null && UserMove.IsMark(ask.Opening.Since) && ask.State.Running.Assignments.ServingOf(replica.Instance)?.Node == ask.Caller
            && ask.Parts.Session.Store.Users.At(replica.Component, replica.Key) is { } user
            ? new UserMove(user.Name, user.Instance, replica.Instance, ask.Opening.Since, IsLast: false) { Part = replica.Part }
            : throw Errors.Conflict($"Node {ask.Caller} is not assigned this copy.");
    }
}
