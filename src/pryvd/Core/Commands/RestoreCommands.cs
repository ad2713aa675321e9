using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;
using Pryvd.Model.Rows;
using ChosenBackups = System.Collections.Immutable.ImmutableSortedDictionary<
    Pryvd.Model.Components.InstanceId,
    (string Id, long TimeMs)
>;

namespace Pryvd.Commands;

/// <summary>
/// Turns the state in a backup into the state of a cluster on new machines. All components are stopped until their data is back,
/// so that the order in which instances are restored does not matter.
/// </summary>
internal static class RestoreCommands
{
    private const string Subject = "cluster";

    public static CommandReply Apply(StateTransaction transaction, BeginRestore command)
    {
        if (NodeRecords.Validate(command.Cluster?.Node) is { } error)
        {
            return Reply.Invalid(error);
        }

        ReplaceIdentity(transaction, command);
        ReplaceNodes(transaction, command.Cluster!.Node);
        if (SetRepository(transaction, command.Repository) is { Code: not ReplyCodes.Ok } rejection)
        {
            return rejection;
        }

        CancelJobs(transaction);
        DeleteClones(transaction);
        var running = StopComponents(transaction);
        var backups = ResetInstances(transaction, command);
        var restoration = new Restoration(command.StateMs, command.DrillOf) { Backups = backups, Waiting = running };
        restoration = WithVersions(restoration, command, transaction.State.Running);
        RecordBackups(transaction, restoration);
        if (restoration.IsDrill)
        {
            restoration = restoration with { Waiting = [.. restoration.Waiting.Intersect(DrillIsolation.Apply(transaction))] };
        }

        Store(transaction, restoration);
        transaction.Emit("cluster.restored", Subject, "", new CanonicalJson().Number("state_ms", command.StateMs).EndText());
        return Reply.Ok();
    }

    /// <summary>Starts the components that have all their data. The restore is finished when no instance awaits data.</summary>
    public static CommandReply Finish(StateTransaction transaction)
    {
        var state = transaction.State;
        if (state.Cluster!.Restoration is not { } restoration)
        {
            return Reply.Conflict("this cluster was not restored from backups, so there is no restore to finish");
        }

        var incomplete = state
            .Running.Assignments.All.Where(assignment => Restoration.AwaitsData(state, assignment))
            .Select(assignment => Project.NameOf(state.Running, assignment.Instance.Component))
            .ToHashSet(StringComparer.Ordinal);
        foreach (var name in restoration.Waiting.Where(name => !incomplete.Contains(name)))
        {
            // The change is rejected only for a component that an operator has deleted in the meantime.
            ComponentCommands.Apply(transaction, new ChangeComponent { Name = name, Stopped = false });
        }

        Store(
            transaction,
            restoration with
            {
                Waiting = [.. restoration.Waiting.Where(incomplete.Contains)],
                IsFinished = incomplete.Count == 0,
            }
        );
        return Reply.Ok();
    }

    private static void Store(StateTransaction transaction, Restoration restoration) =>
        transaction.Put(Tables.Cluster, transaction.State.Cluster! with { Restoration = restoration });

    private static void ReplaceIdentity(StateTransaction transaction, BeginRestore command)
    {
        var identity = command.Cluster;
        var required = command.Backups.Any(backup => backup.Version > 0)
            ? FeatureVersions.RestoredVersions
            : FeatureVersions.ClusterRestore;
        var cluster = transaction.State.Cluster! with
        {
            Id = identity.ClusterId,
            Name = identity.Name,
            AuthorityCertificate = identity.AuthorityCertificate,
            WrappedKeys = identity.WrappedKeys,
            Keys = null,
            ClusterVersion = Math.Max(transaction.State.Cluster.ClusterVersion, required),
        };
        transaction.Put(Tables.Cluster, cluster);
        ClusterCommands.Apply(transaction, new BeginEpoch { Epoch = cluster.Epoch.Next().Value });
        foreach (var token in transaction.State.Tokens.Values)
        {
            transaction.Remove(Tables.Tokens, token);
        }

        // The backup does not know which credentials were revoked after it was made.
        GrantCommands.RevokeAll(transaction, _ => true);
    }

    private static void ReplaceNodes(StateTransaction transaction, NodeRecord first)
    {
        foreach (var lost in transaction.State.Nodes.Active.ToList())
        {
            MemberCommands.Apply(transaction, new DismissNode { Node = lost.Id.Value, Why = "decommissioned" });
            transaction.RemoveGrace(lost.Id);
        }

        var remembered = AdmitCommand.Remember(transaction, first);
        var node = NodeRecords.NodeOf(first, NodeState.Ready, transaction.Index);
        transaction.Change(null, node with { Group = remembered.Group, Tags = remembered.Tags }, "node.admitted");
    }

    /// <summary>Stores the settings with which the repository was opened. Those in the backup may be outdated.</summary>
    private static CommandReply SetRepository(StateTransaction transaction, IReadOnlyList<VarWrite> writes)
    {
        var setMs = BackupSettings.From(transaction.State.Vars).RepositorySetMs;
        foreach (var (_, credential) in BackupSettings.Environment(transaction.State.Vars).ToList())
        {
            if (writes.All(write => write.Key != credential.Name.Key))
            {
                VarWrites.Delete(transaction, credential.Name);
            }
        }

        var reply = VarWrites.Check(transaction, writes) ?? VarWrites.Apply(transaction, writes);
        if (transaction.State.Vars.Find(new VarName(VarScope.Cluster, BackupSettings.ToKey)) is { } location)
        {
            // Backups that are older than this variable count as missing, but the repository is still the same one.
            transaction.Put(location with { TimeMs = setMs }, isNewVersion: false);
        }

        return reply;
    }

