using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;
using Pryvd.Operations.Work;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>Asks other nodes for what only they know about the replicas of users.</summary>
internal sealed class UserReplicaQueries(ClusterSession session)
{
    private const int MaxPartsShown = 20;

    private static readonly TimeSpan DateTimeout = TimeSpan.FromSeconds(3);

    private ClusterState State => session.Store.Read().State;

    /// <summary>
    /// Returns, by id, the cluster time up to which each replica has its user's writes. A replica is left out if it is not
    /// complete or its node does not answer.
    /// </summary>
    public async Task<Dictionary<string, long>> DateAsync(IEnumerable<UserReplica> replicas, CancellationToken cancel)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(DateTimeout);
        var results = await Task.WhenAll(
            from onInstance in replicas.GroupBy(replica => replica.Instance)
            let node = NodeOf(onInstance.Key)
            where node is not null
            let asked = new UserReplicaIds { Ids = { onInstance.Select(replica => replica.Id) } }
            select CallAsync(node, new DataCall { DateUserReplicas = asked }, timeout.Token)
        );
        return results
            .Select(result => result.Reply?.UserReplicas)
            .OfType<UserReplicaTimes>()
            .SelectMany(times => times.DataMs)
            .ToDictionary(StringComparer.Ordinal);
    }

    /// <summary>Rejects a part that the application does not list, because its export could then contain all of the user's data.</summary>
    public async Task RequirePartAsync(User user, string part, CancellationToken cancel)
    {
        if (NodeOf(user.Instance) is not { } node)
        {
            throw Errors.Conflict(
                $"{user.Instance} is down, so the parts of {user.Name}'s data are not known. Nothing was changed."
            );
        }

        if (State.Running.Assignments.ServingOf(user.Instance)?.Spec.Hooks.ContainsKey(HookNames.UserParts) != true)
        {
            throw Errors.Conflict(
                $"{user.Component} has no hook '{HookNames.UserParts}', so it knows no parts of a user's data. Add that hook, or "
                    + "replicate all data without --part."
            );
        }

        var asked = new UserKey { Component = user.Component, Key = user.Key };
        var result = await CallAsync(node, new DataCall { ListUserParts = asked }, cancel);
        if (result.Reply?.UserParts is not { Names: var known })
        {
            var reason = result.Failure is { } failure ? ConnectionFailure.Reason(failure) : "no answer in time";
            throw Errors.Conflict($"{user.Instance} could not list the parts of {user.Name}'s data: {reason}");
        }

        if (!known.Contains(part))
        {
            var listed = string.Join(", ", known.Take(MaxPartsShown).Select(name => Clip.To(name, Names.MaxName)));
            throw Errors.Invalid(
                $"The data of {user.Name} has no part '{Clip.To(part, Names.MaxName)}'. "
                    + $"{user.Instance} lists {(known.Count == 0 ? "none" : listed)}."
            );
        }
    }

    private Node? NodeOf(InstanceId instance) =>
        State.Running.Assignments.ServingOf(instance) is { } assignment
        && State.Nodes.Find(assignment.Node) is { IsRemoved: false, IsUnresponsive: false } node
            ? node
            : null;

    /// <summary>Each call has an id of its own, because a node cancels a stream when another one for the same purpose opens.</summary>
    private Task<SourceResult> CallAsync(Node node, DataCall call, CancellationToken cancel) =>
        new HomeSource(session, node, what => new StreamOpening { What = what, Replica = $"{Guid.NewGuid():N}" }).CallAsync(
            call,
            cancel
        );
}
