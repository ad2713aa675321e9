using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations;

/// <summary>
/// Replaces the data of a project in a namespace with that of the same project elsewhere. Each data folder gets an ordinary
/// <see cref="RestoreJob"/>, whose source belongs to another instance.
/// </summary>
internal sealed class NamespaceCopy
{
    private readonly ClusterState _state;
    private readonly ComponentSpec _from;
    private readonly ComponentSpec _to;

    private NamespaceCopy(ClusterState state, ComponentSpec from, ComponentSpec to) => (_state, _from, _to) = (state, from, to);

    /// <summary>The instances whose data is copied.</summary>
    public IReadOnlyList<InstanceId> Origins => InstancesWithFiles(_from);

    /// <summary>Whether a snapshot of the running project is of one moment. Files and a replicated database are not.</summary>
    public bool CanUseLiveData => Origins.DistinctBy(origin => origin.Component).Count() == 1;

    public string Subject => $"component/{_to.Name} from component/{_from.Name}";

    /// <exception cref="Grpc.Core.RpcException">The data cannot or may not be copied there.</exception>
    public static NamespaceCopy Parse(ClusterState state, NamespaceCopyRequest request)
    {
        var space = RequestNames.Namespace(request.Namespace);
        var from = FindProject(state, request.Component)
            ?? throw Errors.NotFound($"There is no project '{Clip.To(request.Component, Names.MaxName)}'; 'pryvd ps' shows all.");
        if (space == NamespaceName.Default || space == NamespaceName.OfComponent(from.Name))
        {
            throw Errors.Invalid(
                $"Data is copied only into another namespace than its own, and never into {NamespaceName.Default}."
            );
        }

        var name = NamespaceName.Local(from.Name);
        var to = FindProject(state, NamespaceName.Qualify(space, name))
            ?? throw Errors.NotFound(
                $"There is no project {name} in {space}. Deploy it with 'pryvd up --namespace {space}' first."
            );
        var copy = new NamespaceCopy(state, from, to);
        return copy.FindObstacle() is { } obstacle ? throw Errors.Conflict($"The data cannot be copied: {obstacle}.") : copy;
    }

    /// <summary>Returns the plan that copies the current data.</summary>
    public RestorePlan PlanLive()
    {
        var copies = Origins.Select(origin => new CopyInfo
        {
            Instance = $"{origin}",
            Id = DataSource.LiveId,
            Role = CopyCodes.Format(CopyRole.Home),
        });
        return new RestorePlan { Copies = { copies } };
    }

    /// <summary>Drops from a plan what concerns data folders without files, and warns if nothing anonymizes the data.</summary>
    public RestorePlan Complete(RestorePlan plan)
    {
        bool Concerns(string instance) => instance.Length == 0 || Origins.Any(origin => $"{origin}" == instance);
        var completed = new RestorePlan
        {
            Copies = { plan.Copies.Where(copy => Concerns(copy.Instance)) },
            Warnings = { plan.Warnings.Where(notice => Concerns(notice.Instance) && notice.Code != RestoreCodes.MovedUsers) },
            Obstacles = { plan.Obstacles.Where(notice => Concerns(notice.Instance)) },
        };
        if (!HasHook(_to))
        {
            var message =
                $"{_to.Name} has no '{HookNames.Anonymize}' hook, so it gets all personal data and passwords unchanged.";
            completed.Warnings.Add(RestorePlanner.Notice(RestoreCodes.NotAnonymized, "", message));
            return completed;
        }

        if (_state.Running.Components[_to.Name].Stopped)
        {
            var message =
                $"{_to.Name} is stopped, so its '{HookNames.Anonymize}' hook runs at its next start. The data cannot be read until then.";
            completed.Warnings.Add(RestorePlanner.Notice(RestoreCodes.NotAnonymized, "", message));
        }

        var hooked = Project.MemberSpecsOf(_to).Where(member => member.Hooks.ContainsKey(HookNames.Anonymize)).ToList();
        foreach (var origin in Origins.Where(origin => hooked.TrueForAll(member => member.Name != TargetOf(origin).Component)))
        {
            var message =
                $"The '{HookNames.Anonymize}' hook does not cover the data of {_state.NameOf(origin)}, which is copied unchanged.";
            completed.Warnings.Add(RestorePlanner.Notice(RestoreCodes.NotAnonymized, $"{origin}", message));
        }

        return completed;
    }

    /// <param name="sources">One for each of <see cref="Origins"/>.</param>
    /// <returns>The jobs, in the order of the sources.</returns>
    public List<Job> ToJobs(IReadOnlyCollection<RestoreSource> sources)
    {
        var origins = Origins.ToDictionary(origin => $"{origin}");
        if (sources.Count != origins.Count || origins.Keys.Except(sources.Select(source => source.Instance)).Any())
        {
            throw Errors.Invalid($"The sources must name each of {string.Join(", ", origins.Keys)} once.");
        }

        return [.. sources.Select(source => JobOf(origins[source.Instance], source))];
    }

    private static ComponentSpec? FindProject(ClusterState state, string name) =>
        state.Running.Components.GetValueOrDefault(name) is { Deleting: false, Spec.Kind: MemberKind.Main } project
            ? project.Spec
            : null;

    private static List<InstanceId> InstancesWithFiles(ComponentSpec project) =>
        [
            .. Project
                .MemberSpecsOf(project)
                .Where(DataSet.HasFiles)
                .SelectMany(member => member.Instances())
                .Select(instance => instance.First)
                .Distinct(),
        ];

