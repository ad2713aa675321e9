using System.Text;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;
using Pryvd.Rpc;
using Pryvd.Store;

namespace Pryvd.Operations.Work;

/// <summary>
/// Maintains the read replicas of users' data on this node by fetching the changes for each replica in turn. Replicas are
/// recorded on disk, so that unwanted replicas are deleted even after a restart.
/// </summary>
internal sealed class UserReplicator(AgentContext context, LocalStore local)
{
    /// <summary>Completes the sentence of the alert. It names no user, because alerts are sent to other systems.</summary>
    public const string Activity = "update a user's read replica";

    private const string Key = "user_replicas";

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    private readonly UserHooks _hooks = new(context);

    /// <summary>For each read replica: how far its data was copied, and from which data.</summary>
    private readonly Dictionary<string, (UserReplicaOrigin Origin, string Mark)> _cursors = new(StringComparer.Ordinal);

    private readonly Dictionary<string, string> _lastErrors = new(StringComparer.Ordinal);
    private readonly Dictionary<string, UserReplica> _started = Read(local);

    private ClusterState State => context.Session.Store.Read().State;

    public PeriodicTask Periodic => new("replicating user data", PollInterval, RunOnceAsync);

    private async Task RunOnceAsync(CancellationToken cancel)
    {
        foreach (var replica in State.UserReplicas.Count == 0 ? [] : State.UserReplicas.All.Where(IsHere))
        {
            await TryAsync(replica, () => SyncAsync(replica, cancel), cancel);
        }

        foreach (var replica in _started.Values.Where(replica => !IsWanted(replica)).ToList())
        {
            await TryAsync(replica, () => DeleteAsync(replica, cancel), cancel);
        }
    }

    private bool IsHere(UserReplica replica) =>
        State.Running.Assignments.ServingOf(replica.Instance) is { Wanted: true } assignment
        && assignment.Node == context.Self.Node;

    private bool IsWanted(UserReplica replica) => State.UserReplicas.Find(replica.Component, replica.Key, replica.To) is not null;

    /// <summary>
    /// Whether a job is moving the user's data, or deleting the user's old data from this instance. Nothing else may access the
    /// data until that job ends.
    /// </summary>
    private bool IsMoving(UserReplica replica)
    {
        var (user, copy) = (UserEvent.SubjectOf(replica.Component, replica.Key), UserEvent.CopyOf(replica.Instance, replica.Key));
        return State.Jobs.Values.Any(job => job.IsOpen && (job.Subjects.Contains(user) || job.Subjects.Contains(copy)));
    }

    private async Task SyncAsync(UserReplica replica, CancellationToken cancel)
    {
        using var userLock = await context.UserLocks.EnterAsync(replica.Instance, replica.Name, cancel);
        if (
            !IsWanted(replica)
            || IsMoving(replica)
            || context.Session.Store.Users.Get(replica.Component, replica.Key) is not { } user
            || user.Home == replica.To
        )
        {
            return;
        }

        if (_started.TryAdd(replica.Id, replica))
        {
            Write();
        }

        // A source that was down may return with older data, for example after a crash.
        if (!UserReplicaRules.IsServing(State, user.Instance))
        {
            _cursors.Remove(replica.Id);
            return;
        }

        var state = State;
        var origin = UserReplicaOrigin.From(state, user, replica);
        if (_cursors.TryGetValue(replica.Id, out var last) && !last.Origin.IsContinuedBy(state, user, replica))
        {
            _cursors.Remove(replica.Id);
        }

        var cursor = _cursors.GetValueOrDefault(replica.Id).Mark ?? "";
        var move = new UserMove(replica.Name, user.Instance, replica.Instance, cursor, IsFinalPass: false)
        {
            Part = replica.Part,
        };
        var opening = new StreamOpening
        {
            What = UserMove.ReplicaStream,
            Replica = replica.Id,
            Since = cursor,
        };
        var import = new UserImport(context, _hooks, move, _ => opening);
        _cursors[replica.Id] = (origin, await import.UpdateReplicaAsync(user, replica, cancel));
    }

    /// <summary>Deletes the read replica's data, unless the user has since moved to this instance.</summary>
    private async Task DeleteAsync(UserReplica replica, CancellationToken cancel)
    {
        // Catch up with the leader first. After a power failure, the local state may not yet show that the user moved to this
        // instance.
        if (await context.Session.ReadIndexAsync().WaitAsync(cancel) is null)
        {
            return;
        }

        using var userLock = await context.UserLocks.EnterAsync(replica.Instance, replica.Name, cancel);
        if (IsWanted(replica) || IsMoving(replica))
        {
            return;
        }

        context.UserReplicas.Remove(replica);
        if (IsHere(replica) && context.Session.Store.Users.Get(replica.Component, replica.Key)?.Home != replica.To)
        {
            await _hooks.RunLockedAsync(
                new UserMove(replica.Name, replica.Instance, replica.Instance, "", IsFinalPass: false),
                replica.Instance,
                HookNames.Delete,
                cancel
            );
        }

        _started.Remove(replica.Id);
        _cursors.Remove(replica.Id);
        Write();
    }

    /// <summary>
    /// Runs an operation on one read replica. A failure is retried at the next poll, and each distinct error is logged once.
    /// </summary>
    private async Task TryAsync(UserReplica replica, Func<Task> work, CancellationToken cancel)
    {
        var error = "";
        try
        {
            await work();
        }
        catch (Exception failure)
            when (failure
                    is WorkException
                        or IOException
                        or UnauthorizedAccessException
                        or DriverException
                        or OperationCanceledException
                        or RpcException
                && !cancel.IsCancellationRequested
            )
        {
            error = failure is RpcException rpc ? ConnectionFailure.Reason(rpc) : failure.Message;
        }

        if (error.Length > 0 && _lastErrors.GetValueOrDefault(replica.Id) != error)
        {
            context.Session.Context.Logger.LogWarning(
                "The copy of {User} in {Instance} is not up to date: {Problem}",
                replica.Name,
                replica.Instance,
                error
            );
        }

        var serving = State.Running.Assignments.ServingOf(replica.Instance)?.Instance ?? replica.Instance;
        var warning = new NodeWarning(NodeWarningKind.UserTaskFailed, $"{serving}") { Detail = Activity };
        context.Session.Problems.Set($"user replica {replica.Id}", error.Length > 0 ? warning : null);
        if (error.Length > 0)
        {
            _lastErrors[replica.Id] = error;
        }
        else
        {
            _lastErrors.Remove(replica.Id);
        }
    }

    private void Write() =>
        local.Put(
            Key,
            Encoding.UTF8.GetBytes(
                string.Join(
                    '\n',
                    _started.Values.Select(replica => $"{replica.Component} {replica.Key} {replica.Name} {replica.To}")
                )
            )
        );

    private static Dictionary<string, UserReplica> Read(LocalStore local) =>
        Encoding
            .UTF8.GetString(local.Get(Key) ?? [])
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => line.Split(' '))
            .Select(fields => new UserReplica(
                fields[0],
                fields[1],
                fields[2],
                int.Parse(fields[3], System.Globalization.CultureInfo.InvariantCulture),
                "",
                default
            ))
            .ToDictionary(replica => replica.Id, StringComparer.Ordinal);
}
