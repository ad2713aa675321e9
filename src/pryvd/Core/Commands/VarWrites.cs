using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Namespaces;

namespace Pryvd.Commands;

/// <summary>
/// Validates and applies the variable writes in a command. Several kinds of commands can contain such writes. All writes are
/// validated before any is applied.
/// </summary>
internal static class VarWrites
{
    /// <summary>Returns a rejection, or null if all writes are valid.</summary>
    public static CommandReply? Check(StateTransaction transaction, IReadOnlyList<VarWrite> writes)
    {
        if (writes.Count > Limits.WritesInCommand)
        {
            return Reply.Invalid(
                $"{writes.Count} variables in one command exceed the limit of {Limits.WritesInCommand}; set them in several commands"
            );
        }

        for (var i = 0; i < writes.Count; i++)
        {
            var write = writes[i];
            if (CheckName(write.Scope, write.Key, out var name) is { } badName)
            {
                return badName;
            }

            if (CheckValue(name, write, transaction.State.Cluster?.ClusterVersion ?? 1) is { } badValue)
            {
                return badValue;
            }

            if (!write.Sealed.IsEmpty && transaction.State.Cluster?.Keys?.Accepts(write.Sealed) == false)
            {
                return Reply.Conflict($"the cluster's keys were rotated while {name.Key} was being written; try again");
            }

            if (write.HasIfVersion && CheckVersion(transaction, name, write.IfVersion) is { } conflict)
            {
                return conflict;
            }
        }

        return null;
    }

    /// <summary>
    /// Applies validated writes. The reply has the new versions, or explains why the resulting state is not allowed.
    /// </summary>
    public static CommandReply Apply(StateTransaction transaction, IReadOnlyList<VarWrite> writes)
    {
        var reply = Reply.Ok();
        reply.Versions.Capacity = writes.Count;
        var touchesSettings = false;
        for (var i = 0; i < writes.Count; i++)
        {
            VarScope.TryParse(writes[i].Scope, out var scope);
            var name = new VarName(scope, writes[i].Key);
            reply.Versions.Add(Put(transaction, name, JsonBytes.Trimmed(writes[i].Json), writes[i].Sealed));
            touchesSettings |= IsSetting(name);
            if (
                scope is { Kind: VarScopeKind.Namespace, IsPattern: false }
                && FindMissingNamespace(transaction.State, scope.Name) is { } missing
            )
            {
                return missing;
            }
        }

        return CheckResultingState(transaction, touchesSettings) ?? reply;
    }

    /// <summary>Like <see cref="Apply"/>, for a command whose reply also contains a node.</summary>
    public static CommandReply ApplyWithNode(StateTransaction transaction, IReadOnlyList<VarWrite> writes, Node node)
    {
        var reply = Apply(transaction, writes);
        reply.Node = reply.Code == ReplyCodes.Ok ? NodeRecords.ToProto(node) : null;
        return reply;
    }

    /// <summary>Returns the writes with their scope changed to the given node.</summary>
    public static IReadOnlyList<VarWrite> ForNode(IEnumerable<VarWrite> writes, string node) =>
        [.. writes.Select(write => new VarWrite(write) { Scope = VarScope.ForNode(node).ToString() })];

    public static CommandReply? CheckName(string scopeText, string key, out VarName name)
    {
        name = default;
        if (!VarScope.TryParse(scopeText, out var scope))
        {
            return Reply.Invalid(
                $"'{Clip.To(scopeText, Names.MaxName)}' is not a valid scope; expected cluster, group/G, node/N or "
                    + $"component/C, where a name has letters, digits and ._- (at most {Names.MaxName})"
            );
        }

        name = new VarName(scope, key);
        return Names.IsKey(key)
            ? null
            : Reply.Invalid(
                $"'{Clip.To(key, Names.MaxName)}' is not a valid key; use only letters, digits and ._-/ (at most {Names.MaxKey})"
            );
    }

    public static CommandReply? CheckVersion(StateTransaction transaction, VarName name, long ifVersion)
    {
        var version = transaction.State.Vars.Find(name)?.Version ?? 0;
        return version == ifVersion
            ? null
            : Reply.Conflict(
                $"{name.Key} in scope {name.Scope} has version {version}, not {ifVersion} (0 means that it does not "
                    + "exist); nothing was changed. Read its current value and try again."
            );
    }

