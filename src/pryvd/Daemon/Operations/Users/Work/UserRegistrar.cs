using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.V1;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;
using Pryvd.Rpc;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Operations.Work;

/// <summary>
/// Tells the cluster about application users that were created inside this node's instances. Each instance lists its users
/// through its 'users' hook. Known users are never reassigned, so an instance cannot claim another instance's users. A removed
/// user who reappears in restored data is ignored.
/// </summary>
internal sealed class UserRegistrar(AgentContext context)
{
    private const string AddMethod = "/pryv.v1.Users/AddUsers";

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Rate limit for listing users, in names per second. With a million users, the list is read about every 15 minutes.
    /// </summary>
    private const int NamesPerSecond = 1_000;

    /// <summary>For each instance, the time at which its users are listed next.</summary>
    private readonly Dictionary<InstanceId, long> _due = [];

    private readonly Dictionary<InstanceId, string> _lastErrors = [];
    private readonly RemovedUserCleaner _removedUsers = RemovedUserCleaner.Create(context);

    private ClusterState State => context.Session.Store.Read().State;

    public PeriodicTask Periodic => new("listing new users", PollInterval, RunOnceAsync);

    private async Task RunOnceAsync(CancellationToken cancel)
    {
        var listed = InstancesToList();
        foreach (var removed in _lastErrors.Keys.Except(listed.Select(assignment => assignment.Instance)).ToList())
        {
            _lastErrors.Remove(removed);
            Report(removed, hasFailed: false);
        }

        foreach (var assignment in listed.Where(item => _due.GetValueOrDefault(item.Instance) <= Stopwatch.GetTimestamp()))
        {
            await TryAsync(assignment, cancel);
        }
    }

    private List<Assignment> InstancesToList() =>
        State.Nodes.Find(context.Self.Node) is not { } self
            ? []
            :
            [
                .. State.Running.Assignments.All.Where(assignment =>
                    assignment.Node == self.Id
                    && assignment.Spec.Hooks.ContainsKey(HookNames.Users)
                    && assignment.Spec.Cloned is null
                    && assignment.Role != InstanceRole.Follower
                    && RouteTable.IsServing(State, assignment, self)
                ),
            ];

    /// <summary>
    /// Registers the new users of one instance. A failure is retried at the next poll, and each distinct error is logged once.
    /// </summary>
    private async Task TryAsync(Assignment assignment, CancellationToken cancel)
    {
        string? error;
        try
        {
            error = await ReadAllAsync(assignment, cancel);
        }
        catch (RpcException failure) when (!cancel.IsCancellationRequested)
        {
            error = ConnectionFailure.Reason(failure);
        }
        catch (IOException failure)
        {
            error = failure.Message;
        }

        if (error is not null && _lastErrors.GetValueOrDefault(assignment.Instance) != error)
        {
            context.Session.Context.Logger.LogWarning(
                "Could not register the new users of {Instance} with the cluster: {Problem}",
                assignment.Instance,
                error
            );
        }

        _lastErrors[assignment.Instance] = error ?? "";
        Report(assignment.Instance, hasFailed: error is not null);
    }

    private void Report(InstanceId instance, bool hasFailed) =>
        context.Session.Problems.Set(
            $"new users {instance}",
            hasFailed ? new NodeWarning(NodeWarningKind.UserTaskFailed, $"{instance}") { Detail = "list its users" } : null
        );

    private async Task<string?> ReadAllAsync(Assignment assignment, CancellationToken cancel)
    {
        var (position, tombstones) = (_removedUsers.CurrentPosition, _removedUsers.FindInHome(assignment.Instance));
        if (tombstones.Any(user => user.IsUnnamed))
        {
            return RemovedUserCleaner.ManualDeletionMessage(assignment, tombstones);
        }

        var (removedKeys, hasRemovedUsers, listed) = (
            tombstones.Select(user => user.Key).ToHashSet(StringComparer.Ordinal),
            false,
            0L
        );
        var error = await new UserLister(context.Hooks).ReadAsync(
            assignment,
            async names =>
            {
                hasRemovedUsers |= removedKeys.Count > 0 && names.Any(name => removedKeys.Contains(UserName.KeyOf(name)));
                var added = names.Where(name => IsNew(assignment, name) && !removedKeys.Contains(UserName.KeyOf(name))).ToList();
                var recentlyRemoved = added.Count > 0 ? RemovedSince(position, assignment.Instance.Component) : [];
                foreach (
                    var batch in added
                        .Where(name => !recentlyRemoved.Contains(UserName.KeyOf(name)))
                        .Chunk(Commands.Limits.WritesInCommand)
                )
                {
                    await AddAsync(assignment.Instance, batch, cancel);
                }

                listed += names.Count;
            },
            cancel
        );
        if (removedKeys.Count > 0 && !hasRemovedUsers && error is null)
        {
            _removedUsers.MarkClean(assignment.Instance, position);
        }

        _due[assignment.Instance] = Stopwatch.GetTimestamp() + (listed * Stopwatch.Frequency / NamesPerSecond);
        return error;
    }

    /// <summary>
    /// Whether the name belongs to a user who still has to be registered. Returns false for an invalid user name.
    /// </summary>
    private bool IsNew(Assignment assignment, string name) =>
        UserName.Parse(name, out _) is { } user
        && context.Session.Store.Users.Get(assignment.Instance.Component, user.Key) is null;

    /// <summary>
    /// Returns the users that were removed after the 'users' hook was started. The hook's output may still include these users.
    /// </summary>
    private HashSet<string> RemovedSince(string position, string component) =>
        State
            .Running.Assignments.ForComponent(component)
            .SelectMany(other => context.Session.Store.Users.Removed(other.Instance.First, position))
            .Select(user => user.Key)
            .ToHashSet(StringComparer.Ordinal);

    private Task AddAsync(InstanceId instance, IEnumerable<string> names, CancellationToken cancel)
    {
        var request = new AddUsersRequest
        {
            Component = instance.Component,
            SkipKnown = true,
            Users = { names.Select(name => new NewUser { Name = name, Instance = $"{instance}" }) },
        };
        return context.Leader.CallAsync<WriteReply>(
            AddMethod,
            request,
            new Actor(context.Session.NodeName, -1, 0),
            DateTime.UtcNow + RequestTimeout,
            cancel
        );
    }
}
