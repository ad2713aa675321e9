using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;

namespace Pryvd.Commands;

/// <summary>
/// Assigns users to instances and removes users. Each command contains many users, so that a million users can be added in
/// minutes.
/// </summary>
internal static class UserCommands
{
    /// <summary>
    /// Adds users. The reply contains the instance number for each user. If the user already existed, instance number n is
    /// encoded as -1 - n.
    /// </summary>
    public static CommandReply Apply(StateTransaction transaction, IRecords records, AddUsers command)
    {
        if (Validate(transaction, command) is { } rejection)
        {
            return rejection;
        }

        var candidates = new PriorityQueue<int, (long Users, int Ordinal)>(
            command.Takers.Select(ordinal => (ordinal, (CountOf(transaction, command.Component, ordinal), ordinal)))
        );
        var leaving = transaction
            .State.Jobs.Values.Where(job => job.IsOpen)
            .SelectMany(job => job.Subjects, (job, subject) => (job.Id, subject))
            .ToLookup(item => item.subject, item => item.Id, StringComparer.Ordinal);
        var added = new Dictionary<string, User>(StringComparer.Ordinal);
        var (homes, createdAt) = (new List<long>(command.Users.Count), transaction.CreationPosition);
        foreach (var record in command.Users)
        {
            var key = record.Key.Length > 0 ? record.Key : record.Name;
            if ((added.GetValueOrDefault(key) ?? Find(transaction, records, command.Component, key)) is { } known)
            {
                if (!command.SkipKnown)
                {
                    return Reply.Conflict(
                        $"{known.Name} lives in {known.Instance} already; nothing was added. 'pryvd user move' moves a user"
                    );
                }

                homes.Add(-1 - known.Home);
                continue;
            }

            bool IsBeingDeletedFrom(int home) =>
                leaving.Count > 0 && leaving.Contains(UserEvent.CopyOf(new InstanceId(command.Component, home), key));
            if (!record.HasHome && candidates.Count == 0)
            {
                return Reply.Conflict(
                    $"no instance of {command.Component} accepts new users now: no healthy instance is on a node that "
                        + $"is in service. 'pryvd component show {command.Component}' shows them; --to selects one anyway"
                );
            }

            var user = new User(
                command.Component,
                key,
                record.Name,
                record.HasHome ? record.Home : PickLeastLoaded(candidates, home => !IsBeingDeletedFrom(home)),
                transaction.Index
            )
            {
                StoredCreatedAt = createdAt,
            };
            if (IsBeingDeletedFrom(user.Home))
            {
                return Reply.Conflict(
                    $"job {leaving[UserEvent.CopyOf(user.Instance, key)].First()} deletes what {user.Instance} still "
                        + $"has of {user.Name} from before; nothing was added. Try again in a moment"
                );
            }

            transaction.Put(user, isNew: true);
            added.Add(key, user);
            homes.Add(user.Home);
        }

        CountAndEmit(transaction, "user.added", command.Component, [.. added.Values], isAdded: true);
        return
            added
                .Values.Select(user => user.Instance)
                .Distinct()
                .FirstOrDefault(home => transaction.State.UserCounts[home] > Limits.Users)
                is { Component: not null } full
            ? Reply.Conflict(
                $"{full} has {Limits.Users} users, which is the limit for one instance; nothing was added. Give the "
                    + "component more instances with 'pryvd component scale'"
            )
            : Reply.Ok(homes);
    }

    public static CommandReply Apply(StateTransaction transaction, IRecords records, RemoveUsers command)
    {
        if (command.Former.Count is > 0 and <= Limits.WritesInCommand)
        {
            transaction.PruneTombstones(command.Former, command.FormerBeforeMs);
            return Reply.Ok();
        }

        if (command.Keys.Count is 0 or > Limits.WritesInCommand)
        {
            return Reply.Invalid($"a command must remove from 1 to {Limits.WritesInCommand} users, not {command.Keys.Count}");
        }

        var removed = new List<User>();
        foreach (var key in command.Keys.Distinct())
        {
            if (Find(transaction, records, command.Component, key) is not { } user)
            {
                return Reply.NotFound(
                    $"no user '{Clip.To(key, Names.MaxName)}' is known in {Clip.To(command.Component, Names.MaxName)}; nothing was removed"
                );
            }

            if (JobOf(transaction.State, user) is { } job)
            {
                return Reply.Conflict(
                    $"job {job} works on {user.Name}; nothing was removed. 'pryvd job watch {job}' follows it, 'pryvd job cancel {job}' ends it"
                );
            }

            transaction.Remove(user);
            transaction.AddTombstone(user.Instance, user);
            UserReplicaCommand.RemoveReplicas(transaction, user);
            removed.Add(user);
        }

        RecordRemoval(transaction, command.Component, removed);
        return Reply.Ok();
    }