    private static bool HasHook(ComponentSpec project) => project.WithAllParts().Hooks.ContainsKey(HookNames.Anonymize);

    private InstanceId TargetOf(InstanceId origin) =>
        origin with
        {
            Component = _to.Name + origin.Component[_from.Name.Length..],
        };

    private Job JobOf(InstanceId origin, RestoreSource source)
    {
        var isId =
            Names.IsHex(RecoveryPoint.Parse(source.Id).Backup, 8, 64) && (source.NodeId == "" || Names.IsName(source.NodeId));
        if (!isId && source is not { Id: DataSource.LiveId, NodeId: "" })
        {
            throw Errors.Invalid($"'{Clip.To(source.Id, 80)}' is not the id of a copy or a backup.");
        }

        var target = BackupJob.SourceAssignment(_state, TargetOf(origin))!;
        var copy = DataSource.FromRequest(source.NodeId, source.Id);
        var replicas = AutomaticSwitchovers.OtherReplicas(_state, target).Prepend(target.Instance);
        return RestoreJob.Create(replicas, copy, isTest: false).With(Job.CloneOf, origin.Component);
    }

    private string? FindObstacle()
    {
        if (Origins.Count == 0)
        {
            return $"{_from.Name} has no data";
        }

        if (
            !Origins.Select(TargetOf).ToHashSet().SetEquals(InstancesWithFiles(_to))
            || (_from.Parts.Count > 0) != (_to.Parts.Count > 0)
        )
        {
            return $"{_to.Name} stores its data in another layout than {_from.Name}. Give both the same volumes and 'count', and "
                + "'replicas' for the same services";
        }

        return FindVolumeObstacle()
            ?? FindHookObstacle()
            ?? Origins.Select(FindPlacementObstacle).FirstOrDefault(obstacle => obstacle is not null);
    }

    /// <summary>A folder that no service mounts where the original does is neither used nor seen by the hook.</summary>
    private string? FindVolumeObstacle()
    {
        var targets = _to.WithAllParts().Parts;
        var misplaced =
            from part in _from.WithAllParts().Parts
            from volume in part.Folders
            let there = targets.FirstOrDefault(other => other.Name == part.Name)?.Folders.GetValueOrDefault(volume.Key)
            where
                there is null
                    ? HasHook(_to) && !targets.Any(other => other.Folders.Values.Contains(volume.Value))
                    : there != volume.Value
            select $"{part.Name} keeps {volume.Key} in the volume '{volume.Value}', but {_to.Name} "
                + $"{(there is null ? "lacks that volume" : $"uses '{there}'")}. Give both the same volume names and paths";
        return misplaced.FirstOrDefault();
    }

    private string? FindHookObstacle()
    {
        if (HasHook(_from) && !HasHook(_to))
        {
            return $"{_to.Name} lacks the '{HookNames.Anonymize}' hook of {_from.Name}. Deploy a version with the hook there first";
        }

        var whole = _to.WithAllParts();
        if (whole.Hooks.GetValueOrDefault(HookNames.Anonymize) is not { } hook)
        {
            return null;
        }

        var owner = whole.Parts.FirstOrDefault(part => part.Name == hook.Part);
        if (RunOnce.AppliesTo(owner ?? (ProcessSpec)whole) || owner?.Schedule is not null)
        {
            return $"the '{HookNames.Anonymize}' hook needs a service that keeps running. Move the hook to the database";
        }

        if (whole.Ports.FirstOrDefault(port => port.IsPublic && port.Part == hook.Part) is { } open)
        {
            return $"the port {open.Name} of {_to.Name} would be public before the '{HookNames.Anonymize}' hook has run. Do not publish "
                + "it there, or give the namespace a domain";
        }

        // The other services do not wait for the hook of a service in another data folder, but they cannot reach a database.
        return _to.HasDatabases && _to.Hooks.ContainsKey(HookNames.Anonymize)
            ? $"a replicated database would serve before the '{HookNames.Anonymize}' hook has run. Move the hook to that database"
            : null;
    }

    private string? FindPlacementObstacle(InstanceId origin)
    {
        var replicas = _state.Running.Assignments.CopiesOf(TargetOf(origin)).ToList();
        if (replicas.Count == 0 || BackupJob.SourceAssignment(_state, origin) is null)
        {
            return $"{_state.NameOf((replicas.Count == 0 ? TargetOf(origin) : origin))} has no node yet; 'pryvd ps' shows why";
        }

        if (_from.StaysIn.Length == 0)
        {
            return null;
        }

        if (_to.StaysIn != _from.StaysIn)
        {
            return $"{_from.Name} has 'stays_in: {_from.StaysIn}', so {_to.Name} needs it too";
        }

        var outside = replicas
            .SelectMany(replica => replica.Standby is { } standby ? [replica.Node, standby] : new[] { replica.Node })
            .Where(node => DataResidency.Excludes(_state, origin, node))
            .Select(node => _state.Nodes.Find(node)!.Name)
            .FirstOrDefault();
        return outside is null
            ? null
            : $"{_from.Name} stays in its {_from.StaysIn}, but {_to.Name} has data on {outside}, which is outside. Move it there "
                + $"with '{Suggestion.Move.For(_state, TargetOf(origin))} --to NODE --may-leave'";
    }
}
