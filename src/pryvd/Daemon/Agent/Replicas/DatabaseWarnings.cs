using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Agent.Replicas;

/// <summary>Reports the problems that the databases on this node have found in their own data.</summary>
internal sealed class DatabaseWarnings(AgentContext context)
{
    private HashSet<NodeWarning> _reported = [];

    public PeriodicTask Periodic => new("reading the problems of databases", TimeSpan.FromSeconds(10), Run);

    private void Run()
    {
        var databases = context.Session.Store.Read().State.Running.Assignments.On(context.Self.Node);
        var warnings = databases.Where(item => item.Spec.Kind == MemberKind.Database).SelectMany(Find).ToHashSet();
        foreach (var ended in _reported.Except(warnings))
        {
            context.Session.Problems.Set(TaskOf(ended), null);
        }

        foreach (var warning in warnings)
        {
            context.Session.Problems.Set(TaskOf(warning), warning);
        }

        _reported = warnings;
    }

    private static string TaskOf(NodeWarning warning) => $"{warning.Kind} of the database {warning.Subject}";

    private IEnumerable<NodeWarning> Find(Assignment database)
    {
        var (home, instance) = (context.Self.Paths.Home(database.Instance), database.Instance);
        if (File.Exists($"{home}/{ReplicaFolders.Damaged}"))
        {
            var remedy = database.Role switch
            {
                InstanceRole.Primary => $"After '{Suggestion.Switchover.For(instance.First)}', it is copied from a follower",
                InstanceRole.Follower => $"After '{Suggestion.Restart.For(instance)}', it is copied from the primary",
                _ => $"'{Suggestion.Restore.For(instance)} --at TIME' rebuilds it from a backup",
            };
            yield return new NodeWarning(NodeWarningKind.CopyDamaged, $"{instance}")
            {
                Detail = $"PostgreSQL has read a page with a wrong checksum. {remedy}",
            };
        }

        if (
            database.Role == InstanceRole.Primary
            && ReplicaHomes.ReadReport(database, home, ReplicaFolders.NotReplicated) is { } lost
        )
        {
            yield return new NodeWarning(NodeWarningKind.NotReplicated, $"{instance.First}") { Detail = lost };
        }

        if (
            database.Role == InstanceRole.Follower
            && ReplicaHomes.ReadReport(database, home, ReplicaFolders.CopyHalted) is { } cause
        )
        {
            yield return new NodeWarning(NodeWarningKind.CopyHalted, $"{instance}") { Detail = cause };
        }
    }
}