    private static void CancelJobs(StateTransaction transaction)
    {
        foreach (var job in transaction.State.Jobs.Values.Where(job => job.IsOpen))
        {
            var cancelled = job with
            {
                State = JobState.Cancelled,
                Message = "the cluster was restored from a backup that was made while this job ran",
                Work = null,
                ChangedMs = transaction.TimeMs,
                Changed = transaction.Index,
            };
            transaction.Put(Tables.Jobs, cancelled);
        }
    }

    private static void DeleteClones(StateTransaction transaction)
    {
        foreach (
            var clone in transaction.State.Running.Components.Values.Where(item =>
                item.Spec is { Cloned: not null, Backup: false }
            )
        )
        {
            ComponentCommands.Delete(transaction, clone, DataRetention.Purged);
        }
    }

    /// <returns>The components that were running, or that an unfinished earlier restore had stopped.</returns>
    private static List<string> StopComponents(StateTransaction transaction)
    {
        var waiting = transaction.State.Cluster!.Restoration?.Waiting ?? [];
        var running = transaction
            .State.Running.Components.Values.Where(item => item is { Deleting: false, Spec.Kind: MemberKind.Main })
            .Where(item => !item.Stopped || waiting.Contains(item.Name))
            .Select(item => item.Name)
            .ToList();
        running.ForEach(name => ComponentCommands.Apply(transaction, new ChangeComponent { Name = name, Stopped = true }));
        return running;
    }

    /// <summary>
    /// Removes the assignments that the planner can make again. An instance with data stays assigned to its lost node, so it
    /// never starts empty (invariant 11 in docs/contributing/promises.md).
    /// </summary>
    private static ChosenBackups ResetInstances(StateTransaction transaction, BeginRestore command)
    {
        var running = transaction.State.Running;
        var available = command.Backups.ToLookup(backup => backup.Instance, StringComparer.Ordinal);
        var chosen = ImmutableSortedDictionary.CreateBuilder<InstanceId, (string Id, long TimeMs)>();
        foreach (var assignment in running.Assignments.All)
        {
            var component = running.Components[assignment.Instance.Component];
            var isNeeded = !component.Deleting && component.Spec.Has(assignment.Instance.First);
            if (isNeeded && command.DrillOf.Length == 0 && RunOnce.IsDone(assignment, running.StatusOf(assignment)))
            {
                continue;
            }

            transaction.RemoveStatus(assignment.Instance);
            var backup = available[assignment.Instance.First.ToString()].FirstOrDefault();
            var hasData = assignment.Spec.KeepsData && (assignment.HomeMade || backup?.TimeMs > command.StateMs);
            var endsWithNode = assignment.Role == InstanceRole.Follower || (component.Spec.OnEachNode && backup is null);
            if (!isNeeded || !hasData || endsWithNode)
            {
                transaction.Remove(assignment);
                Deletions.RemoveIfEmpty(transaction, component);
                continue;
            }

            transaction.Change(assignment, WithoutData(assignment), "instance.stopped");
            if (backup is not null)
            {
                chosen[assignment.Instance.First] = (backup.Id, backup.TimeMs);
            }
        }

        return chosen.ToImmutable();
    }

    /// <summary>Records which versions wrote the data, and keeps older code from starting on data that may be migrated.</summary>
    private static Restoration WithVersions(Restoration restoration, BeginRestore command, ComponentTables running)
    {
        var known = command
            .Backups.Where(backup => backup.Version > 0)
            .ToLookup(backup => backup.Instance, backup => backup.Version, StringComparer.Ordinal);
        var versions = restoration
            .Backups.Keys.Where(instance => known.Contains($"{instance}"))
            .ToImmutableSortedDictionary(instance => instance, instance => known[$"{instance}"].First());
        var outdated = versions
            .Where(item => item.Value > Backup.DeployedVersion.Find(running, item.Key.Component)?.Number)
            .Select(item => Project.NameOf(running, item.Key.Component));
        List<string> withheld = [.. restoration.Waiting.Intersect(outdated)];
        return restoration with { Versions = versions, Outdated = withheld, Waiting = [.. restoration.Waiting.Except(withheld)] };
    }

    private static Assignment WithoutData(Assignment assignment) =>
        assignment with
        {
            Wanted = false,
            HomeMade = true,
            Standby = null,
            LongLease = default,
            Quorum = default,
            Previous = null,
            Rollback = RollbackData.None,
            History = DataHistory.None,
            Reason = "the cluster is being restored from its backups",
        };

    /// <summary>A backup of the state knows neither itself nor the backups that were made after it.</summary>
    private static void RecordBackups(StateTransaction transaction, Restoration restoration)
    {
        foreach (var recorded in transaction.State.Backups.Where(item => InstanceId.TryParse(item.Key, out _)))
        {
            transaction.Remove(Tables.Backups, recorded);
        }

        // A scheduled backup that was missed during the outage would otherwise start now, before any data is back.
        transaction.PutBackup(BackupSettings.Scheduled);
        transaction.Put(Tables.Backups, KeyValuePair.Create(Subject, restoration.StateMs));
        foreach (var (instance, backup) in restoration.Backups)
        {
            transaction.Put(Tables.Backups, KeyValuePair.Create(instance.ToString(), backup.TimeMs));
        }
    }
}
