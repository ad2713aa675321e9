using Pryvd.Model.Alerts;
using Pryvd.Model.Auditing;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Receivers;
using Pryvd.Model.Users;

namespace Pryvd.Model.Rows;

/// <summary>
/// Defines the replicated tables: their names, their row keys, and where their rows are kept in the in-memory state.
/// </summary>
public static class Tables
{
    private static readonly List<Table> Registered = [];

    public static readonly Table<ClusterInfo> Cluster = InMemory(
        "cluster",
        _ => ClusterRow.Key,
        ClusterRow.Write,
        ClusterRow.Read,
        (state, cluster) => state with { Cluster = cluster },
        (state, _) => state with { Cluster = null }
    );

    public static readonly Table<Node> Nodes = InMemory(
        "nodes",
        node => node.Id.Value,
        NodeRow.Write,
        NodeRow.Read,
        (state, node) => state with { Nodes = state.Nodes.Put(node) },
        (state, node) => state with { Nodes = state.Nodes.Remove(node) }
    );

    public static readonly Table NodeHistory = OnDisk("node_history");

    /// <summary>
    /// The table of variables. Variables are also held in memory and make up most of the state, so they have a dedicated reader
    /// and writer (<see cref="VarRow"/>).
    /// </summary>
    public static readonly Table Vars = OnDisk("vars");

    public static readonly Table VarHistory = OnDisk("var_history");

    public static readonly Table<Token> Tokens = InMemory(
        "tokens",
        token => token.Id,
        TokenRow.Write,
        TokenRow.Read,
        (state, token) => state with { Tokens = state.Tokens.SetItem(token.Id, token) },
        (state, token) => state with { Tokens = state.Tokens.Remove(token.Id) }
    );

    public static readonly Table<RevokedCertificate> Revoked = InMemory(
        "revoked",
        revoked => revoked.Serial,
        RevokedRow.Write,
        RevokedRow.Read,
        (state, revoked) => state with { Revoked = state.Revoked.SetItem(revoked.Serial, revoked) },
        (state, revoked) => state with { Revoked = state.Revoked.Remove(revoked.Serial) }
    );

    public static readonly Table<Commissioned> Commissioned = InMemory(
        "commissioned",
        name => name.Name,
        CommissionedRow.Write,
        CommissionedRow.Read,
        (state, name) => state with { Commissioned = state.Commissioned.SetItem(name.Name, name) },
        (state, name) => state with { Commissioned = state.Commissioned.Remove(name.Name) }
    );

    public static readonly Table Events = OnDisk("events");

    public static readonly Table Requests = OnDisk("requests");

    public static readonly Table<Component> Components = InMemory(
        "components",
        component => component.Name,
        ComponentRow.Write,
        ComponentRow.Read,
        (state, component) =>
            state.With(running => running with { Components = running.Components.SetItem(component.Name, component) }),
        (state, component) => state.With(running => running with { Components = running.Components.Remove(component.Name) })
    );

    public static readonly Table<DeletedComponent> DeletedComponents = InMemory(
        "deleted_components",
        deleted => deleted.Name,
        DeletedComponentRow.Write,
        DeletedComponentRow.Read,
        (state, deleted) => state.With(running => running with { Deleted = running.Deleted.SetItem(deleted.Name, deleted) }),
        (state, deleted) => state.With(running => running with { Deleted = running.Deleted.Remove(deleted.Name) })
    );

    public static readonly Table Specs = OnDisk("specs");

    /// <summary>
    /// The table of assignments. They are held in memory too, but are loaded by separate code, because each one needs a component
    /// spec from another table.
    /// </summary>
    public static readonly Table Assignments = OnDisk("assignments");

    public static readonly Table<InstanceStatus> InstanceStatuses = InMemory(
        "instance_statuses",
        status => status.Instance.ToString(),
        InstanceStatusRow.Write,
        InstanceStatusRow.Read,
        (state, status) => state.With(running => running with { Statuses = running.Statuses.SetItem(status.Instance, status) }),
        (state, status) => state.With(running => running with { Statuses = running.Statuses.Remove(status.Instance) })
    );

    public static readonly Table<KeyValuePair<NodeId, long>> Graces = InMemory(
        "graces",
        grace => grace.Key.Value,
        AmountRow.Write,
        AmountRow.ReadGrace,
        (state, grace) => state.With(running => running with { Graces = running.Graces.SetItem(grace.Key, grace.Value) }),
        (state, grace) => state.With(running => running with { Graces = running.Graces.Remove(grace.Key) })
    );

    public static readonly Table<OrphanedHome> OrphanedHomes = InMemory(
        "left_homes",
        home => home.Instance.ToString(),
        OrphanedHomeRow.Write,
        OrphanedHomeRow.Read,
        (state, home) =>
            state.With(running => running with { OrphanedHomes = running.OrphanedHomes.SetItem(home.Instance, home) }),
        (state, home) => state.With(running => running with { OrphanedHomes = running.OrphanedHomes.Remove(home.Instance) })
    );

    public static readonly Table<ComponentVersion> ComponentVersions = InMemory(
        "component_versions",
        item => SpecRow.Key(item.Component, item.Version),
        ComponentVersionRow.Write,
        ComponentVersionRow.Read,
        (state, item) => state.With(running => running with { Versions = running.Versions.Put(item) }),
        (state, item) => state.With(running => running with { Versions = running.Versions.Remove(item) })
    );

