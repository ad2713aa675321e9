using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using GetRestartsReply = Pryv.V1.GetRestartsReply;

namespace Pryvd.Planning;

/// <summary>
/// Says for each service of a project what the loss of its machine would cost now. For a service that is not placed yet, it assumes
/// the loss of a voter.
/// </summary>
/// <param name="voters">The nodes that vote in Raft.</param>
public sealed class MachineLoss(ClusterState state, IReadOnlyList<NodeId> voters)
{
    private const int NodesForFailover = 3;
    private const string NoRestart = "no restart until you act";
    private const string NoQuorum = $"{NoRestart}, because the cluster loses its quorum";

    /// <summary>Paths of the machine that hold no data of an application.</summary>
    private static readonly string[] SystemPaths =
    [
        "/dev",
        "/proc",
        "/sys",
        "/run",
        "/var/run",
        "/tmp",
        "/lib/modules",
        "/etc/localtime",
        "/etc/timezone",
    ];

    /// <summary>The ages of standbys and frequent backups, which only the leader knows.</summary>
    public GetRestartsReply Reported { get; init; } = new();

    /// <summary>Null unless a plan is made, which may add a mirror.</summary>
    internal MirrorFitness? Fitness { get; init; }

    private string Detection => $"after {state.Settings.DeadTimeoutMs / 1_000} s";

    public Protection Assess(Assignment assignment) => Assess(SpecOf(assignment), assignment, assignment.Node);

    /// <summary>Decides what is protected. Plans, 'status', 'component show' and the dashboard only put the result into words.</summary>
    /// <param name="member">The current spec, or a planned one. Copies that a plan adds count if a node can take them.</param>
    private Protection Assess(ComponentSpec member, Assignment? assignment, NodeId? node)
    {
        var repository = BackupSettings.From(state.Vars).To;
        var hostsRepository = BackupSettings.NodeOf(repository) is { } name && state.Nodes.FindActive(name)?.Id == node;
        var backupMs = assignment is null ? 0 : BackupMsOf(assignment.Instance);
        var hasBackup = assignment is { HomeMade: true } ? backupMs > 0 : repository.Length > 0 && member.Backup;
        var hasStandby = HasStandby(member, assignment, node);
        var standby = hasStandby ? Reported.Standbys.GetValueOrDefault($"{assignment?.Instance}") : null;
        var standbyMs = !hasStandby || standby is { Replaced: true } ? 0 : standby?.MomentMs;
        var obstacle = AddsMirror(member, assignment) ? Fitness?.FindObstacle(member, node, CandidatesFor(member)) : null;
        return new Protection
        {
            Copy = member switch
            {
                { IsReplicated: true } when HasFollower(member, assignment, node) => SurvivingCopy.Replica,
                _ when hasStandby && obstacle is null && !Standbys.IsCopy(member) && IsMirrored(member, assignment) =>
                    SurvivingCopy.Mirror,
                _ when standbyMs != 0 => SurvivingCopy.Standby,
                _ when !hasBackup || hostsRepository => SurvivingCopy.None,
                { HasLog: true, Backup: true } when repository.Length > 0 && !IsArchiveBehind(assignment) =>
                    SurvivingCopy.Archive,
                _ => SurvivingCopy.Backup,
            },
            StandbyMs = standbyMs,
            HistoryMs = standby?.HistoryMs ?? 0,
            BackupMs = backupMs,
            HostsRepository = hostsRepository,
            KeepsQuorum = KeepsQuorum(node),
            StandbyFault = obstacle ?? (assignment?.Standby is { } other ? FindStandbyFault(assignment, other) : null),
        };
    }

    public IEnumerable<string> Describe(ComponentSpec spec)
    {
        var parts = spec.WithAllParts().Parts;
        if (
            spec.Cloned is not null
            || spec.Kind != MemberKind.Main
            || spec.IsReplicated
            || !(spec.Count == 1 || parts.Any(PostgresImage.IsDatabase))
        )
        {
            yield break;
        }

        // A service with 'restart: on-failure' counts as running once, but may well be a database.
        var services = parts.Where(part =>
            !RunOnce.AppliesTo(part) || (StandIns.WritesData(part) && !ReleaseSteps.IsStep(spec, part.Name))
        );
        foreach (var same in services.GroupBy(part => string.Join("; ", HostDataOf(part).Prepend(CostOf(spec, part)))))
        {
            yield return $"If the machine of {string.Join(", ", same.Select(part => part.Name))} is lost: {same.Key}.";
        }

        if (MachineNeeds.FindTie(spec) is { } tie && HasOtherNode(spec, Find(spec.Name)?.Node))
        {
            yield return $"Drains leave {spec.Name} where it is, because {tie.Explain("another node")}.";
        }

        if (DescribeOffer(spec) is { } offer)
        {
            yield return offer;
        }

        if (
            AddsMirror(spec, Find(spec.Name))
            && !Standbys.MayRunAhead(spec)
            && Fitness?.FindLongRoundTripMs(CandidatesFor(spec)) is { } ms
        )
        {
            yield return $"{(Gates.FindObstacle(spec) is null ? "After a write, each reply" : "Each flush")} of {spec.Name} waits for a round trip of {ms:0} ms to its standby. "
                + "With 'standby_max_loss', it does not wait, and a failover can lose writes.";
        }

        foreach (var part in parts.Where(PostgresImage.IsDatabase))
        {
            if (!part.IsReplicated)
            {
                var nodes = voters.Count < NodesForFailover ? "three nodes and " : "";
                yield return $"With {nodes}'x-pryvd: {{ replicas: 3 }}', {part.Name} fails over in seconds and loses no commit.";
            }
            else if (part.Folders.Except(PostgresImage.DataMountsOf(part)).ToList() is [_, ..] others)
            {
                yield return $"Each replica of {part.Name} has its own {string.Join(", ", others.Select(mount => mount.Key))}; "
                    + "only the database is replicated.";
            }
        }
    }

