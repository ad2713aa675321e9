using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Model.Users;
using User = Pryvd.Model.Users.User;

namespace Pryvd.Api;

/// <summary>Converts users to API messages.</summary>
internal static class UserMessages
{
    public static Pryv.V1.User ToProto(User user) =>
        new()
        {
            Name = user.Name,
            Component = user.Component,
            Instance = user.Instance.ToString(),
            ChangedIndex = user.Changed.Value,
        };

    /// <summary>Converts a user, including the datacenter that holds the user's data.</summary>
    public static Pryv.V1.User ToProto(ClusterState state, User user)
    {
        var message = ToProto(user);
        message.Datacenter = state.Running.Assignments.ServingOf(user.Instance) is { } assignment
            ? state.Nodes.Find(assignment.Node)?.Datacenter ?? ""
            : "";
        return message;
    }

    /// <summary>Returns the node, address and ports that a client needs to reach the user's data.</summary>
    /// <param name="dataMs">The times of the replicas' data by their ids, if they were asked for.</param>
    public static UserHome Home(ClusterState state, User user, IReadOnlyDictionary<string, long>? dataMs = null)
    {
        var home = HomeAt(state, user, user.Instance);
        var subject = UserEvent.SubjectOf(user.Component, user.Key);
        home.Job = state.Jobs.Values.FirstOrDefault(job => job.IsOpen && job.Subjects.Contains(subject))?.Id ?? 0;
        foreach (var replica in state.UserReplicas.ForUser(user.Component, user.Key))
        {
            var copy = HomeAt(state, user with { Home = replica.To }, replica.Instance);
            copy.Part = replica.Part;
            copy.DataMs = dataMs?.GetValueOrDefault(replica.Id) ?? 0;
            home.Replicas.Add(copy);
        }

        return home;
    }

    private static UserHome HomeAt(ClusterState state, User user, InstanceId instance)
    {
        var home = new UserHome { User = ToProto(state, user) };
        if (state.Running.Assignments.ServingOf(instance) is { } assignment && state.Nodes.Find(assignment.Node) is { } node)
        {
            (home.Node, home.Address, home.Generation, home.Healthy) = (
                node.Name,
                state.InstanceHostOf(node),
                assignment.Generation,
                RouteTable.IsServing(state, assignment, node)
            );
            foreach (var (name, port) in assignment.Ports)
            {
                home.Ports[name] = port;
            }
        }

        return home;
    }
}
