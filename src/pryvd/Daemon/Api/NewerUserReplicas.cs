using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;
using JobState = Pryvd.Model.Jobs.JobState;

namespace Pryvd.Api;

/// <summary>
/// Lets the replicas of users take over before their lost instance is restored from older data, which would overwrite them.
/// </summary>
internal sealed class NewerUserReplicas(ClusterSession session, LeaderCalls leader)
{
    private static readonly TimeSpan TakeoverTimeout = TimeSpan.FromMinutes(1);

    private readonly UserTakeovers _takeovers = new(session);

    private ClusterState State => session.Store.Read().State;

    /// <summary>A restore of a stated time or copy returns all users to that data.</summary>
    public static bool ArePreferred(RestoreDataRequest request) =>
        request is { HasAtMs: false, Copy: "" } && (request.Lost || request.Target.Length > 0);

    /// <summary>Returns the users of the instance that have a replica of all their data, if the instance is lost.</summary>
    public List<Model.Users.User> UsersOf(string instance) =>
        InstanceId.TryParse(instance, out var id)
        && State.Running.Assignments.ServingOf(id) is { } assignment
        && LostHome.IsLost(State, assignment)
            ? _takeovers.UsersWithReplicas(id)
            : [];

    public async Task WarnAsync(RestoreDataRequest request, RestorePlan plan, CancellationToken cancel)
    {
        foreach (var copy in plan.Copies)
        {
            var users = UsersOf(copy.Instance);
            var newer = ArePreferred(request) ? await _takeovers.PlanAsync(users, null, copy.TimeMs, cancel) : [];
            var promoted = newer.ConvertAll(promotion => promotion.User);
            if (promoted.Count > 0)
            {
                Warn(
                    $"The replicas of {UserPromotion.NamesOf(promoted)} are newer than the copy of {copy.Instance}, so they take over. "
                        + UserPromotion.DescribeLoss(newer)
                );
            }

            if (users.Except(promoted).ToList() is { Count: > 0 } others)
            {
                Warn(
                    $"The replicas of {UserPromotion.NamesOf(others)} are overwritten with the restored data of {copy.Instance}."
                );
            }

            void Warn(string message) =>
                plan.Warnings.Add(RestorePlanner.Notice(RestoreCodes.UserReplicas, copy.Instance, message));
        }
    }

    /// <summary>Returns once the users belong to the instances of their replicas.</summary>
    /// <exception cref="Grpc.Core.RpcException">A takeover has failed, so the instance must not be restored.</exception>
    public async Task TakeOverAsync(CopyInfo copy, string cause, Actor actor)
    {
        if (await _takeovers.PlanAsync(UsersOf(copy.Instance), null, copy.TimeMs, CancellationToken.None) is not [var first, ..])
        {
            return;
        }

        var request = new MoveUserRequest
        {
            Component = first.User.Component,
            FromOrdinal = first.User.Home,
            AcceptLoss = true,
            NewerThanMs = copy.TimeMs,
            Cause = cause,
        };
        var reply = await leader.CallAsync<WriteReply>(
            UserService.MoveMethod,
            request,
            actor,
            DateTime.MaxValue,
            CancellationToken.None
        );
        using var timeout = new CancellationTokenSource(TakeoverTimeout);
        try
        {
            await foreach (var view in EventFeed.StatesAsync(session, timeout.Token))
            {
                var jobs = reply.Versions.Select(id => view.State.Jobs.GetValueOrDefault(id)).ToList();
                if (jobs.Find(job => job is { State: JobState.Failed or JobState.Cancelled }) is { } failed)
                {
                    throw Errors.Conflict(
                        $"{copy.Instance} was not restored, because its users' replicas did not take over: {failed.Message}"
                    );
                }

                if (jobs.TrueForAll(job => job is { Step: not UserTakeoverJob.CheckStep }))
                {
                    return;
                }
            }
        }
        catch (OperationCanceledException)
        {
            throw Errors.Conflict(
                $"{copy.Instance} was not restored, because its users' replicas have not taken over yet. Run the command again "
                    + $"when job {reply.Versions[^1]} has ended."
            );
        }
    }
}
