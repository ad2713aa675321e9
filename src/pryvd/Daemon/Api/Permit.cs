using Grpc.Core;
using Pryvd.Backup;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Copies;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Operations;

namespace Pryvd.Api;

/// <summary>
/// Checks the targets of one call against the caller's credential. A target in another namespace or project gets the same error whether
/// or not it exists.
/// </summary>
/// <param name="selected">The namespace to which the caller narrows lists, or empty.</param>
internal sealed class Permit(NodeHost host, ClusterBackups backups, ServerCallContext context, Grant? grant, string selected)
{
    private readonly List<Func<Task>> _lookups = [];
    private Task<IReadOnlyList<StoredBackup>>? _backups;
    private Task<CopyList>? _copies;
    private bool _namesTarget;

    public Grant? Grant => grant;

    public Visibility Visibility => new(grant, _namesTarget ? "" : selected, State);

    private ClusterState State => host.Session?.Store.Read().State ?? ClusterState.Empty;

    private bool IsRestricted => grant is { IsRestricted: true };

    public static RpcException Denied(Grant grant, string reason)
    {
        var scope = grant switch
        {
            { IsClusterWide: true } => "for the cluster",
            { Projects.Count: 0 } => $"in namespace {grant.Namespace}",
            _ => $"for {string.Join(", ", grant.Projects.Select(NamespaceName.Local))} in namespace {grant.Namespace}",
        };
        return new RpcException(
            new Status(
                StatusCode.PermissionDenied,
                $"The credential {grant.Name} has the role {grant.RoleName} {scope}: {reason}."
            )
        );
    }

    /// <summary>Refuses the call unless the condition holds or the caller administers the cluster.</summary>
    public Permit Require(bool condition, string reason) => condition || !IsRestricted ? this : throw Denied(grant!, reason);

    public Permit Namespace(string name) =>
        Require(grant?.Reaches(name.Length == 0 ? NamespaceName.Default : name) != false, "the request is for another namespace");

    /// <param name="name">A component, an instance or a part.</param>
    public Permit Read(string name)
    {
        _namesTarget |= name.Length > 0;
        Require(name.Length > 0 || grant is { IsClusterWide: true }, "specify a component");
        var shown = Clip.To(name, Names.MaxName);
        Require(grant?.Reaches(NamespaceName.OfComponent(name)) != false, $"'{shown}' is in another namespace");
        return Require(grant?.CoversComponent(State.Running, name) != false, $"'{shown}' is none of its projects");
    }

    /// <summary>For a filter, where an empty name means everything that the caller sees.</summary>
    public Permit ReadOrAll(string name) => name.Length == 0 ? this : Read(name);

    /// <summary>For changing or entering a component, and for its secrets and data.</summary>
    public Permit Operate(string name)
    {
        Read(name).Require(name.Length > 0, "specify a component");
        Require(grant?.Role >= AccessRole.Deploy, "this needs the role deploy");
        var obstacle = IsRestricted ? DeployLimits.FindObstacle(grant!, State, name.Split('/')[0]) : null;
        return Require(obstacle is null, obstacle ?? "");
    }

    /// <summary>A clone gets the variables that are stored under its name, so a project may take only a name of its own.</summary>
    public Permit NewClone(string name, string original)
    {
        if (grant is not { Projects.Count: > 0 } || grant.CoversComponent(State.Running, name))
        {
            return Operate(name);
        }

        var isUnused = Project.Find(State.Running, name) is null && !State.Vars.InScope(VarScope.ForComponent(name)).Any();
        return Require(
            isUnused && name.StartsWith($"{original}-", StringComparison.Ordinal),
            $"a clone needs an unused name that starts with {NamespaceName.Local(Clip.To(original, Names.MaxName))}-"
        );
    }

    public Permit Residency(bool mayLeave) =>
        Require(!mayLeave || grant?.Role == AccessRole.Admin, "overriding 'stays_in' needs the role admin");

    public Permit Each<T>(IEnumerable<T> items, Func<T, Permit> check)
    {
        foreach (var item in items)
        {
            check(item);
        }

        return this;
    }

    public Permit Variables(string scopeText, bool operate)
    {
        _namesTarget = true;
        if (!VarScope.TryParse(scopeText, out var scope) || NamespaceName.OfScope(scope) is not { } space)
        {
            return Require(!operate && grant is { IsClusterWide: true }, "specify --scope component/NAME or namespace/NAME");
        }

        if (scope.Kind == VarScopeKind.Component)
        {
            return operate ? Operate(scope.Name) : Read(scope.Name);
        }

        Namespace(space).Require(grant?.Covers(space) != false, "all projects of the namespace share these variables");
        if (!operate)
        {
            return this;
        }

        Require(grant?.Role >= AccessRole.Deploy, "this needs the role deploy");
        return Each(
            State.Running.Components.Keys.Where(name => NamespaceName.Matches(space, NamespaceName.OfComponent(name))),
            Operate
        );
    }

    public Permit Job(long id, bool operate) =>
        Later(async () =>
        {
            if (!operate && grant!.IsClusterWide)
            {
                return;
            }

            if (!State.Jobs.ContainsKey(id))
            {
                await Reads.ConfirmPromptlyAsync(host.RequireSession(), context);
            }

            var components =
                State.Jobs.TryGetValue(id, out var job) && !Visibility.IsOfPreviousOwner(State, job)
                    ? JobComponents.Owners(job)
                    : [];
            RequireOwn(components, $"job {id}").Each(operate ? components : [], name => Operate(name!));
        });

    public Permit Copy(string id) =>
        Later(async () =>
        {
            _copies ??= ClusterCopies.ListAsync(host.RequireSession(), "", measure: false, context.CancellationToken);
            var components = (await _copies)
                .Copies.Where(copy => copy.Id == id)
                .Select(copy => copy.Instance?.Component)
                .ToList();
            RequireOwn(components, $"copy {Clip.To(id, Names.MaxName)}").Each(components, name => Operate(name!));
        });

    public Permit Backup(string id) =>
        Later(async () =>
        {
            _backups ??= backups.ListAsync(context);
            var (prefix, cluster) = (RecoveryPoint.Parse(id).Backup, BackupLocations.NameOf(State.Cluster!));
            var components = (await _backups)
                .Where(backup => backup.Id.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))
                .Select(backup => backup.Cluster == cluster ? JobComponents.OfBackup(backup.Subject) : null)
                .ToList();
            RequireOwn(components, $"backup {Clip.To(id, Names.MaxName)}").Each(components, name => Operate(name!));
        });

    /// <param name="node">The node with the copy, or empty for a backup.</param>
    public Permit Source(string id, string node) => node.Length == 0 ? Backup(id) : Copy(id);

    /// <summary>Checks the targets that are named by an id, whose owners must be looked up.</summary>
    public async Task FinishAsync()
    {
        foreach (var lookup in _lookups)
        {
            await lookup();
        }
    }

    private Permit RequireOwn(IReadOnlyList<string?> components, string what) =>
        Require(
            components.Count > 0 && components.All(name => name is not null && grant!.CoversComponent(State.Running, name)),
            $"there is no {what} that it may use"
        );

    private Permit Later(Func<Task> lookup)
    {
        if (IsRestricted)
        {
            _lookups.Add(lookup);
        }

        return this;
    }
}
