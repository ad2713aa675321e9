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
/// Registers the users that instances on this node have created themselves, as listed by their hook <c>users</c>. Users that the
/// cluster already knows are not moved, so no instance can claim the users of another. A removed user who reappears in an older
/// copy of the data is not registered either.
/// </summary>
internal sealed class RegisteredUsers(AgentParts parts)
{
    private const string AddMethod = "/pryv.v1.Users/AddUsers";

    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Each batch of this many names delays the next listing by a second, so a million users are listed about every 15 minutes.
    /// </summary>
    private const int NamesASecond = 1_000;

    /// <summary>The time of each instance's next listing.</summary>
    private readonly Dictionary<InstanceId, long> _due = [];

    private readonly Dictionary<InstanceId, string> _problems = [];
    private readonly FormerUsers _former = FormerUsers.Of(parts);

    private ClusterState State => parts.Session.Store.Read().State;

    public PeriodicTask Periodic => new("the listing of new users", Pace, RunOnceAsync);

    private async Task RunOnceAsync(CancellationToken cancel)
    {
        foreach (var held in Listing().Where(held => _due.GetValueOrDefault(held.Instance) <= Stopwatch.GetTimestamp()))
        {
            await TryAsync(held, cancel);
        }
    }

    private List<Assignment> Listing() => State.Nodes.Find(parts.Self.Node) is not { } self ? []
        : [.. State.Running.Assignments.All.Where(held => held.Node == self.Id && held.Spec.Hooks.ContainsKey(HookNames.Users) && held.Role != InstanceRole.Follower && RouteTable.IsServing(State, held, self))];

    /// <summary>A failure is retried at the next poll. Each distinct error is logged once.</summary>
    private async Task TryAsync(Assignment held, CancellationToken cancel)
    {
        string? problem;
        try
        {
            problem = await ReadAllAsync(held, cancel);
        }
        catch (RpcException failure) when (!cancel.IsCancellationRequested)
        {
            problem = LostCall.Reason(failure);
        }
        catch (IOException failure)
        {
            problem = failure.Message;
        }

        if (problem is not null && _problems.GetValueOrDefault(held.Instance) != problem)
        {
            parts.Session.Parts.Logger.LogWarning("Could not register the new users of {Instance} with the cluster: {Problem}", held.Instance, problem);
        }

        _problems[held.Instance] = problem ?? "";
    }

    private async Task<string?> ReadAllAsync(Assignment held, CancellationToken cancel)
    {
        var (seen, here) = (_former.Seen, _former.In(held.Instance));
        if (here.Any(user => user.IsUnnamed))
        {
            return FormerUsers.Undeleted(held, here);
        }

        var (former, areThere, listed) = (here.Select(user => user.Key).ToHashSet(StringComparer.Ordinal), false, 0L);
        var problem = await new ListedUsers(parts.Hooks).ReadAsync(
            held,
            async names =>
            {
                areThere |= former.Count > 0 && names.Any(name => former.Contains(UserName.KeyOf(name)));
                var added = names.Where(name => IsNew(held, name) && !former.Contains(UserName.KeyOf(name))).ToList();
                var gone = added.Count > 0 ? GoneSince(seen, held.Instance.Component) : [];
                foreach (var some in added.Where(name => !gone.Contains(UserName.KeyOf(name))).Chunk(Commands.Limits.WritesInCommand))
                {
                    await AddAsync(held.Instance, some, cancel);
                }

                listed += names.Count;
            },
            cancel);
        if (former.Count > 0 && !areThere && problem is null)
        {
            _former.Settle(held.Instance, seen);
        }

        _due[held.Instance] = Stopwatch.GetTimestamp() + (listed * Stopwatch.Frequency / NamesASecond);
        return problem;
    }

    /// <summary>Invalid user names are skipped.</summary>
    private bool IsNew(Assignment held, string name) =>
        UserName.Parse(name, out _) is { } user && parts.Session.Store.Users.At(held.Instance.Component, user.Key) is null;

    /// <summary>
    /// Returns the users that were removed after the listing started. The hook may have listed them before their removal.
    /// </summary>
    private HashSet<string> GoneSince(string seen, string component) =>
        State.Running.Assignments.Of(component).SelectMany(other => parts.Session.Store.Users.Former(other.Instance.First, seen)).Select(user => user.Key).ToHashSet(StringComparer.Ordinal);

    private Task AddAsync(InstanceId instance, IEnumerable<string> names, CancellationToken cancel)
    {
        var request = new AddUsersRequest { Component = instance.Component, SkipKnown = true, Users = { names.Select(name => new NewUser { Name = name, Instance = $"{instance}" }) } };
        return parts.Leader.CallAsync<WriteReply>(AddMethod, request, new Actor(parts.Session.NodeName, -1, 0), DateTime.UtcNow + Patience, cancel);
    }
}