    /// <summary>Returns why the loss of a machine would now cost a project more than the ages of its copies suggest.</summary>
    public IEnumerable<string> RisksOf(ComponentSpec project)
    {
        var risks = project.WithAllParts().ProcessSpecs.SelectMany(HostDataOf).ToList();
        var assignments = Target.Resolve(state.Running, project.Name)?.Assignments ?? [];
        foreach (var assignment in assignments.Where(item => item is { Spec.KeepsData: true, Role: not InstanceRole.Follower }))
        {
            var protection = Assess(assignment);
            if (MachineNeeds.FindUnmetOnStandby(state, assignment) is { } need)
            {
                risks.Add($"no failover, because it needs {need.Text} of its machine");
            }
            else if (assignment.IsLeased && !protection.KeepsQuorum && !FailoverJob.IsUnderWay(state, assignment))
            {
                risks.Add("no failover, because no voter is spare");
            }

            if (protection.StandbyFault is { } fault)
            {
                risks.Add(fault);
            }

            if (protection is { Copy: SurvivingCopy.None, HostsRepository: true, BackupMs: > 0 })
            {
                risks.Add("the backups are on the same machine");
            }
        }

        return risks.Distinct();
    }

    /// <summary>Says why a project has less than a standby that takes over. Returns null if another sentence says that.</summary>
    private string? DescribeOffer(ComponentSpec spec)
    {
        var lacksCopy = spec is { StandbyMs: null, Home: HomePolicy.Move } && Standbys.IntervalMs(state.Settings, spec) == 0;
        if (Fitness is null || !(lacksCopy ? spec.Parts.Any(HasVolumes) : Standbys.IsCopy(spec)))
        {
            return null;
        }

        var offer = DefaultStandbys.Offer(state, Fitness, lacksCopy ? spec : spec with { StandbyMs = null });
        return offer.Kind switch
        {
            StandbyKind.None when lacksCopy && state.Nodes.Active.Skip(1).Any() =>
                $"{spec.Name} gets no copy on another machine, because {offer.Reason}.",
            StandbyKind.Copy when !lacksCopy && MachineNeeds.FindTie(spec) is null =>
                $"The copy of {spec.Name} does not take over by itself, because {offer.Reason}.",
            StandbyKind.Failover when !lacksCopy =>
                $"The copy of {spec.Name} does not take over by itself. 'pryvd up' changes that, unless its file "
                    + "sets 'home: move' or 'exclusive: false'.",
            _ => null,
        };
    }

    /// <summary>Names the writable mounts of the machine, which no standby, replica or backup contains.</summary>
    private static IEnumerable<string> HostDataOf(ProcessSpec service) =>
        from mount in HostMount.AllIn(service.Container)
        where
            !mount.IsReadOnly
            && !mount.Source.EndsWith(".sock", StringComparison.Ordinal)
            && !SystemPaths.Any(path => $"{mount.Source}/".StartsWith($"{path}/", StringComparison.Ordinal))
        select $"all of {mount.Source} is lost with the machine";

    private string? FindStandbyFault(Assignment assignment, NodeId standby)
    {
        if (!IsResponsive(standby))
        {
            return "the standby's node does not answer";
        }

        if (HasWarning(assignment, NodeWarningKind.StandbyNotReady) && MachineNeeds.FindUnmetOnStandby(state, assignment) is null)
        {
            return "the standby's node cannot run it";
        }

        // A node withdraws its warning some seconds after the mirror has come into sync.
        var isOutdated =
            assignment.History.Sync is not { InSync: true } && HasWarning(assignment, NodeWarningKind.StandbyOutdated);
        if (isOutdated || HasWarning(assignment, NodeWarningKind.StandbyMissing))
        {
            return "the standby is not being synced";
        }

        if (Standbys.IsBehind(assignment) || HasWarning(assignment, NodeWarningKind.MirrorFailed))
        {
            return "the standby is not in sync";
        }

        return HasWarning(assignment, NodeWarningKind.SnapshotStorageFailed) ? "the snapshot storage has failed" : null;
    }

