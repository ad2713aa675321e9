using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Deletes namespaces. They are created and changed like any other setting.</summary>
internal static class NamespaceCommands
{
    public static CommandReply Apply(StateTransaction transaction, DeleteNamespace command)
    {
        var space = transaction.State.Settings.Namespaces.GetValueOrDefault(command.Name);
        var components = WithData(transaction.State, command.Name).ToList();
        if (command.Name == NamespaceName.Default)
        {
            return Reply.Invalid("the namespace default cannot be deleted");
        }

        if (space is null && !(command.Purge && components.Count > 0))
        {
            return Reply.NotFound($"there is no namespace '{Clip.To(command.Name, Names.MaxName)}'; see 'pryvd namespace list'");
        }

        if (command.IfVersion > 0 && command.IfVersion != space?.Version)
        {
            return Reply.Conflict($"the namespace {command.Name} has changed in the meantime; nothing was deleted");
        }

        var data = command.Purge ? DataRetention.Purged : DataRetention.Expires;
        var names = command.Purge ? components : [.. transaction.State.ComponentsIn(command.Name).Select(item => item.Name)];
        names.ForEach(name => ComponentCommands.Apply(transaction, new DeleteComponent { Name = name, Data = data.Word() }));
        if (space is not null)
        {
            VarWrites.Delete(transaction, space.Variable);
            transaction.UseSettingsFromVars();
            GrantCommands.RevokeAll(transaction, grant => grant.Namespace == space.Name);
            transaction.Emit("namespace.deleted", $"namespace/{space.Name}", space.ToJson(), "");
        }

        DeleteVariablesIfPurged(transaction, command.Name);
        if (command.Purge)
        {
            RemoveGrantsIfPurged(transaction, command.Name);
        }

        return Reply.Ok();
    }

    /// <summary>Returns the deletions that are due. They keep the data for as long as that of any deleted component.</summary>
    public static IEnumerable<DeleteNamespace> Expired(ClusterState state, long nowMs) =>
        from space in state.Settings.Namespaces.Values
        where space.ExpiresMs > 0 && space.ExpiresMs <= nowMs
        select new DeleteNamespace { Name = space.Name, IfVersion = space.Version };

    /// <summary>A recovered or restored state may be older than the command that extended a namespace.</summary>
    public static void CancelExpiries(StateTransaction transaction)
    {
        foreach (var space in transaction.State.Settings.Namespaces.Values.Where(item => item.ExpiresMs > 0))
        {
            var json = ByteString.CopyFromUtf8((space with { ExpiresMs = 0 }).ToJson());
            VarWrites.Put(transaction, space.Variable, JsonBytes.Trimmed(json), ByteString.Empty);
            transaction.UseSettingsFromVars();
        }
    }

    /// <summary>The variables of a deleted namespace stay for as long as one of its components can be restored.</summary>
    public static void DeleteVariablesIfPurged(StateTransaction transaction, string space)
    {
        var state = transaction.State;
        if (!IsGone(state, space))
        {
            return;
        }

        foreach (var item in state.Vars.All().Where(item => NamespaceName.OfScope(item.Name.Scope) == space))
        {
            VarWrites.Delete(transaction, item.Name);
        }

        if (state.Cluster!.ClusterVersion >= FeatureVersions.PurgedVariableHistory)
        {
            DeleteHistories(transaction, space);
        }
    }

    /// <summary>The next owner of the name could otherwise roll a deleted secret back.</summary>
    private static void DeleteHistories(StateTransaction transaction, string space)
    {
        var deleted = transaction.State.Vars.AllDeleted().Where(item => NamespaceName.OfScope(item.Name.Scope) == space);
        foreach (var item in deleted.Where(item => item.OldestVersion < item.Version))
        {
            for (var version = item.OldestVersion; version < item.Version; version++)
            {
                transaction.RemoveVersion(item.Name, version);
            }

            transaction.Put(item with { OldestVersion = item.Version }, isNewVersion: false);
        }
    }

    /// <summary>Returns the applied components of a namespace, including the deleted ones that are not purged.</summary>
    public static IEnumerable<string> WithData(ClusterState state, string space) =>
        state
            .Running.Versions.All.Where(version => version.Spec.Owner.Length == 0)
            .Select(version => version.Component)
            .Where(name => NamespaceName.OfComponent(name) == space)
            .Distinct()
            .Order(StringComparer.Ordinal);

    /// <summary>The deletion of the namespace has revoked them.</summary>
    public static void RemoveGrantsIfPurged(StateTransaction transaction, string space)
    {
        if (transaction.State.Cluster!.ClusterVersion >= FeatureVersions.CompletePurges && IsGone(transaction.State, space))
        {
            foreach (var grant in transaction.State.Grants.Values.Where(grant => grant.Namespace == space))
            {
                transaction.Remove(Tables.Grants, grant);
            }
        }
    }

    private static bool IsGone(ClusterState state, string space) =>
        space != NamespaceName.Default && !state.Settings.Namespaces.ContainsKey(space) && !WithData(state, space).Any();
}