    public static readonly Table<Job> Jobs = InMemory(
        "jobs",
        job => JobRow.Key(job.Id),
        JobRow.Write,
        JobRow.Read,
        (state, job) => state with { Jobs = state.Jobs.SetItem(job.Id, job) },
        (state, job) => state with { Jobs = state.Jobs.Remove(job.Id) }
    );

    public static readonly Table<MachineSource> MachineSources = InMemory(
        "machine_sources",
        source => source.Name,
        MachineSourceRow.Write,
        MachineSourceRow.Read,
        (state, source) => state with { Sources = state.Sources.SetItem(source.Name, source) },
        (state, source) => state with { Sources = state.Sources.Remove(source.Name) }
    );

    public static readonly Table Users = OnDisk("users");

    public static readonly Table<KeyValuePair<InstanceId, long>> UserCounts = InMemory(
        "user_counts",
        count => count.Key.ToString(),
        AmountRow.Write,
        AmountRow.ReadUsers,
        (state, count) => state with { UserCounts = state.UserCounts.SetItem(count.Key, count.Value) },
        (state, count) => state with { UserCounts = state.UserCounts.Remove(count.Key) }
    );

    public static readonly Table<KeyValuePair<string, long>> Backups = InMemory(
        "backups",
        backup => backup.Key,
        AmountRow.Write,
        AmountRow.ReadBackup,
        (state, backup) => state with { Backups = state.Backups.SetItem(backup.Key, backup.Value) },
        (state, backup) => state with { Backups = state.Backups.Remove(backup.Key) }
    );

    public static readonly Table<UserReplica> UserReplicas = InMemory(
        "user_replicas",
        replica => replica.Id,
        UserReplicaRow.Write,
        UserReplicaRow.Read,
        (state, replica) => state with { UserReplicas = state.UserReplicas.Put(replica) },
        (state, replica) => state with { UserReplicas = state.UserReplicas.Remove(replica) }
    );

    public static readonly Table<KeyValuePair<string, int>> Addresses = InMemory(
        "addresses",
        address => address.Key,
        AmountRow.Write,
        AmountRow.ReadAddress,
        (state, address) => state with { Addresses = state.Addresses.Put(address.Key, address.Value) },
        (state, address) => state with { Addresses = state.Addresses.Remove(address.Key, address.Value) }
    );

    public static readonly Table UserTombstones = OnDisk("former_users");

    public static readonly Table<NotificationState> Notifications = InMemory(
        "told",
        notifications => notifications.Receiver,
        NotificationStateRow.Write,
        NotificationStateRow.Read,
        (state, notifications) =>
            state with
            {
                Notifications = state.Notifications.SetItem(notifications.Receiver, notifications),
            },
        (state, notifications) => state with { Notifications = state.Notifications.Remove(notifications.Receiver) }
    );

    internal static readonly Table Audit = OnDisk("audit");

    internal static readonly Table<AuditRing> AuditRings = InMemory(
        "audit_rings",
        ring => ring.Name,
        AuditRow.WriteRing,
        AuditRow.ReadRing,
        (state, ring) => state with { AuditRings = state.AuditRings.SetItem(ring.Name, ring) },
        (state, ring) => state with { AuditRings = state.AuditRings.Remove(ring.Name) }
    );

    public static readonly Table<Incident> Incidents = InMemory(
        "incidents",
        incident => incident.Id,
        IncidentRow.Write,
        IncidentRow.Read,
        (state, incident) => state with { Incidents = state.Incidents.SetItem(incident.Id, incident) },
        (state, incident) => state with { Incidents = state.Incidents.Remove(incident.Id) }
    );

    public static readonly Table<Grant> Grants = InMemory(
        "grants",
        grant => grant.Name,
        GrantRow.Write,
        GrantRow.Read,
        (state, grant) => state with { Grants = state.Grants.SetItem(grant.Name, grant) },
        (state, grant) => state with { Grants = state.Grants.Remove(grant.Name) }
    );

    internal static readonly Table<PromiseGroup> PromiseGroups = InMemory(
        "promise_groups",
        group => group.Holder.Value,
        PromiseGroupRow.Write,
        PromiseGroupRow.Read,
        (state, group) =>
            state.With(running => running with { PromiseGroups = running.PromiseGroups.SetItem(group.Holder, group) }),
        (state, group) => state.With(running => running with { PromiseGroups = running.PromiseGroups.Remove(group.Holder) })
    );

    /// <summary>All tables, in the order in which they are written. A new database creates them in the same order.</summary>
    public static IReadOnlyList<Table> All => Registered;

    private static Table OnDisk(string name) => Add(new Table(Registered.Count, name));

    private static Table<T> InMemory<T>(
        string name,
        Func<T, string> key,
        Func<T, byte[]> write,
        Func<string, string, T> read,
        Func<ClusterState, T, ClusterState> put,
        Func<ClusterState, T, ClusterState> remove
    ) => Add(new Table<T>(Registered.Count, name, key, write, read, put, remove));

    private static T Add<T>(T table)
        where T : Table
    {
        Registered.Add(table);
        return table;
    }

    private static ClusterState With(this ClusterState state, Func<ComponentTables, ComponentTables> change) =>
        state with
        {
            Running = change(state.Running),
        };
}
