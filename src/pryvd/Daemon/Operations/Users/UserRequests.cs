using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Model.Users;
using Pryvd.Rpc;
using Pryvd.Store;

namespace Pryvd.Operations;

/// <summary>Validates the user-related fields of requests before the requests are sent to the leader.</summary>
internal static class UserRequests
{
    public static UserName Name(string text) => UserName.Parse(text, out var error) ?? throw Errors.Invalid($"{error}.");

    /// <summary>Returns the requested component name or, if the name is empty, the only component that can store users.</summary>
    public static string Component(ClusterState state, string name)
    {
        if (name.Length > 0)
        {
            return Names.IsName(name)
                ? name
                : throw Errors.Invalid($"'{Clip.To(name, Names.MaxName)}' is not a valid component name.");
        }

        var all = state
            .Running.Components.Values.Where(component =>
                component is { Deleting: false, Spec.Kind: not MemberKind.Database } && !NamespaceName.IsQualified(component.Name)
            )
            .Select(component => component.Name)
            .ToList();
        var withUsers = all.Where(component =>
                state.Running.Components[component].Spec.Hooks.ContainsKey(HookNames.Export)
                || state.UserCounts.Keys.Any(instance => instance.Component == component)
            )
            .ToList();
        return (withUsers.Count > 0 ? withUsers : all) switch
        {
            [var only] => only,
            [] => throw Errors.NotFound("There is no component that could have users; 'pryvd component apply' adds one."),
            var several => throw Errors.Invalid(
                $"Specify the component that has the users with --component: {string.Join(", ", several.Take(10))}."
            ),
        };
    }

    /// <summary>
    /// Builds the command that adds users. This runs on the leader, which has the most current view of the instances that accept
    /// new users.
    /// </summary>
    public static AddUsers Add(ClusterState state, AddUsersRequest request)
    {
        var homes = request
            .Users.Where(user => user.Instance.Length > 0)
            .Select(user => RequestParser.ParseInstance(user.Instance))
            .ToList();
        var component =
            homes.Count > 0 && request.Component.Length == 0 ? homes[0].Component : Component(state, request.Component);
        if (homes.Where(home => home.Component != component).Cast<InstanceId?>().FirstOrDefault() is { } other)
        {
            throw Errors.Invalid($"{other} is not an instance of {component}; a request can add users to only one component.");
        }

        if (request.Place.Length > 0 && DataResidency.KeyOf(state, component).Length == 0)
        {
            throw Errors.Conflict(
                $"The data of {component} is not restricted to a location: its file has no 'stays_in'. No users were "
                    + "added. Add 'stays_in: datacenter' to the file, or choose the users' initial location with --tag "
                    + $"datacenter={Clip.To(request.Place, Names.MaxName)}."
            );
        }

        var outside =
            request.Place.Length == 0
                ? []
                : homes
                    .Where(home =>
                        !(
                            state.Running.Assignments.ServingOf(home) is { } assignment
                            && state.Nodes.Find(assignment.Node) is { } node
                            && DataResidency.TagOf(node, DataResidency.KeyOf(state, component)) == request.Place
                        )
                    )
                    .ToList();
        if (outside.Count > 0)
        {
            throw Errors.Conflict(
                $"{outside[0]} is not in {Clip.To(request.Place, Names.MaxName)}, so the users cannot be added there. No users were added."
            );
        }

        var tags =
            request.Place.Length > 0
                ? request.Tags.Append(KeyValuePair.Create(DataResidency.KeyOf(state, component), request.Place))
                : request.Tags;
        if (request.Tags.Count > 0 && homes.Count < request.Users.Count)
        {
            RequireInstanceWithTags(state, component, request.Tags);
        }

        return new AddUsers
        {
            Component = component,
            Users = { request.Users.Select(Record) },
            Takers = { AcceptingInstances(state, component, tags).Select(candidate => candidate.Instance.Ordinal) },
            SkipKnown = request.SkipKnown,
        };
    }