    /// <summary>Assigns a user to another instance, after a job has copied the user's data to that instance.</summary>
    /// <returns>The reason for rejecting the change, or null on success.</returns>
    public static string? Move(StateTransaction transaction, IRecords records, UserChange change)
    {
        var (from, to) = (new InstanceId(change.Component, change.From), new InstanceId(change.Component, change.To));
        if (change.Ends)
        {
            RemoveForJob(transaction, records, change, from);
            return null;
        }

        if (change.Name.Length > 0)
        {
            return AddBack(transaction, records, change);
        }

        if (Find(transaction, records, change.Component, change.Key) is not { } user || user.Instance != from)
        {
            return $"the user is not stored in {from} any more";
        }

        var hasTakeovers = transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.UserReplicaTakeovers };
        var takesOver = hasTakeovers && change.FromGeneration == 0;
        var replica = transaction.State.UserReplicas.Find(user.Component, user.Key, change.To);
        if (takesOver && (replica is not { Part: "" } || UserReplicaRules.IsServing(transaction.State, from)))
        {
            return $"{from} is running again, or {to} has no replica of all of the user's data";
        }

        if (
            (!takesOver && !IsServingInGeneration(transaction, from, change.FromGeneration))
            || !IsServingInGeneration(transaction, to, change.ToGeneration)
        )
        {
            return $"{from} or {to} has been stopped or moved since the job began";
        }

