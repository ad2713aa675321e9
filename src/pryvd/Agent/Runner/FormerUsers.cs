using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;
using Pryvd.Store;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Deletes the data of users who were removed from an instance but may still be in its home, because the home was restored from
/// an older copy or was offline at the time. The home's marker records how far the cleanup has got, and is part of every copy.
/// </summary>
/// <param name="turns">Serializes the hooks for each user.</param>
/// <param name="logger">Receives warnings about data that users lose.</param>
internal sealed class FormerUsers(StateStore store, AgentPaths paths, UserTurns turns, HookRunner hooks, ILogger logger)
{
    /// <summary>
    /// Nodes delete users' copies and previous homes shortly after the log says so. This is the margin for that delay.
    /// </summary>
    private const long SettledAfterMs = 60_000;

    private const int MostNamed = 5;

    private ClusterState State => store.Read().State;

    public static FormerUsers Of(AgentParts parts) => new(parts.Session.Store, parts.Self.Paths, parts.Turns, parts.Hooks, parts.Session.Parts.Logger);

    /// <summary>The log position up to which this node knows about removed users.</summary>
    public string Seen => FormerUserRow.Position(State.Cluster!.Epoch, store.Applied);

    /// <summary>Returns the removed users whose data may be in the home, without duplicates.</summary>
    /// <exception cref="IOException">The marker cannot be read.</exception>
    public IReadOnlyList<FormerUser> In(InstanceId instance) => PeopleOf(instance)?.Strangers ?? [];

    /// <summary>
    /// Whether the home has data of removed users that this assignment's program can delete, and must delete before it serves.
    /// </summary>
    /// <exception cref="IOException">The marker cannot be read.</exception>
    public bool AreIn(Assignment order) => order.Spec.KeepsData && order.Role != InstanceRole.Follower && order.Spec.Hooks.ContainsKey(HookNames.Delete) && !TrySettle(order.Instance.Whole);

    /// <summary>
    /// If the home has no data of removed users, records that in the marker, so that later users are not mistaken for removed
    /// ones.
    /// </summary>
    /// <returns>Whether the home is clean.</returns>
    /// <exception cref="IOException">The marker cannot be read or written.</exception>
    public bool TrySettle(InstanceId instance)
    {
        var seen = Seen;
        if (In(instance).Count > 0)
        {
            return false;
        }

        Settle(instance, seen);
        return true;
    }

    /// <summary>Whether a removed user's name now belongs to another user of the instance, who must not see that data.</summary>
    private bool AreMistaken(InstanceId instance) => PeopleOf(instance) is { } people && people.Strangers.Any(people.IsGivenAnew);