    private bool HasWarning(Assignment assignment, NodeWarningKind kind) =>
        new[] { assignment.Node, assignment.Standby ?? assignment.Node }
            .SelectMany(node => state.Nodes.Find(node)?.Warnings ?? NodeWarnings.Empty)
            .Any(warning =>
                warning.Kind == kind
                && (warning.Subject == $"{assignment.Instance}" || warning.Subject == assignment.Instance.Component)
            );

    private string CostOf(ComponentSpec project, PartSpec part)
    {
        var member = project.MemberWith(part.Name);
        var assignment = Find(member.Name);

        // A new database member starts on the node of its project.
        var node = (assignment ?? Find(project.Name))?.Node;
        if (part.IsReplicated)
        {
            return CostOfPrimary(member, Assess(member, assignment, node));
        }

        if (part.Nodes > 1 && HasOtherNode(member, node))
        {
            return "the copies on other nodes keep running";
        }

        if (!member.KeepsData)
        {
            var volumes = HasVolumes(part) ? ", with empty volumes" : "";
            return DescribeWait(member, assignment, node)
                ?? FindBlocker(member, node)
                ?? $"restart on another node {Detection}{volumes}";
        }

        var protection = Assess(member, assignment, node);
        var outage = DescribeWait(member, assignment, node) ?? DescribeOutage(member, protection);
        return HasVolumes(part) ? $"{outage}, and {DescribeLoss(member, protection)}" : outage;
    }

    private static bool HasVolumes(PartSpec part) => StandIns.WritesData(part.WithoutNodeMounts());

    /// <summary>Returns null unless the service would wait for its machine, because no successor has what it needs.</summary>
    private string? DescribeWait(ComponentSpec member, Assignment? assignment, NodeId? node)
    {
        // A copy that becomes a standby moves to a node on which the project works.
        var standby = assignment is null || AddsMirror(member, assignment) ? null : LostHome.StandbyNodeOf(state, assignment);
        var successors = standby is null ? CandidatesFor(member).FindAll(other => other.Id != node) : [standby];
        var unmet = successors.ConvertAll(other => MachineNeeds.FindUnmet(member, member, other));

        // An instance that has no node yet will get one of the suitable nodes itself.
        var suitable = unmet.Count(need => need is null) - (node is null ? 1 : 0);
        return suitable <= 0 && unmet.Find(need => need is not null) is { } first
            ? $"it waits for that machine, because it needs {first.Text} there"
            : null;
    }

    private string CostOfPrimary(ComponentSpec member, Protection protection) =>
        protection switch
        {
            { Copy: not SurvivingCopy.Replica } =>
                $"{NoRestart}, because no follower is in sync, and {DescribeLoss(member, protection)}",
            { KeepsQuorum: false } => $"{NoQuorum}, but a follower has every commit",
            _ => $"a follower is promoted {Detection}, and {DescribeLoss(member, protection)}",
        };

    private string DescribeOutage(ComponentSpec member, Protection protection)
    {
        if (protection.Copy is not (SurvivingCopy.Standby or SurvivingCopy.Mirror) || member.Home != HomePolicy.Standby)
        {
            return NoRestart;
        }

        var defaultMs = Standbys.IsContinuous(member) ? state.Settings.DeadTimeoutMs : state.Settings.StandbyAfterMs;
        return protection switch
        {
            { KeepsQuorum: false } => NoQuorum,
            { Copy: SurvivingCopy.Standby } when Standbys.IsContinuous(member) && !Standbys.MayRunAhead(member) =>
                $"{NoRestart}, because {protection.StandbyFault ?? "the standby is not in sync"}",
            { StandbyFault: { } fault } => $"a restart is not certain, because {fault}",
            { Copy: SurvivingCopy.Standby } when member.StandbyMaxLossMs < Standbys.IntervalMs(state.Settings, member) =>
                "a restart is not certain, because of 'standby_max_loss'",
            _ => $"restart on another node after {(member.StandbyAfterMs ?? defaultMs) / 1_000} s",
        };
    }

    private string DescribeLoss(ComponentSpec member, Protection protection) =>
        protection.Copy switch
        {
            SurvivingCopy.Replica => "no commit is lost",
            SurvivingCopy.Mirror => $"no {(Gates.FindObstacle(member) is null ? "confirmed" : "flushed")} write is lost",
            SurvivingCopy.Standby when protection.StandbyFault is not null => "the writes since the last sync are lost",
            SurvivingCopy.Standby =>
                $"the writes of about the last {Math.Max(1, Standbys.IntervalMs(state.Settings, member) / 1_000)} s are lost",
            SurvivingCopy.Archive => "the commits of about the last 30 s are lost",
            SurvivingCopy.Backup => "the writes since the last backup are lost",
            _ => "all data is lost, for lack of a backup elsewhere",
        };

