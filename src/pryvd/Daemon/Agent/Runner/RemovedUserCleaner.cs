using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;
using Pryvd.Store;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Deletes leftover data of removed users. An instance has such data if it was restored from an older copy or was offline during
/// the removal. Progress is stored in the data folder's marker file, so it is copied with the data.
/// </summary>
/// <param name="userLocks">Ensures that only one hook at a time runs for each user.</param>
/// <param name="logger">Receives warnings when a user's data is lost.</param>
internal sealed class RemovedUserCleaner(
    StateStore store,
    AgentPaths paths,
    UserLocks userLocks,
    HookRunner hooks,
    ILogger logger
)
{
    /// <summary>Time allowed for nodes to delete a user's old data after the deletion is committed to the log.</summary>
    private const long SettledAfterMs = 60_000;

    private const int MaxNamesShown = 5;

    private ClusterState State => store.Read().State;

    public static RemovedUserCleaner Create(AgentContext context) =>
        new(context.Session.Store, context.Self.Paths, context.UserLocks, context.Hooks, context.Session.Context.Logger);

    /// <summary>The Raft log position up to which this node knows which users were removed.</summary>
    public string CurrentPosition => UserTombstoneRow.Position(State.Cluster!.Epoch, store.Applied);

    /// <summary>Returns the removed users whose data may still be in the instance's data folder, without duplicates.</summary>
    /// <exception cref="IOException">The data folder's marker file cannot be read.</exception>
    public IReadOnlyList<UserTombstone> FindInHome(InstanceId instance) => UsersOf(instance)?.UsersToDelete ?? [];

    /// <summary>Whether the instance must run its 'delete' hook for removed users before it serves requests.</summary>
    /// <exception cref="IOException">The data folder's marker file cannot be read.</exception>
    public bool MustDeleteBeforeServing(Assignment assignment) =>
        assignment.Spec.KeepsData
        && assignment.Role != InstanceRole.Follower
        && assignment.Spec.Hooks.ContainsKey(HookNames.Delete)
        && !TryMarkClean(assignment.Instance.Parent);

    /// <summary>
    /// Checks that the data folder has no data of removed users, and notes this in the folder's metadata file. Without that note,
    /// users created later could be mistaken for removed ones.
    /// </summary>
    /// <returns>Whether the folder is free of removed users' data.</returns>
    /// <exception cref="IOException">The data folder's marker file cannot be read or written.</exception>
    public bool TryMarkClean(InstanceId instance)
    {
        var position = CurrentPosition;
        if (FindInHome(instance).Count > 0)
        {
            return false;
        }

        MarkClean(instance, position);
        return true;
    }

    /// <summary>Whether a new user of the instance has the same name as a removed user whose data is still present.</summary>
    private bool HasReusedNames(InstanceId instance) =>
        UsersOf(instance) is { } homeUsers && homeUsers.UsersToDelete.Any(homeUsers.IsNameReused);

    /// <summary>
    /// Deletes the data of removed users by running the component's 'delete' hook. The instance must be running.
    /// </summary>
    /// <returns>An error, or null if all the data was deleted.</returns>
    public async Task<string?> DeleteAsync(Assignment assignment, CancellationToken cancel)
    {
        try
        {
            var position = CurrentPosition;
            if (UsersOf(assignment.Instance.Parent) is not { } homeUsers)
            {
                return null;
            }

            var reached = CleanUpTo(homeUsers, position);
            var (toDelete, unnamed) = (
                homeUsers.UsersToDelete.Where(user => !user.IsUnnamed).ToList(),
                homeUsers.UsersToDelete.FirstOrDefault(user => user.IsUnnamed)
            );
            if (unnamed is not null && await ListAsync(assignment, homeUsers, unnamed, toDelete, cancel) is { } unlisted)
            {
                return unlisted;
            }

            foreach (var user in toDelete)
            {
                if (await DeleteAsync(assignment, homeUsers, user, cancel) is { } error)
                {
                    return error;
                }
            }

            Write(assignment.Instance.Parent, homeUsers, homeUsers.MarkerAfterCleanup(reached, position));
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }

    /// <summary>
    /// Checks a running instance for data of removed users. Runs periodically, because a node that was offline during a removal
    /// learns of the removal late.
    /// </summary>
    /// <param name="mayHaveNewUsers">
    /// Whether the instance may have gained users. If so, the file that identifies its data folder is rewritten.
    /// </param>
    /// <param name="suspend">Takes the instance out of service until the data is deleted.</param>
    /// <returns>
    /// An error message if the cleanup failed, an empty string if it is complete, or null if it is still pending.
    /// </returns>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public async Task<string?> ReconcileAsync(
        Assignment assignment,
        bool mayHaveNewUsers,
        Action<InstanceId> suspend,
        CancellationToken cancel
    )
    {
        var position = CurrentPosition;
        if (FindInHome(assignment.Instance) is not { Count: > 0 } here)
        {
            return AdvanceMarker(assignment.Instance, position, mayHaveNewUsers) ? "" : null;
        }

        var (canDelete, isPrimary) = (
            assignment.Spec.Hooks.ContainsKey(HookNames.Delete),
            assignment.Role != InstanceRole.Follower
        );
        if (isPrimary && canDelete && HasReusedNames(assignment.Instance))
        {
            // Suspend the instance, so that the new user cannot access the data of the removed user with the same name.
            suspend(assignment.Instance);
            return null;
        }

        MarkServing(assignment.Instance, position, mayHaveNewUsers);

        // Only the primary replica can delete user data. A follower checks again if it becomes the primary.
        if (!isPrimary)
        {
            return "";
        }

        return canDelete ? await DeleteAsync(assignment, cancel) : ManualDeletionMessage(assignment, here);
    }

    /// <summary>Tells the operator to delete user data manually, for a component without a 'delete' hook.</summary>
    public static string ManualDeletionMessage(Assignment assignment, IReadOnlyList<UserTombstone> users) =>
        $"{assignment.Instance} has data of {FormatNames(users)}, who had been removed or moved to another instance. "
        + $"{assignment.Instance.Component} has no delete hook, so you must delete that data manually";

    /// <summary>Checks whether data that is about to be restored or reused still contains removed users.</summary>
    /// <param name="marker">The metadata file of the data, which shows how old the data is. Null if the age is unknown.</param>
    /// <returns>
    /// Problem says why the data must not be used. If there is no problem, Notice may warn about reused user names. Both are
    /// empty if there is nothing to report.
    /// </returns>
    public (string Problem, string Notice) Check(Assignment assignment, HomeMarker? marker)
    {
        var homeUsers = UsersOf(
            assignment.Instance,
            (marker ?? HomeMarker.Create("", assignment, default)) with
            {
                IsReturned = true,
            }
        );
        var (reusedNames, isForgotten) = (
            homeUsers.UsersToDelete.Where(homeUsers.IsNameReused).ToList(),
            homeUsers.UsersToDelete.Any(user => user.IsUnnamed)
        );
        var (canDelete, canList) = (
            assignment.Spec.Hooks.ContainsKey(HookNames.Delete),
            assignment.Spec.Hooks.ContainsKey(HookNames.Users)
        );
        if (!isForgotten && reusedNames.Count == 0)
        {
            return ("", "");
        }

        if (marker is null)
        {
            var risk =
                reusedNames.Count > 0
                    ? $"its data of {FormatNames(reusedNames)} may belong to a previous owner of the name"
                    : $"the cluster no longer records all users who were removed from {assignment.Instance}";
            return ("the age of the data is unknown, and " + $"{risk}", "");
        }

        if (isForgotten && (marker.Given.Length == 0 || !canDelete || !canList))
        {
            var missingHooks =
                canDelete && canList
                    ? ""
                    : $", and without the 'users' and 'delete' hooks of {assignment.Instance.Component} their data cannot be "
                        + "deleted before the instance serves requests";
            return (
                "the data is too old: the cluster no longer knows which users have since been removed from "
                    + $"{assignment.Instance}{missingHooks}",
                ""
            );
        }

        if (reusedNames.Count == 0)
        {
            return ("", "");
        }

        return canDelete
            ? (
                "",
                $"it has no data of {FormatNames(reusedNames)}: the data under that name belongs to a previous owner of "
                    + "the name, and that data will be deleted"
            )
            : (
                $"its data of {FormatNames(reusedNames)} belongs to a previous owner of the name. "
                    + $"{assignment.Instance.Component} has no delete hook that could delete that data before the instance "
                    + "serves requests. Move these users to another instance or remove them first",
                ""
            );
    }

    /// <summary>
    /// Creates the marker file for a data folder whose age an operator has stated. Users removed before that time are assumed not
    /// to be in the data.
    /// </summary>
    /// <param name="time">When the data was last up to date, in cluster time.</param>
    public HomeMarker MarkerAsOf(Assignment assignment, DateTimeOffset time) =>
        HomeMarker.Create(State.Cluster!.Id, assignment, time) with
        {
            Left = store
                .Users.Removed(UserStorage.HomeOf(State, assignment.Instance), "")
                .LastOrDefault(user => user.TimeMs <= time.ToUnixTimeMilliseconds())
                ?.RemovedAt
                ?? "",
        };

    /// <summary>Records in the data folder's metadata file that the folder no longer contains data of removed users.</summary>
    /// <param name="position">
    /// The value of <see cref="CurrentPosition"/>, read before the component was asked for its list of users.
    /// </param>
    /// <exception cref="IOException">The write failed.</exception>
    public void MarkClean(InstanceId instance, string position)
    {
        if (UsersOf(instance) is { } homeUsers)
        {
            Write(instance, homeUsers, homeUsers.MarkerAfterCleanup(CleanUpTo(homeUsers, position), position));
        }
    }

    /// <summary>
    /// Records in the data folder how far the data of removed users has been deleted, as a Raft log position. The position stops
    /// before any user whose data a job still keeps. Called when <see cref="FindInHome"/> finds nothing to delete.
    /// </summary>
    /// <param name="position">
    /// The log position (<see cref="CurrentPosition"/>), read before the data folder was searched for data of removed users.
    /// </param>
    /// <param name="mayHaveNewUsers">
    /// Whether the instance may have gained users. If so, the file that identifies its data folder is rewritten.
    /// </param>
    /// <returns>Whether the data folder's metadata file now says that the data of all removed users has been deleted.</returns>
    private bool AdvanceMarker(InstanceId instance, string position, bool mayHaveNewUsers)
    {
        if (UsersOf(instance) is not { } homeUsers)
        {
            return true;
        }

        // Skips recently removed users, because their data may still be in the folder. Moving a user keeps the old data for a
        // while, and 'user remove' does not delete the data.
        var settledMs = State.TimeMs - SettledAfterMs;
        var settled = homeUsers.Removed.TakeWhile(user => user.TimeMs < settledMs && !IsRetainedByJob(user)).ToList();
        Write(
            instance,
            homeUsers,
            homeUsers.MarkerAfterCleanup(settled.LastOrDefault()?.RemovedAt ?? "", position),
            mayHaveNewUsers
        );
        return settled.Count == homeUsers.Removed.Count;
    }

    /// <summary>
    /// Records in the data folder's marker file that the folder is in use although it still has data of removed users.
    /// </summary>
    /// <param name="position">
    /// The log position (<see cref="CurrentPosition"/>), read before calling <see cref="HasReusedNames"/>.
    /// </param>
    /// <param name="mayHaveNewUsers">
    /// Whether the instance may have gained users. If so, the file that identifies its data folder is rewritten.
    /// </param>
    private void MarkServing(InstanceId instance, string position, bool mayHaveNewUsers)
    {
        if (UsersOf(instance) is { } homeUsers)
        {
            Write(instance, homeUsers, homeUsers.MarkerAfterServing(position), mayHaveNewUsers);
        }
    }

    private async Task<string?> DeleteAsync(
        Assignment assignment,
        HomeUsers homeUsers,
        UserTombstone user,
        CancellationToken cancel
    )
    {
        using var userLock = await userLocks.EnterAsync(assignment.Instance.First.Parent, user.Name, cancel);
        var variables = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            [InstanceVariables.User] = user.Name,
            [InstanceVariables.Since] = "",
            [InstanceVariables.Part] = "",
        };
        if (!homeUsers.ShouldDelete(user))
        {
            return null;
        }

        // Followers may be waiting for this primary to become healthy. One that lacks the deletion repeats it if it is promoted.
        if ((assignment.Parent ?? assignment).Spec.IsSynchronous)
        {
            variables[PostgresReplicas.LocalCommits.Name] = PostgresReplicas.LocalCommits.Value;
        }

        if (homeUsers.IsNameReused(user))
        {
            logger.LogWarning(
                "{Instance} is deleting the data of a removed user named {User}. The current user {User} has the same "
                    + "name, so that user's writes to this instance are lost too, unless a newer copy contains them",
                assignment.Instance,
                user.Name,
                user.Name
            );
        }

        return (await hooks.RunAsync(assignment, HookNames.Delete, variables, readsOutput: false, cancel)).Error;
    }

    /// <summary>
    /// Finds removed users whose names the cluster has discarded. The 'users' hook lists everyone with data in the instance.
    /// Anyone that the cluster does not place in this instance counts as removed.
    /// </summary>
    private async Task<string?> ListAsync(
        Assignment assignment,
        HomeUsers homeUsers,
        UserTombstone unnamed,
        List<UserTombstone> into,
        CancellationToken cancel
    )
    {
        if (!assignment.Spec.Hooks.ContainsKey(HookNames.Users))
        {
            return "the data is too old: the cluster no longer knows which users have since been removed. Add the 'users' "
                + $"hook to the file of {assignment.Instance.Component} so that these users can be found, or restore a newer "
                + "backup";
        }

        return await new UserLister(hooks).ReadAsync(
            assignment,
            names =>
            {
                into.AddRange(
                    names.Select(name => homeUsers.Named(unnamed, UserName.KeyOf(name), name)).Where(homeUsers.ShouldDelete)
                );
                return Task.CompletedTask;
            },
            cancel
        );
    }

    private HomeUsers? UsersOf(InstanceId instance) =>
        HomeMarker.Read(paths.Home(instance)) is { } marker ? UsersOf(instance, marker.AdjustForOldDisk(DiskOf(instance))) : null;

    /// <summary>
    /// If the instance's node restarted from an older disk image, returns the record of that event. Otherwise returns null.
    /// </summary>
    private OldDisk? DiskOf(InstanceId instance) =>
        State.Running.Assignments.Find(instance) is { } assignment ? State.Nodes.Find(assignment.Node)?.OldDisk : null;

    private HomeUsers UsersOf(InstanceId instance, HomeMarker marker)
    {
        // A clone starts with a copy of another instance's data, and no job deletes removed users from it. So treat it like
        // restored data, and check it against the users of the original instance. The same holds for a copy in a namespace.
        var origin = InstanceId.TryParse(marker.CopiedFrom ?? "", out var copied) && IsCopyOf(copied) ? copied : instance;
        var (users, first) = (store.Users, UserStorage.HomeOf(State, origin));
        return new HomeUsers(
            Clones.OriginOf(State, origin) == instance ? marker : marker with { IsReturned = true },
            UserStorage.IsElsewhere(State, instance) ? [] : users.Removed(first, marker.Left),
            key => users.Get(first.Component, key),
            key => State.UserReplicas.Find(first.Component, key, first.Ordinal) is not null
        );

        // An instance can write its own marker, and must not learn the users of any other component that way.
        bool IsCopyOf(InstanceId other) =>
            State.Backups.ContainsKey(CopiedData.KeyOf(other.Component, Clones.OriginalOf(State, instance.Component)));
    }

    /// <summary>
    /// Writes the data folder's metadata file, but only when necessary, to save disk writes. It is necessary if users were added
    /// or removed, if the "restored data" flag has changed, or if a new user has the name of a removed user.
    /// </summary>
    private void Write(InstanceId instance, HomeUsers homeUsers, HomeMarker next, bool mayHaveNewUsers = false)
    {
        if (
            mayHaveNewUsers
            || next.IsReturned != homeUsers.Marker.IsReturned
            || next.Left != homeUsers.Marker.Left
            || homeUsers.Removed.Any(homeUsers.IsNameReused)
        )
        {
            next.Write(paths.Home(instance));
        }
    }

    /// <summary>
    /// Returns the log position up to which all removed users have been deleted from the data folder. This is the current
    /// position, unless a job is still keeping one user's data.
    /// </summary>
    private string CleanUpTo(HomeUsers homeUsers, string position) =>
        homeUsers.Removed.FirstOrDefault(IsRetainedByJob) is { } retained
            ? homeUsers.Removed.TakeWhile(user => user != retained).LastOrDefault()?.RemovedAt ?? ""
            : position;

    private bool IsRetainedByJob(UserTombstone user)
    {
        var (own, copy) = (UserEvent.SubjectOf(user.Instance.Component, user.Key), UserEvent.CopyOf(user.Instance, user.Key));
        return State.Jobs.Values.Any(job => job.IsOpen && (job.Subjects.Contains(own) || job.Subjects.Contains(copy)));
    }

    private static string FormatNames(IReadOnlyList<UserTombstone> users)
    {
        var more = users.Count > MaxNamesShown ? $" and {users.Count - MaxNamesShown} more" : "";
        return $"{string.Join(", ", users.Take(MaxNamesShown).Select(user => user.Name))}{more}";
    }
}