    /// <summary>Writes the next version of a variable and returns its version number.</summary>
    public static long Put(StateTransaction transaction, VarName name, Utf8Text value, ByteString @sealed) =>
        Put(transaction, name, value, @sealed, isDeleted: false, "var.set");

    /// <summary>Adds a version that marks the variable as deleted, and returns its version number.</summary>
    public static long Delete(StateTransaction transaction, VarName name) =>
        Put(transaction, name, default, ByteString.Empty, isDeleted: true, "var.deleted");

    public static bool IsSetting(VarName name) => name.Key.StartsWith(Settings.Prefix, StringComparison.Ordinal);

    /// <summary>
    /// Checks the variables after the writes: the limits on their number and size, and that the settings are consistent.
    /// </summary>
    public static CommandReply? CheckResultingState(StateTransaction transaction, bool touchesSettings)
    {
        if (transaction.State.Vars.Count > Limits.Vars || transaction.State.Vars.Size > Limits.VarBytes)
        {
            return Reply.Invalid(
                $"the cluster would have more than {Limits.Vars} variables or {Limits.VarBytes >> 20} MiB of them; delete some"
            );
        }

        if (!touchesSettings)
        {
            return null;
        }

        var before = transaction.State.Settings.Namespaces;
        transaction.UseSettingsFromVars();
        if (
            NamespaceRules.FindConflict(transaction.State, before, spec =>
                ComponentCommands.ToConfine(transaction.State, spec)
            ) is
            { } conflict
        )
        {
            return Reply.Conflict(conflict);
        }

        return transaction.State.Settings.Validate() is { } error ? Reply.Invalid(error) : null;
    }

    /// <summary>Reads the variable instead of the settings, because an import may create the namespace in the same command.</summary>
    private static CommandReply? FindMissingNamespace(ClusterState state, string name)
    {
        if (name == NamespaceName.Default)
        {
            return Reply.Invalid("the namespace default reads the variables of the cluster; use the scope cluster");
        }

        return state.Vars.Find(new NamespaceSetting(name).Variable) is null
            ? Reply.NotFound(NamespaceSetting.DescribeMissing(name))
            : null;
    }

    private static long Put(
        StateTransaction transaction,
        VarName name,
        Utf8Text value,
        ByteString @sealed,
        bool isDeleted,
        string kind
    )
    {
        var old = transaction.State.Vars.FindAny(name);
        var version = (old?.Version ?? 0) + 1;
        var item = new ExtraVar
        {
            // All versions of a variable share one name object. This saves memory, because thousands of versions are created.
            Name = old?.Name ?? name,
            Value = value,
            Sealed = @sealed,
            Deleted = isDeleted,
            Version = version,
            OldestVersion = StatePruner.PruneVersions(transaction, name, version, old?.OldestVersion ?? 1),
            Index = transaction.Index,
            TimeMs = transaction.TimeMs,
            Actor = transaction.Actor,
        };
        transaction.Put(item, isNewVersion: true);
        transaction.Emit(kind, old, item);
        return version;
    }

    /// <summary>Validates the value on its own, regardless of other variables.</summary>
    /// <param name="clusterVersion">The command set version, which determines which settings exist.</param>
    public static CommandReply? CheckValue(VarName name, VarWrite write, uint clusterVersion)
    {
        var isSecret = !write.Sealed.IsEmpty;
        var bytes = isSecret ? write.Sealed.Length : write.Json.Length;
        if (bytes > Limits.ValueBytes)
        {
            return Reply.Invalid(
                $"the value of {name.Key} has {bytes} bytes, at most {Limits.ValueBytes} are allowed; store large "
                    + "content in a file and put the file's path in the variable"
            );
        }

        if (isSecret ? write.Json.Length > 0 : !JsonBytes.IsValid(write.Json.Span))
        {
            return Reply.Invalid(
                isSecret
                    ? $"{name.Key} has both an encrypted and a plain value; give only one"
                    : $"the value of {name.Key} is not valid JSON (nested at most {Limits.JsonDepth} deep); a string needs quotes, for example \"text\""
            );
        }

        return IsSetting(name) && SettingWrites.Validate(name, write.Json.ToStringUtf8(), isSecret, clusterVersion) is { } error
            ? Reply.Invalid(error)
            : null;
    }
}