    private bool HasFollower(ComponentSpec member, Assignment? primary, NodeId? node)
    {
        if (primary is not { Spec.IsReplicated: true })
        {
            return HasOtherNode(member, node);
        }

        if (primary.Spec.IsSynchronous)
        {
            var holders = CommitQuorum.HoldersOf(state.Running, primary);
            return holders.Count > 0 && holders.TrueForAll(holder => Succession.IsAvailable(state, holder));
        }

        // Without a 'position' hook, a follower's health is all that is known about it.
        return state
            .Running.Assignments.CopiesOf(primary.Instance)
            .Any(copy =>
                copy.Role == InstanceRole.Follower
                && Succession.IsAvailable(state, copy)
                && (copy.InSync || !copy.Spec.Hooks.ContainsKey(HookNames.Position))
            );
    }

    private bool AddsMirror(ComponentSpec member, Assignment? assignment) =>
        Standbys.WantsMirror(member)
        && (assignment is not { HomeMade: true } || Standbys.KindOf(SpecOf(assignment)) < Standbys.KindOf(member));

    private bool IsMirrored(ComponentSpec member, Assignment? assignment) =>
        AddsMirror(member, assignment)
        || (
            Standbys.IsContinuous(member)
            && assignment is { History.Sync.InSync: true }
            && !HasWarning(assignment, NodeWarningKind.MirrorFailed)
        );

    private long BackupMsOf(InstanceId instance) =>
        Math.Max(BackupJob.DataMsOf(state, instance), Reported.BackupMs.GetValueOrDefault($"{instance}"));

    private bool IsArchiveBehind(Assignment? assignment) =>
        state
            .Nodes.Active.SelectMany(item => item.Warnings)
            .Any(warning => warning.Kind == NodeWarningKind.ArchiveFailed && warning.Subject == $"{assignment?.Instance.First}");

    private string? FindBlocker(ComponentSpec member, NodeId? node)
    {
        if (!HasOtherNode(member, node))
        {
            return $"{NoRestart}, because no other node can run it";
        }

        return KeepsQuorum(node) ? null : NoQuorum;
    }

    private bool HasStandby(ComponentSpec member, Assignment? assignment, NodeId? node)
    {
        var isWanted = Standbys.IntervalMs(state.Settings, member) > 0;
        if (assignment is not { HomeMade: true } || isWanted != (Standbys.IntervalMs(state.Settings, SpecOf(assignment)) > 0))
        {
            var home = node is { } id ? state.Nodes.Find(id) : null;
            return isWanted
                && HasOtherNode(member, node)
                && (
                    home is null
                    || CandidatesFor(member).Exists(other => other != home && CopyTrust.FindObstacle(member, home, other) is null)
                );
        }

        return assignment.Standby is { } standby
            && IsResponsive(standby)
            && !HasWarning(assignment, NodeWarningKind.StandbyMissing);
    }

    private ComponentSpec SpecOf(Assignment assignment) =>
        state.Running.Components.GetValueOrDefault(assignment.Instance.Component)?.Spec ?? assignment.Spec;

    private bool KeepsQuorum(NodeId? lost) => CountWithout([.. voters.Where(IsResponsive)], lost) > voters.Count / 2;

    private bool HasOtherNode(ComponentSpec member, NodeId? lost) =>
        CountWithout(CandidatesFor(member).ConvertAll(node => node.Id), lost) > 0;

    private ILookup<string, string?> ArchitecturesInUse => field ??= Architectures.InUse(state);

    internal List<Node> CandidatesFor(ComponentSpec member) =>
        [
            .. from node in state.Nodes.Active
            where Architectures.FindObstacle(ArchitecturesInUse, node, member) is null
            where node is { State: NodeState.Ready, Cordoned: false, Role: not NodeRole.Witness } && node.Has(Duty.Worker)
            let slot = new NodeSlot(node, view: null, node.EffectiveTags, ineligibility: null)
            where member.Constraints.All(constraint => Tags.Meets(slot, constraint))
            select node,
        ];

    private static int CountWithout(List<NodeId> nodes, NodeId? lost) =>
        lost is null ? nodes.Count - 1 : nodes.Count(node => node != lost);

    private bool IsResponsive(NodeId node) => state.Nodes.Find(node) is { IsUnresponsive: false, IsRemoved: false };

    private Assignment? Find(string component) => state.Running.Assignments.ServingOf(new InstanceId(component, 0));
}
