using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Specs.Compose;
using Simulation.Components;

namespace Simulation.Protection;

/// <summary>
/// One random project on one to five machines that come and go. The mirror is reduced to its record; the writes of mirrors are
/// simulated in <see cref="Data.ContinuousStandbyTests"/>.
/// </summary>
internal sealed class GrowingCluster
{
    public const int MaxNodes = 5;

    private const int MaxVoters = 3;
    private const int StepMs = 100;

    private static readonly InstanceId Instance = new(RandomProject.Name, 0);

    private readonly Dictionary<SimNode, List<string>> _hardware = [];
    private readonly HashSet<SimNode> _distrusted = [];
    private readonly SimNode _origin;

    public GrowingCluster(ulong seed, int nodes)
    {
        Run = new ComponentRun(seed, nodes, drift: 0, isCalm: true) { StepMs = StepMs / 2, Writes = true };
        Run.RaiseVersion();
        _origin = Run.Nodes[Run.Next(nodes)];
        Project = new RandomProject(Run, _origin);
        Run.Nodes.ToList().ForEach(Equip);
        ChooseVoters();
        Run.Advance(3_000);
    }

    public ComponentRun Run { get; }

    public RandomProject Project { get; }

    public ClusterState State => Run.State.Newest;

    public List<SimNode> Members => [.. Run.Nodes.Where(node => State.Nodes.Find(node.Id) is { IsRemoved: false })];

    public Assignment Assignment => State.Running.Assignments.Find(Instance)!;

    public SimNode Home => Run.Nodes.Single(node => node.Id == Assignment.Node);

    /// <summary>The notes of the last plan.</summary>
    public List<string> Notes { get; private set; } = [];

    public bool HasSecondCopy =>
        Members.Exists(node => node.Id == Assignment.Standby && node.Disk.Standbys.ContainsKey(Instance));

    public bool IsServing =>
        State.Running.Assignments.Find(Instance) is { } assignment
        && assignment.SpecVersion == State.Running.Components[RandomProject.Name].Version
        && State.Running.IsServing(assignment)
        && Run.Running(Instance).Any();

    /// <summary>The other machines that may store the project's data.</summary>
    public IEnumerable<SimNode> Trusted =>
        Members.Where(node =>
            node != Home
            && Project.IsAllowedOn(node)
            && (!_distrusted.Contains(node) || _distrusted.Contains(Home) || Project.IsNamed(node))
        );

    public bool WorksOn(SimNode node) => Project.WorksOn(node, _hardware[node]);

    public string? ExplainStandby() => StandbyPlanner.Explain(new PlanBuilder(Run.Leader!.LeaderLoop.Input!), Assignment);

    /// <summary>Deploys the project's file, as 'pryvd up' does.</summary>
    public void Deploy()
    {
        Pryv.V1.ComponentFile[] files = [Project.ToFile()];
        var spec = SpecCompiler.Compile(State, files, previous: null, offer: Offer).Single();
        var record = ProjectRecord.None with { ImageVolumes = DefaultProtection.ImageVolumesOf(State, spec, files) };
        var write = new VarWrite
        {
            Scope = $"{VarScope.ForComponent(spec.Name)}",
            Key = ProjectRecord.Key,
            Json = ByteString.CopyFromUtf8(record.ToJson()),
        };
        Commit(new CommandEnvelope { SetVars = new SetVars { Writes = { write } } });
        Apply(spec);
    }

    /// <summary>Decides the protection without the file, as 'pryvd node add' does.</summary>
    public void Renew()
    {
        var current = new Pryv.V1.FormerVersion
        {
            Component = RandomProject.Name,
            Version = State.Running.Components[RandomProject.Name].Version,
            RenewsProtection = true,
        };
        Apply(SpecCompiler.Compile(State, [], current, offer: Offer).Single());
    }

    public void Grow()
    {
        Equip(Run.Join());
        ChooseVoters();
        Pass(3_000);
    }

    /// <summary>Removes a machine that does not run the project.</summary>
    public void Shrink()
    {
        var others = Members.FindAll(node => node != Home);
        var node = others[Run.Next(others.Count)];
        Run.Log($"n{node.Number} is removed");
        Commit(
            new CommandEnvelope
            {
                DismissNode = new DismissNode { Node = node.Id.Value, Why = "decommissioned" },
            }
        );
        Destroy(node);
        ChooseVoters();
        Settle();
    }

