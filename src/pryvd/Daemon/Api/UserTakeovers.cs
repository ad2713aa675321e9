using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Sessions;
using User = Pryvd.Model.Users.User;

namespace Pryvd.Api;

/// <summary>Plans the takeover by replicas for the users of an instance that is down.</summary>
internal sealed class UserTakeovers(ClusterSession session)
{
    private ClusterState State => session.Store.Read().State;

    /// <summary>Returns the users of an instance that have a replica of all their data.</summary>
    public List<User> UsersWithReplicas(InstanceId instance) =>
        [
            .. State
                .UserReplicas.All.Where(replica => replica.Component == instance.Component && replica.Part.Length == 0)
                .DistinctBy(replica => replica.Key)
                .Select(replica => session.Store.Users.Get(replica.Component, replica.Key))
                .OfType<User>()
                .Where(user => user.Instance == instance),
        ];

    /// <summary>Chooses a replica for each user who has one that can take over.</summary>
    public async Task<List<UserPromotion>> PlanAsync(
        IReadOnlyList<User> users,
        InstanceId? to,
        long newerThanMs,
        CancellationToken cancel
    )
    {
        var replicas = users.SelectMany(user => UserReplicaRules.LastCopies(State, user));
        var times = await new UserReplicaQueries(session).DateAsync(replicas, cancel);
        var state = State;
        return
        [
            .. users
                .Select(user => UserPromotion.Choose(state, user, to, times))
                .OfType<UserPromotion>()
                .Where(promotion => promotion.DataMs > newerThanMs),
        ];
    }

    /// <summary>Runs on the leader. Returns the command that starts the jobs, and what the operator must know.</summary>
    /// <param name="user">The only user who is taken over, or null for all users of the instance.</param>
    public async Task<(StartJobs Command, List<string> Notes)> StartAsync(
        InstanceId source,
        User? user,
        MoveUserRequest request,
        CancellationToken cancel
    )
    {
        if (UserReplicaRules.IsServing(State, source))
        {
            throw Errors.Conflict($"{source} is healthy, so its users can move without a loss. Leave out --accept-loss.");
        }

        if (CommandVersions.FindNodeBehind(State, FeatureVersions.UserReplicaTakeovers) is { } behind)
        {
            throw Errors.Conflict(
                $"{source} is down, and no replica can take over while {behind.Name} has an older pryvd. Upgrade that node, or "
                    + "decommission it if it is lost."
            );
        }

        InstanceId? to = request.To.Length > 0 ? RequestParser.ParseInstance(request.To).First : null;
        var promotions = await PlanAsync(user is null ? UsersWithReplicas(source) : [user], to, request.NewerThanMs, cancel);
        if (promotions.Count == 0)
        {
            throw Errors.Conflict(
                $"{source} is down, and no replica{(to is null ? "" : $" in {to}")} can take over: it must have all of a user's "
                    + "data, be complete, and run. 'pryvd user show' gives the part and the age of each replica."
            );
        }

        var loss = UserPromotion.DescribeLoss(promotions);
        var fenceError = TakeoverFence.FindError(State, source, request.MachineOff);
        if (!request.AcceptLoss)
        {
            throw Errors.Conflict(
                $"{source} is down, so nothing was moved. With --accept-loss, the replica in {promotions[0].To} takes over. {loss}"
                    + (fenceError is null ? "" : $" {fenceError}.")
            );
        }

        if (fenceError is not null)
        {
            throw Errors.Conflict($"Nothing was moved. {fenceError}.");
        }

        List<string> notes = [loss];
        var others = State.UserCounts.GetValueOrDefault(source) - promotions.Count;
        if (user is null && others > 0)
        {
            notes.Add(
                $"{source} keeps {others} of its users, for whom no replica can take over. They need that instance or a restore."
            );
        }

        var jobs = UserTakeoverJob
            .Create(State, promotions, request.MachineOff)
            .Select(job => JobRecords.ToProto(new JobChange(job, [])).Job);
        return (new StartJobs { Jobs = { jobs } }, notes);
    }
}
