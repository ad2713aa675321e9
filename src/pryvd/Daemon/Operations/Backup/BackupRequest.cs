using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Model.Users;
using Pryvd.Rpc;
using User = Pryvd.Model.Users.User;

namespace Pryvd.Operations;

/// <summary>Turns a backup request into a list of the instances and users to back up.</summary>
internal static class BackupRequest
{
    /// <summary>Checks that backups are configured.</summary>
    /// <exception cref="Grpc.Core.RpcException">No backup repository is set.</exception>
    public static void RequireRepository(ClusterState state)
    {
        if (BackupSettings.From(state.Vars).To.Length == 0)
        {
            throw Errors.Conflict(
                "The cluster has no backup repository yet. Set one with 'pryvd backup setup', for example a folder that all nodes mount."
            );
        }
    }

    /// <exception cref="Grpc.Core.RpcException">The cluster is a drill, whose repository belongs to another cluster.</exception>
    public static void RequireWritable(ClusterState state)
    {
        if (state.Cluster?.Restoration is { IsDrill: true })
        {
            throw Errors.Conflict(
                "This cluster is a restore drill. It reads the backups of the original, and never changes them."
            );
        }
    }

    /// <summary>Returns the names of the instances, users and cluster state to back up.</summary>
    /// <param name="find">Looks up a user by component and key.</param>
    /// <exception cref="Grpc.Core.RpcException">A requested item does not exist or stores no data.</exception>
    public static IReadOnlyList<string> Resolve(ClusterState state, Func<string, string, User?> find, CreateBackupRequest request)
    {
        RequireWritable(state);
        var instances =
            request.Subjects.Count + request.Users.Count == 0
                ? BackupJob.Everything(state)
                : request.Subjects.SelectMany(name => ResolveName(state, name));
        List<string> all = [.. instances.Concat(Users(state, find, request)).Distinct(StringComparer.Ordinal)];
        return all.Count <= Limits.JobSubjects
            ? all
            : throw Errors.Invalid(
                $"{all.Count} instances are too many for one job (the limit is {Limits.JobSubjects}); name specific components."
            );
    }

    private static IEnumerable<string> Users(ClusterState state, Func<string, string, User?> find, CreateBackupRequest request)
    {
        foreach (var text in request.Users)
        {
            var (name, component) = (UserRequests.Name(text), UserRequests.Component(state, request.Component));
            var user = find(component, name.Key)
                ?? throw Errors.NotFound(
                    $"There is no user {name.Text} in {component}; 'pryvd user list' shows the existing ones."
                );
            yield return state.Running.Assignments.ServingOf(user.Instance) is { } assignment
            && !assignment.Spec.Hooks.ContainsKey(HookNames.Export)
                ? throw Errors.Conflict(
                    $"Individual users of {component} cannot be backed up: the project has no '{HookNames.Export}' "
                        + $"hook. '{Suggestion.BackupCreate.For(user.Instance)}' backs up the whole project."
                )
                : UserEvent.SubjectOf(component, user.Key);
        }
    }

    private static IEnumerable<string> ResolveName(ClusterState state, string name)
    {
        if (name == BackupJob.Cluster)
        {
            return [name];
        }

        if (Target.Resolve(state.Running, name) is not { } target || !target.Assignments.Any())
        {
            throw Errors.NotFound(
                $"There is no instance {Clip.To(name, Names.MaxName)} on any node; 'pryvd ps' shows the existing ones."
            );
        }

        return target.Data.Instances is [_, ..] instances
            ? instances.Select(instance => instance.ToString())
            : throw Errors.Invalid($"{name} keeps no data: its file has 'home: anywhere'.");
    }
}