    /// <summary>Deletes the data of removed users with the component's delete hook. The instance must be running.</summary>
    /// <returns>An error, or null if all of their data was deleted.</returns>
    public async Task<string?> DeleteAsync(Assignment order, CancellationToken cancel)
    {
        try
        {
            var seen = Seen;
            if (PeopleOf(order.Instance.Whole) is not { } people)
            {
                return null;
            }

            var reached = Reached(people, seen);
            var (strangers, unnamed) = (people.Strangers.Where(user => !user.IsUnnamed).ToList(), people.Strangers.FirstOrDefault(user => user.IsUnnamed));
            if (unnamed is not null && await ListAsync(order, people, unnamed, strangers, cancel) is { } unlisted)
            {
                return unlisted;
            }

            foreach (var user in strangers)
            {
                if (await DeleteAsync(order, people, user, cancel) is { } problem)
                {
                    return problem;
                }
            }

            Write(order.Instance.Whole, people, people.Free(reached, seen));
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }

    /// <summary>
    /// The periodic check of a serving instance. A node that was offline when a user was removed may only learn of it now.
    /// </summary>
    /// <param name="hasNew">Whether users may have been added.</param>
    /// <param name="holdBack">Takes the instance out of service until the data is deleted.</param>
    /// <returns>An error; an empty string if nothing is left to do; or null while the cleanup is pending.</returns>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public async Task<string?> LookAsync(Assignment held, bool hasNew, Action<InstanceId> holdBack, CancellationToken cancel)
    {
        var seen = Seen;
        if (In(held.Instance) is not { Count: > 0 } here)
        {
            return Follow(held.Instance, seen, hasNew) ? "" : null;
        }

        var (canDelete, leads) = (held.Spec.Hooks.ContainsKey(HookNames.Delete), held.Role != InstanceRole.Follower);
        if (leads && canDelete && AreMistaken(held.Instance))
        {
            // The name's current owner must neither read nor write that data.
            holdBack(held.Instance);
            return null;
        }

        Serve(held.Instance, seen, hasNew);

        // Only a primary can delete. A follower checks again if it is promoted.
        if (!leads)
        {
            return "";
        }

        return canDelete ? await DeleteAsync(held, cancel) : Undeleted(held, here);
    }

    /// <summary>The message for the operator if the component has no delete hook.</summary>
    public static string Undeleted(Assignment held, IReadOnlyList<FormerUser> users) =>
        $"{held.Instance} has data of {Named(users)}, who had left; {held.Instance.Component} has no delete hook, so delete that data manually";

    /// <summary>Checks a copy that is about to become the home for data of removed users.</summary>
    /// <param name="marker">Gives the age of the copy. Null if that is unknown.</param>
    /// <returns>The reason why the copy must not be used, or else a notice about users whose names carry a previous owner's data.
    /// Both are empty if there is nothing to report.</returns>
    public (string Problem, string Notice) Check(Assignment held, HomeMarker? marker)
    {
        var people = PeopleOf(held.Instance, (marker ?? HomeMarker.Of("", held, default)) with { IsReturned = true });
        var (mistaken, isForgotten) = (people.Strangers.Where(people.IsGivenAnew).ToList(), people.Strangers.Any(user => user.IsUnnamed));
        var (canDelete, canList) = (held.Spec.Hooks.ContainsKey(HookNames.Delete), held.Spec.Hooks.ContainsKey(HookNames.Users));
        if (!isForgotten && mistaken.Count == 0)
        {
            return ("", "");
        }

        if (marker is null)
        {
            return ($"its age is unknown, and {(mistaken.Count > 0 ? $"its data of {Named(mistaken)} may belong to a previous owner of the name" : $"the cluster does not remember all users who have left {held.Instance}")}", "");
        }

        if (isForgotten && (marker.Given.Length == 0 || !canDelete || !canList))
        {
            return ($"it is so old that the cluster does not remember who has left {held.Instance} since{(canDelete && canList ? "" : $", and without the hooks users and delete in the file of {held.Instance.Component} their data cannot be deleted before it serves")}", "");
        }

        if (mistaken.Count == 0)
        {
            return ("", "");
        }

        return canDelete
            ? ("", $"it has no data of {Named(mistaken)}: the data under that name belongs to a previous owner of the name and will be deleted")
            : ($"its data of {Named(mistaken)} belongs to a previous owner of the name, and {held.Instance.Component} has no delete hook to delete that data before it serves. Move these users to another instance or remove them first", "");
    }

    /// <summary>Creates the marker for a copy whose age an operator has specified.</summary>
    /// <param name="moment">The time of the copy, in cluster time.</param>
    public HomeMarker MarkerAsOf(Assignment held, DateTimeOffset moment) => HomeMarker.Of(State.Cluster!.Id, held, moment) with
    {
        Left = store.Users.Former(held.Instance.First, "").LastOrDefault(user => user.TimeMs <= moment.ToUnixTimeMilliseconds())?.Left ?? "",
    };

    /// <summary>Records in the marker that the home no longer has data of removed users.</summary>
    /// <param name="seen">The value of <see cref="Seen"/> from before the component was queried.</param>
    /// <exception cref="IOException">The write failed.</exception>
    public void Settle(InstanceId instance, string seen)
    {
        if (PeopleOf(instance) is { } people)
        {
            Write(instance, people, people.Free(Reached(people, seen), seen));
        }
    }

    /// <summary>
    /// Advances the marker of a serving home past the removed users whose data the component has deleted. It stops at a user of
    /// whom a job keeps a copy there. Called when <see cref="In"/> finds no users.
    /// </summary>
    /// <param name="seen">The value of <see cref="Seen"/> from before that call.</param>
    /// <param name="hasNew">Whether users may have been added.</param>
    /// <returns>Whether the marker now covers all removed users.</returns>
    private bool Follow(InstanceId instance, string seen, bool hasNew)
    {
        if (PeopleOf(instance) is not { } people)
        {
            return true;
        }

        // The data of users who leave later stays, as in any other home: a move retains it for a while, and 'user remove' leaves
        // it in place.
        var settledMs = State.TimeMs - SettledAfterMs;
        var settled = people.Left.TakeWhile(user => user.TimeMs < settledMs && !IsKept(user)).ToList();
        Write(instance, people, people.Free(settled.LastOrDefault()?.Left ?? "", seen), hasNew);
        return settled.Count == people.Left.Count;
    }

    /// <summary>
    /// Records which users write to a serving home, although the data of removed users cannot all be deleted yet.
    /// </summary>
    /// <param name="seen">The value of <see cref="Seen"/> from before the call of <see cref="AreMistaken"/>.</param>
    /// <param name="hasNew">Whether users may have been added.</param>
    private void Serve(InstanceId instance, string seen, bool hasNew)
    {
        if (PeopleOf(instance) is { } people)
        {
            Write(instance, people, people.Served(seen), hasNew);
        }
    }

    private async Task<string?> DeleteAsync(Assignment order, HomePeople people, FormerUser user, CancellationToken cancel)
    {
        using var turn = await turns.EnterAsync(order.Instance.First.Whole, user.Name, cancel);
        var about = new Dictionary<string, string>(StringComparer.Ordinal) { [InstanceVariables.User] = user.Name, [InstanceVariables.Since] = "", [InstanceVariables.Part] = "" };
        if (!people.IsStranger(user))
        {
            return null;
        }

        if (people.IsGivenAnew(user))
        {
            logger.LogWarning("The data that {Instance} has under the name {User} belongs to a previous owner of the name and is being deleted; anything that {User} has written there since is lost, unless a newer copy has it", order.Instance, user.Name, user.Name);
        }

        return (await hooks.RunAsync(order, HookNames.Delete, about, readsOutput: false, cancel)).Problem;
    }

    /// <summary>
    /// If the cluster has forgotten who was removed, every listed user whom it does not know in this instance counts as removed.
    /// </summary>
    private async Task<string?> ListAsync(Assignment order, HomePeople people, FormerUser unnamed, List<FormerUser> into, CancellationToken cancel)
    {
        if (!order.Spec.Hooks.ContainsKey(HookNames.Users))
        {
            return $"its data is so old that the cluster does not remember who has left since. Add the hook users to the file of {order.Instance.Component} so that they can be found, or restore a newer backup";
        }

        return await new ListedUsers(hooks).ReadAsync(
            order,
            names =>
            {
                into.AddRange(names.Select(name => people.Named(unnamed, UserName.KeyOf(name), name)).Where(people.IsStranger));
                return Task.CompletedTask;
            },
            cancel);
    }

    private HomePeople? PeopleOf(InstanceId instance) => HomeMarker.Read(paths.Home(instance)) is { } marker ? PeopleOf(instance, marker.On(DiskOf(instance))) : null;

    /// <summary>Returns the old disk with which the instance's node restarted, or null.</summary>
    private OldDisk? DiskOf(InstanceId instance) => State.Running.Assignments.Find(instance) is { } held ? State.Nodes.Find(held.Node)?.OldDisk : null;

    private HomePeople PeopleOf(InstanceId instance, HomeMarker marker)
    {
        var (users, first) = (store.Users, instance.First);
        return new HomePeople(marker, users.Former(first, marker.Left), key => users.At(first.Component, key), key => State.UserReplicas.Find(first.Component, key, first.Ordinal) is not null);
    }

    /// <summary>
    /// To save writes, the marker is updated only when users are added or removed, when its restored flag changes, or when a name
    /// was reused.
    /// </summary>
    private void Write(InstanceId instance, HomePeople people, HomeMarker next, bool hasNew = false)
    {
        if (hasNew || next.IsReturned != people.Marker.IsReturned || next.Left != people.Marker.Left || people.Left.Any(people.IsGivenAnew))
        {
            next.Write(paths.Home(instance));
        }
    }

    /// <summary>
    /// Returns the log position up to which the home is clean: the current one, or the one before the first user of whom a job
    /// keeps a copy.
    /// </summary>
    private string Reached(HomePeople people, string seen) =>
        people.Left.FirstOrDefault(IsKept) is { } kept ? people.Left.TakeWhile(user => user != kept).LastOrDefault()?.Left ?? "" : seen;

    private bool IsKept(FormerUser user)
    {
        var (own, copy) = (UserEvent.SubjectOf(user.Instance.Component, user.Key), UserEvent.CopyOf(user.Instance, user.Key));
        return State.Jobs.Values.Any(job => job.IsOpen && (job.Subjects.Contains(own) || job.Subjects.Contains(copy)));
    }

    private static string Named(IReadOnlyList<FormerUser> users) => $"{string.Join(", ", users.Take(MostNamed).Select(user => user.Name))}{(users.Count > MostNamed ? $" and {users.Count - MostNamed} more" : "")}";
}