        transaction.Put(
            user with
            {
                Home = change.To,
                Changed = transaction.Index,
                StoredCreatedAt = transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.UserTombstones }
                    ? user.CreatedAt
                    : null,
            },
            isNew: false
        );
        transaction.AddTombstone(from, user, isDataPresent: takesOver);
        UserReplicaCommand.RemoveReplicas(transaction, user, onlyAt: change.To);
        if (replica is not null && hasTakeovers && !takesOver)
        {
            // The two instances swap their roles, so that the user keeps a replica.
            UserReplicaCommand.Put(transaction, replica with { To = change.From, Changed = transaction.Index }, previous: null);
        }

        transaction.AdjustUserCount(from, -1);
        transaction.AdjustUserCount(to, 1);
        transaction.Emit(
            "user.moved",
            UserEvent.SubjectOf(user.Component, user.Key),
            UserEvent.Write(from, [user.Name]),
            UserEvent.Write(to, [user.Name])
        );
        return null;
    }

    /// <summary>Returns a user. The row of a purged user is removed instead, so that the name can be assigned again.</summary>
    public static User? Find(StateTransaction transaction, IRecords records, string component, string key)
    {
        var user = records.FindUser(component, key);
        if (
            user is null
            || transaction.State.Cluster!.ClusterVersion < FeatureVersions.CompletePurges
            || !PurgedUsers.Contains(transaction.State, user)
        )
        {
            return user;
        }

        RemovePurged(transaction, [user]);
        return null;
    }

    /// <summary>Removes users of one component whose data is gone. They need no tombstones, because no older copy starts again.</summary>
    public static void RemovePurged(StateTransaction transaction, IReadOnlyList<User> users)
    {
        foreach (var user in users)
        {
            transaction.Remove(user);
            transaction
                .State.UserReplicas.ForUser(user.Component, user.Key)
                .ForEach(replica => transaction.Remove(Tables.UserReplicas, replica));
        }

        CountAndEmit(transaction, PurgedUsers.EventKind, users[0].Component, users, isAdded: false);
    }

    private static void RemoveForJob(StateTransaction transaction, IRecords records, UserChange change, InstanceId from)
    {
        transaction.AddTombstone(from, new User(change.Component, change.Key, change.Name, change.From, transaction.Index));
        if (Find(transaction, records, change.Component, change.Key) is { } user && user.Instance == from)
        {
            transaction.Remove(user);
            UserReplicaCommand.RemoveReplicas(transaction, user);
            RecordRemoval(transaction, user.Component, [user]);
        }
    }

    /// <summary>Re-adds a removed user after a job has restored the user's data.</summary>
    private static string? AddBack(StateTransaction transaction, IRecords records, UserChange change)
    {
        var user = new User(change.Component, change.Key, change.Name, change.To, transaction.Index)
        {
            StoredCreatedAt = transaction.CreationPosition,
        };
        if (Find(transaction, records, user.Component, user.Key) is { } known)
        {
            return $"{known.Name} has been assigned to {known.Instance} meanwhile";
        }

        if (
            !UserName.IsStorable(change.Key)
            || !UserName.IsStorable(change.Name)
            || !IsServingInGeneration(transaction, user.Instance, change.ToGeneration)
        )
        {
            return $"{user.Instance} has been stopped or moved since the job began";
        }

        transaction.Put(user, isNew: true);
        CountAndEmit(transaction, "user.added", user.Component, [user], isAdded: true);
        return null;
    }

    private static bool IsServingInGeneration(StateTransaction transaction, InstanceId instance, long generation) =>
        transaction.State.Running.Assignments.ServingOf(instance) is { Wanted: true } assignment
        && assignment.Generation == generation;

    private static long? JobOf(ClusterState state, User user) =>
        state
            .Jobs.Values.FirstOrDefault(job => job.IsOpen && job.Subjects.Contains(UserEvent.SubjectOf(user.Component, user.Key)))
            ?.Id;

    private static CommandReply? Validate(StateTransaction transaction, AddUsers command)
    {
        if (command.Users.Count is 0 or > Limits.WritesInCommand)
        {
            return Reply.Invalid($"a command must add from 1 to {Limits.WritesInCommand} users, not {command.Users.Count}");
        }

        if (transaction.State.Running.Components.GetValueOrDefault(command.Component) is not { } component)
        {
            return Reply.NotFound(
                $"there is no component '{Clip.To(command.Component, Names.MaxName)}'; 'pryvd component list' lists the components"
            );
        }

        if (
            command.Users.FirstOrDefault(user =>
                !UserName.IsStorable(user.Name) || (user.Key.Length > 0 && !UserName.IsStorable(user.Key))
            ) is
            { } bad
        )
        {
            return Reply.Invalid($"'{Clip.To(bad.Name, Names.MaxName)}' is not valid as a user name");
        }

        return
            command
                .Users.Where(user => user.HasHome)
                .Select(user => user.Home)
                .Concat(command.Takers)
                .Where(home => !Exists(transaction, component, home))
                .Cast<int?>()
                .FirstOrDefault()
                is { } missing
            ? Reply.NotFound(
                $"there is no instance {component.Name}/{missing}; 'pryvd component show {component.Name}' lists the existing ones"
            )
            : null;
    }

    private static bool Exists(StateTransaction transaction, Component component, int ordinal) =>
        ordinal >= 0
        && (
            ordinal < component.Spec.Count
            || transaction.State.Running.Assignments.Find(new InstanceId(component.Name, ordinal)) is not null
        );

    /// <summary>Picks the instance with the fewest users or, if that one is unsuitable, the runner-up.</summary>
    private static int PickLeastLoaded(PriorityQueue<int, (long Users, int Ordinal)> candidates, Func<int, bool> isSuitable)
    {
        candidates.TryDequeue(out var ordinal, out var count);
        if (!isSuitable(ordinal) && candidates.TryDequeue(out var next, out var more))
        {
            candidates.Enqueue(ordinal, count);
            (ordinal, count) = (next, more);
        }

        candidates.Enqueue(ordinal, (count.Users + 1, ordinal));
        return ordinal;
    }

    private static long CountOf(StateTransaction transaction, string component, int ordinal) =>
        transaction.State.UserCounts.GetValueOrDefault(new InstanceId(component, ordinal));

    /// <summary>
    /// Updates the user counts and emits events. Each event lists many users, because one event per user would push all other
    /// events out of the history.
    /// </summary>
    private static void RecordRemoval(StateTransaction transaction, string component, IReadOnlyList<User> users)
    {
        CountAndEmit(transaction, "user.removed", component, users, isAdded: false);
        if (
            transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.BackupsAfterRemovals }
            && BackupSettings.From(transaction.State.Vars).To.Length > 0
        )
        {
            transaction.PutBackup(BackupSettings.UserRemovedKey);
        }
    }

    private static void CountAndEmit(
        StateTransaction transaction,
        string kind,
        string component,
        IReadOnlyList<User> users,
        bool isAdded
    )
    {
        foreach (var home in users.GroupBy(user => user.Home).OrderBy(home => home.Key))
        {
            var instance = new InstanceId(component, home.Key);
            transaction.AdjustUserCount(instance, isAdded ? home.Count() : -home.Count());
            foreach (var batch in UserEvent.SplitIntoBatches([.. home.Select(user => user.Name)]))
            {
                var subject = users.Count == 1 ? UserEvent.SubjectOf(component, users[0].Key) : $"user/{component}";
                var value = UserEvent.Write(instance, batch);
                transaction.Emit(kind, subject, isAdded ? "" : value, isAdded ? value : "");
            }
        }
    }
}