    /// <summary>Asks for a move to any other machine, which may be refused.</summary>
    public void Move()
    {
        var job = MoveJob.Create(Instance, $"n{Members[Run.Next(Members.Count)].Number}");
        Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(new JobChange(job, [])) });
        Settle();
    }

    public static void Destroy(SimNode node)
    {
        node.CutPower();
        node.IsOffForGood = true;
    }

    /// <summary>Lets time pass, and checks throughout that the project runs only where it works.</summary>
    /// <returns>Whether the condition came true.</returns>
    public bool Pass(int ms, Func<bool>? until = null)
    {
        for (var passedMs = 0; passedMs < ms && until?.Invoke() != true; passedMs += StepMs)
        {
            Run.Advance(StepMs);
            RecordMirror();
            foreach (var node in Run.Running(Instance))
            {
                SimulationException.Require(WorksOn(node), $"the project runs on n{node.Number}, which lacks what it needs");
            }
        }

        return until?.Invoke() == true;
    }

    private MirrorFitness Fitness => new(State, Run.Leader!.LeaderLoop.Input!.View, Run.Leader.Id, _ => TimeSpan.Zero);

    private StandbyOffer Offer(ComponentSpec spec) => DefaultStandbys.Offer(State, Fitness, spec);

    private void Apply(ComponentSpec spec)
    {
        Notes = [.. new MachineLoss(State, [.. Run.Voters!.Select(node => node.Id)]) { Fitness = Fitness }.Describe(spec)];
        Notes.ForEach(Run.Log);
        var write = new ComponentWrite { Name = spec.Name, SpecJson = SpecJson.Write(spec) };
        var actor = new Pryv.Internal.V1.Actor { Node = $"n{_origin.Number}" };
        Commit(
            new CommandEnvelope
            {
                Actor = actor,
                PutComponent = new PutComponent { Writes = { write } },
            }
        );
        Settle();
    }

    private void Settle()
    {
        Pass(2_000);
        var isSettled = Pass(60_000, () => IsServing && !State.Jobs.Values.Any(job => job.IsOpen));
        SimulationException.Require(isSettled, "the project does not settle");
        Pass(8_000);
    }

    private void Commit(CommandEnvelope command)
    {
        var reply = Run.Commit(command).Reply;
        SimulationException.Require(reply.Code == ReplyCodes.Ok, $"{command.CommandCase}: {reply.Message}");
    }

    private void Equip(SimNode node)
    {
        string[] kinds = [NodeHardware.Graphics, NodeHardware.Nvidia];
        _hardware[node] = [.. kinds.Where(kind => Run.Next(2) == 0 || (node == _origin && Project.Hardware.Contains(kind)))];
        var tags = new ChangeNodeTags { Node = node.Id.Value, Set = { ["rack"] = "a" } };
        if (_hardware[node].Count > 0)
        {
            tags.Set[NodeHardware.Tag] = string.Join(',', _hardware[node]);
        }

        if (node != _origin && Run.Next(6) == 0)
        {
            _distrusted.Add(node);
            tags.Set["operate"] = "no";
        }

        Run.Log($"n{node.Number} has {tags.Set}");
        Commit(new CommandEnvelope { ChangeNodeTags = tags });
    }

    private void ChooseVoters()
    {
        var members = Members.OrderByDescending(node => Run.Voters?.Contains(node) == true).ToList();
        Run.Voters = [.. members.Take(members.Count < MaxVoters ? 1 : MaxVoters)];
    }

    private void RecordMirror()
    {
        if (
            State.Running.Assignments.Find(Instance) is not { } assignment
            || !Standbys.WantsMirror(assignment.Spec)
            || !Run.Running(Instance).Any(node => node.Id == assignment.Node)
            || Run.Leader is not { } leader
            || !Run.Leads(leader)
        )
        {
            return;
        }

        var sync = assignment.History.Sync;
        var command = new SetStandbySync
        {
            Instance = $"{Instance}",
            NodeId = assignment.Node.Value,
            Epoch = sync.Epoch,
            Stream = assignment.Generation,
            InSync = sync.IsMirrored && HasSecondCopy && !Standbys.IsCopy(assignment.Spec),
        };
        var isChange = (sync.Stream, sync.InSync) != (command.Stream, command.InSync);
        if (isChange && StandbySyncCommand.FindConflict(State, command) is null)
        {
            Commit(new CommandEnvelope { SetStandbySync = command });
        }
    }
}