    /// <summary>
    /// Rejects a new user if a removed user had the same name and a stopped instance has not yet deleted that user's data. The
    /// pending deletion would also remove the new user's data.
    /// </summary>
    public static void RequireNoPendingDeletion(ClusterState state, StoredUsers users, AddUsers command)
    {
        if (
            !state.Running.Components.TryGetValue(command.Component, out var component)
            || !UserStorage.HasDeleteHook(component.Spec)
        )
        {
            return;
        }

        foreach (
            var group in command
                .Users.Where(user => user.HasHome)
                .ToLookup(
                    user => new InstanceId(command.Component, user.Home),
                    user => user.Key.Length > 0 ? user.Key : user.Name
                )
        )
        {
            var deleting = UserStorage.DeletesIn(state, group.Key);

            // Skip an instance whose data is lost, because there is nothing to delete. If the data is restored later, the
            // restored data is checked for removed users.
            if (
                state.Running.Assignments.ServingOf(deleting) is { } assignment
                && (
                    (state.Nodes.Find(assignment.Node) is { } node && RouteTable.IsServing(state, assignment, node))
                    || state.Running.StatusOf(assignment)?.State == InstanceState.DataLost
                )
            )
            {
                continue;
            }

            var last = users
                .Removed(group.Key, "")
                .Where(user => !user.IsUnnamed && !PurgedUsers.Contains(state, user))
                .GroupBy(user => user.Key, StringComparer.Ordinal)
                .ToDictionary(tombstones => tombstones.Key, tombstones => tombstones.Last(), StringComparer.Ordinal);
            if (
                group
                    .Select(key => last.GetValueOrDefault(key))
                    .FirstOrDefault(user => user is { IsDeletionPending: true } && users.Get(component.Name, user.Key) is null) is
                { } due
            )
            {
                throw Errors.Conflict(
                    $"No users were added, because {deleting} is not running and may still have data of the removed "
                        + $"user {due.Name}. At its next start, the instance deletes all data under that user name. If you "
                        + $"need that data, copy it first from {LostHome.Homes}{deleting} in the data folder of its node. "
                        + $"Then start {deleting}, and add {due.Name} when it is healthy."
                );
            }
        }
    }

    /// <summary>Rejects the deletion of a replica that may be the last copy of a user's data.</summary>
    /// <param name="only">The ordinal of the replica that would be deleted, or null for all.</param>
    public static void RequireNoLastCopy(StateStore store, string component, string key, int? only = null)
    {
        if (store.Users.Get(component, key) is not { } user)
        {
            return;
        }

        var copies = UserReplicaRules.LastCopies(store.Read().State, user);
        if (copies.FirstOrDefault(replica => only is null || replica.To == only) is { } last)
        {
            throw Errors.Conflict(
                $"Nothing was changed: {user.Instance} is down, so the replica in {last.Instance} may be the last copy of "
                    + $"{user.Name}'s data. 'pryvd user move {user.Name} --accept-loss' lets a replica of all data take over. "
                    + "With --accept-loss, this command deletes it."
            );
        }
    }

    public static ReplicateUser Replicate(ReplicateUserRequest request)
    {
        var instance = RequestParser.ParseInstance(request.To);
        return request.Component.Length == 0 || request.Component == instance.Component
            ? new ReplicateUser
            {
                Component = instance.Component,
                Key = Name(request.Name).Key,
                To = instance.Ordinal,
                Part = request.Part,
                Ends = request.Ends,
            }
            : throw Errors.Invalid($"{instance} is not an instance of {Clip.To(request.Component, Names.MaxName)}.");
    }

    private static void RequireInstanceWithTags(ClusterState state, string component, IDictionary<string, string> tags)
    {
        var assignments = state.Running.Assignments.ForComponent(component).ToList();
        if (
            assignments.Count > 0
            && !assignments.Exists(item => state.Nodes.Find(item.Node) is { } node && NodeTags.HasAll(node, tags))
        )
        {
            var wanted = Clip.To(
                string.Join(" and ", tags.Select(tag => $"{tag.Key}={tag.Value}")),
                Commands.Limits.ReasonCharacters
            );
            throw Errors.Conflict(
                $"No instance of {component} is on a node with {wanted}, so no users were added. 'pryvd node list' shows the tags."
            );
        }
    }

    private static UserRecord Record(NewUser user)
    {
        var name = Name(user.Name);
        var record = new UserRecord { Name = name.Text, Key = name.Key == name.Text ? "" : name.Key };
        if (user.Instance.Length > 0)
        {
            record.Home = RequestParser.ParseInstance(user.Instance).Ordinal;
        }

        return record;
    }

    /// <summary>Returns the serving instances on nodes that accept new work.</summary>
    public static IEnumerable<Assignment> AcceptingInstances(
        ClusterState state,
        string component,
        IEnumerable<KeyValuePair<string, string>> tags
    ) =>
        state
            .Running.Assignments.ForComponent(component)
            .Where(item =>
                item.Role != InstanceRole.Follower
                && state.Nodes.Find(item.Node) is { State: NodeState.Ready, Cordoned: false } node
                && RouteTable.IsServing(state, item, node)
                && NodeTags.HasAll(node, tags)
            );
}
