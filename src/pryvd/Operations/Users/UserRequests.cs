using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;
using Pryvd.Rpc;
using Pryvd.Store;

namespace Pryvd.Operations;

/// <summary>Validates the user-related parts of requests before they are sent to the leader.</summary>
internal static class UserRequests
{
    public static UserName Name(string text) => UserName.Parse(text, out var problem) ?? throw Errors.Invalid($"{problem}.");

    /// <summary>Returns the named component or, if none is named, the only candidate.</summary>
    public static string Component(ClusterState state, string name)
    {
        if (name.Length > 0)
        {
            return Names.IsName(name) ? name : throw Errors.Invalid($"'{Clip.To(name, Names.MaxName)}' is not a valid component name.");
        }

        var all = state.Running.Components.Values.Where(component => !component.Deleting).Select(component => component.Name).ToList();
        var withUsers = all.Where(component => state.Running.Components[component].Spec.Hooks.ContainsKey(HookNames.Export) || state.UserCounts.Keys.Any(instance => instance.Component == component)).ToList();
        return (withUsers.Count > 0 ? withUsers : all) switch
        {
            [var only] => only,
            [] => throw Errors.NotFound("There is no component that could have users; 'pryvd component apply' adds one."),
            var several => throw Errors.Invalid($"Specify the component that has the users with --component: {string.Join(", ", several.Take(10))}."),
        };
    }

    /// <summary>Runs on the leader, which has the most current view of the instances that accept new users.</summary>
    public static AddUsers Add(ClusterState state, AddUsersRequest request)
    {
        var homes = request.Users.Where(user => user.Instance.Length > 0).Select(user => Requested.Instance(user.Instance)).ToList();
        var component = homes.Count > 0 && request.Component.Length == 0 ? homes[0].Component : Component(state, request.Component);
        if (homes.Where(home => home.Component != component).Cast<InstanceId?>().FirstOrDefault() is { } other)
        {
            throw Errors.Invalid($"{other} is not an instance of {component}; a request can add users to only one component.");
        }

        if (request.Place.Length > 0 && Stays.KeyOf(state, component).Length == 0)
        {
            throw Errors.Conflict($"The data of {component} is not restricted to a location: its file has no 'stays_in'. No users were added. Add 'stays_in: datacenter' to the file, or choose the users' initial location with --tag datacenter={Clip.To(request.Place, Names.MaxName)}.");
        }

        var strangers = request.Place.Length == 0 ? [] : homes.Where(home => !(state.Running.Assignments.ServingOf(home) is { } held && state.Nodes.Find(held.Node) is { } node && Stays.TagOf(node, Stays.KeyOf(state, component)) == request.Place)).ToList();
        if (strangers.Count > 0)
        {
            throw Errors.Conflict($"{strangers[0]} is not in {Clip.To(request.Place, Names.MaxName)}, so the users cannot be added there. No users were added.");
        }

        var tags = request.Place.Length > 0 ? request.Tags.Append(KeyValuePair.Create(Stays.KeyOf(state, component), request.Place)) : request.Tags;
        return new AddUsers
        {
            Component = component,
            Users = { request.Users.Select(Record) },
            Takers = { Takers(state, component, tags).Select(taker => taker.Instance.Ordinal) },
            SkipKnown = request.SkipKnown,
        };
    }

    /// <summary>
    /// An instance that was not running when a user was removed deletes that user's data at its next start. It would also delete
    /// the data of a new user with the same name.
    /// </summary>
    public static void RequireNoneDue(ClusterState state, StoredUsers users, AddUsers command)
    {
        if (!state.Running.Components.TryGetValue(command.Component, out var component) || !component.Spec.Hooks.ContainsKey(HookNames.Delete))
        {
            return;
        }

        foreach (var some in command.Users.Where(user => user.HasHome).ToLookup(user => new InstanceId(command.Component, user.Home), user => user.Key.Length > 0 ? user.Key : user.Name))
        {
            // An instance with lost data has nothing to delete. Data that is restored later is checked then.
            if (state.Running.Assignments.ServingOf(some.Key) is { } held
                && ((state.Nodes.Find(held.Node) is { } node && RouteTable.IsServing(state, held, node)) || state.Running.StatusOf(held)?.State == InstanceState.DataLost))
            {
                continue;
            }

            var last = users.Former(some.Key, "").Where(user => !user.IsUnnamed).GroupBy(user => user.Key, StringComparer.Ordinal).ToDictionary(left => left.Key, left => left.Last(), StringComparer.Ordinal);
            if (some.Select(key => last.GetValueOrDefault(key)).FirstOrDefault(user => user is { IsDue: true } && users.At(component.Name, user.Key) is null) is { } due)
            {
                throw Errors.Conflict($"{some.Key} is not running, and may still have data of the removed user {due.Name}. It deletes that data at its next start, even if the name has been reused, so no users were added. "
                    + $"If you need that data, copy it first from {LostHome.Homes}{some.Key} in the data folder of its node. Then start {some.Key}, and add {due.Name} when it is healthy.");
            }
        }
    }

    public static ReplicateUser Replicate(ReplicateUserRequest request)
    {
        var instance = Requested.Instance(request.To);
        return request.Component.Length == 0 || request.Component == instance.Component
            ? new ReplicateUser { Component = instance.Component, Key = Name(request.Name).Key, To = instance.Ordinal, Part = request.Part, Ends = request.Ends }
            : throw Errors.Invalid($"{instance} is not an instance of {Clip.To(request.Component, Names.MaxName)}.");
    }

    private static UserRecord Record(NewUser user)
    {
        var name = Name(user.Name);
        var record = new UserRecord { Name = name.Text, Key = name.Key == name.Text ? "" : name.Key };
        if (user.Instance.Length > 0)
        {
            record.Home = Requested.Instance(user.Instance).Ordinal;
        }

        return record;
    }

    /// <summary>Returns the serving instances on nodes that accept new work.</summary>
    public static IEnumerable<Assignment> Takers(ClusterState state, string component, IEnumerable<KeyValuePair<string, string>> tags) =>
        state.Running.Assignments.Of(component).Where(item => item.Role != InstanceRole.Follower && state.Nodes.Find(item.Node) is { State: NodeState.Ready, Cordoned: false } node
            && RouteTable.IsServing(state, item, node) && RollRequest.HasAll(node, tags));
}
