using Pryv.Internal.V1;
using Pryvd.Agent.Mirroring;
using Pryvd.Mirror.Control;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Mirror;

/// <summary>The replicated state of an instance with a continuous standby. Its home is on n1 and its standby on n2.</summary>
internal sealed class MirroredCluster
{
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(3).WithLatestVersion();

    public MirroredCluster()
    {
        Apply(
            ComponentCommandBuilder.Put(
                ComponentCommandBuilder.Spec("db") with
                {
                    Home = HomePolicy.Standby,
                    StandbyMs = Standbys.Continuous,
                }
            )
        );
        Decide("place", "n1");
        Apply(ComponentCommandBuilder.Status("id1", Assignment, "healthy", homeMade: true));
        Decide("standby", "n2");
    }

    public ClusterState State => _records.State;

    public Assignment Assignment => State.Running.Assignments.Find(new InstanceId("db", 0))!;

    public SyncRecord Record => SyncRelay.RequestFor(Assignment).Record!;

    public SetStandbySync CommandFor(SyncRecord request, string node = "id1") =>
        SyncRelay.CommandFor(Assignment.Instance, node, request);

    public bool TryRecord(SyncRecord request, string node = "id1") =>
        _records.Apply(Make.Envelope(envelope => envelope.SetStandbySync = CommandFor(request, node))).Code == "ok";

    public void Put(ComponentSpec spec) => Apply(ComponentCommandBuilder.Put(spec));

    public void Decide(string action, string node = "") =>
        Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, action, "db", 0, node)));

    /// <param name="fault">One of <see cref="MachineFaults"/>, or null for a healthy machine.</param>
    public void Report(string name, string? fault)
    {
        var node = State.Nodes.FindActive(name)!;
        var report = new ReportNode
        {
            NodeId = node.Id.Value,
            Address = node.Address,
            Datacenter = node.Datacenter,
            Version = node.Version,
            CommandVersion = node.CommandVersion,
        };
        report.Warnings.Add(fault is null ? [] : [new NodeWarningRecord { Kind = "machine_fault", Subject = fault }]);
        Apply(Make.Envelope(envelope => envelope.ReportNode = report));
    }

    public void LoseData() => Apply(ComponentCommandBuilder.Status("id1", Assignment, "data_lost", homeMade: true));

    public void ReviveHome() => Apply(Make.State("n1", "dead", "ready"));

    public void KillHome(bool mayHaveShutDown = false)
    {
        var verdict = Make.State("n1", "ready", "unreachable");
        verdict.ChangeNodeState.MayHaveShutDown = mayHaveShutDown;
        Apply(verdict);
        Apply(Make.State("n1", "unreachable", "dead"));
    }

    private void Apply(CommandEnvelope command)
    {
        var reply = _records.Apply(command);
        Assert.True(reply is { Code: "ok", Refused.Count: 0 }, reply.ToString());
    }
}
