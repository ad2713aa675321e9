using System.Collections.Immutable;
using Pryvd.Health;
using Pryvd.Leader;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Specs;
using Pryvd.Tests.Commands;
using Wire = Pryv.Internal.V1;

namespace Pryvd.Tests.Postgres;

/// <summary>A project with PostgreSQL, driven through the real requests, planner and commands.</summary>
internal sealed class ShopCluster
{
    public const string File = """
        component: shop
        home: move
        ports: { pg: { part: db, port: 5432, node: 5432 } }
        parts:
          db: { image: "postgres:17", data: { pgdata: /var/lib/postgresql/data }, replicas: 3 }
          web: { image: web, data: { uploads: /uploads }, after: { db: healthy } }
        """;

    private readonly MemoryRecords _records;
    private ClusterView _view = ClusterView.Create(TimeSpan.Zero);
    private TimeSpan _now = TimeSpan.FromHours(1);
    private long _sequence;

    public ShopCluster(int nodes = 3)
    {
        _records = ComponentCommandBuilder.Cluster(nodes).WithLatestVersion();
        var network = new Wire.SetNetwork
        {
            Enabled = true,
            Range = "10.200.0.0/16",
            Port = PrivateNetwork.DefaultPort,
            Mtu = PrivateNetwork.DefaultMtu,
        };
        Assert.Equal("ok", Apply(Make.Envelope(envelope => envelope.SetNetwork = network)).Code);
    }

    public ClusterState State => _records.State;

    /// <summary>Whether the last plan asks to plan again soon.</summary>
    public bool IsWatching { get; private set; }

    public long Index { get; private set; }

    public Dictionary<InstanceId, ReplicaPosition> Positions { get; } = [];

    public List<Assignment> Replicas => [.. State.Running.Assignments.ForComponent("shop.db")];

    public Assignment Primary => Replicas.Single(copy => copy.Role != InstanceRole.Follower);

    private long TimeMs => Make.StartMs + (long)_now.TotalMilliseconds;

    /// <summary>The configuration of every image in a file.</summary>
    public Pryv.V1.ImageConfig? Image { get; set; }

    public Func<string, string> ArchitectureOf { get; set; } = _ => "";

    /// <summary>Null leaves out the standby that a new project gets by default.</summary>
    public ClusterView? ViewForDefaults { get; set; }

    public TimeSpan RoundTrip { get; set; }

    /// <summary>Whether the compose file itself sets 'home'. Null for the client of an older release.</summary>
    public bool? NamesHome { get; set; } = false;

    public ComponentSpec Read(string yaml, string space = "")
    {
        var file = new Pryv.V1.ComponentFile
        {
            Name = "shop.yaml",
            Yaml = yaml,
            FromCompose = true,
        };
        if (NamesHome is { } namesHome)
        {
            file.NamesHome = namesHome;
        }

        foreach (var image in SpecFiles.Contents(yaml).Select(content => content.Name))
        {
            var hash = ReplacedSecrets.HashOf(image);
            file.Artifacts[image] = new Pryv.V1.ArtifactContent
            {
                Sha256 = hash,
                Size = 1,
                ImageId = $"sha256:{hash}",
                Config = Image,
                Architecture = ArchitectureOf(image),
            };
        }

        return SpecCompiler.Compile(State, [file], previous: null, space, spec =>
            ViewForDefaults is { } view
                ? DefaultStandbys.Offer(State, new MirrorFitness(State, view, new NodeId("id1"), _ => RoundTrip), spec)
                : new StandbyOffer(StandbyKind.None)
        )[0];
    }

    /// <param name="voters">How many of the nodes vote.</param>
    public List<string> DescribeLoss(ComponentSpec spec, int voters = 3) =>
        [.. new MachineLoss(State, [.. State.Nodes.Active.Select(node => node.Id).Take(voters)]).Describe(spec)];

    public Wire.CommandReply Apply(Wire.CommandEnvelope command)
    {
        var reply = _records.Apply(command.At(TimeMs));
        Index = reply.Index;
        return reply;
    }

    public void Deploy(string yaml, string space = "")
    {
        var reply = Apply(ComponentCommandBuilder.Put(Read(yaml, space)));
        Assert.True(reply.Code == "ok", reply.Message);
        Settle();
    }

    public void Settle()
    {
        for (var round = 0; round < 30; round++)
        {
            Plan();
            State.Running.Assignments.All.ToList().ForEach(item => Report(item, item.Wanted ? "healthy" : "stopped"));
        }
    }

    public void Report(Assignment assignment, string state) =>
        Apply(ComponentCommandBuilder.Status(assignment.Node.Value, assignment, state, homeMade: assignment.Spec.KeepsData));

    public void Plan()
    {
        _now += TimeSpan.FromSeconds(1);
        foreach (var node in State.Nodes.Active.Where(node => !node.IsUnresponsive))
        {
            var homes = State
                .Running.OrphanedHomes.Values.Where(home => home.Node == node.Id)
                .Select(home => home.Instance)
                .ToList();
            var report = new NodeReport
            {
                Node = node.Id,
                Run = "1",
                Sequence = ++_sequence,
                Capacity = new NodeCapacity(1_000, 1_000),
                Score = 100,
                Tags = TagSet.Empty,
                Claims = [],
                Applied = Index,
                Homes = new HomeList(homes.Count, homes),
                Positions = Positions.ToImmutableDictionary(),
            };
            _view = _view.Observe(report, _now);
        }

        var input = new PlanInput
        {
            State = State,
            View = _view,
            Leases = LeaseTable.Create(TimeSpan.Zero),
            Now = _now,
            FreshAsOf = _now,
            TimeMs = TimeMs,
        };
        var plan = Planner.Plan(input);
        IsWatching = plan.IsWatching;
        Assert.Empty(PlanValidator.Validate(input, plan));
        var decide = new Wire.Decide
        {
            Decisions = { plan.Decisions.Select(DecisionMessages.ToProto) },
            Steps = { plan.Steps.Select(DecisionMessages.ToProto) },
        };
        Assert.Empty(Apply(Make.Envelope(envelope => envelope.Decide = decide)).Refused);
    }
}
