using Pryv.Consensus;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

/// <summary>Moves and rolls wait for the right things, and for no longer than they must.</summary>
public sealed class WaitingJobTests
{
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(3).WithLatestVersion();
    private readonly HashSet<string> _copies = [];
    private readonly Dictionary<string, TimeSpan> _silences = [];
    private TimeSpan _waited = TimeSpan.FromSeconds(4);
    private long _nowMs = Make.StartMs;
    private StopHold? _hold;
    private WorkState _work = WorkState.Done;

    public WaitingJobTests()
    {
        _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        _records.Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "core", 0, "n1")));
        Report("healthy");
    }

    private Job Job => _records.State.Jobs.Values.Last();

    [Fact]
    public void A_move_fails_soon_after_its_target_has_died()
    {
        _work = WorkState.Running;
        Start(MoveJob.Create(new InstanceId("core", 0), "n2"));
        _silences["id2"] = TimeSpan.FromSeconds(60);
        Run();
        Assert.Equal((JobState.Running, "copy"), (Job.State, Job.Step));

        (_silences["id2"], _waited) = (TimeSpan.FromSeconds(100), TimeSpan.FromSeconds(40));
        Run();
        Assert.Equal(JobState.Failed, Job.State);
    }

    [Fact]
    public void A_long_move_survives_a_hold_and_copies_again_before_it_stops_the_instance()
    {
        (_hold, _waited) = (new StopHold("core/1 does not serve yet"), TimeSpan.FromHours(2));
        Start(MoveJob.Create(new InstanceId("core", 0), "n2"));
        Run();
        Assert.Equal((JobState.Running, "copy", 1), (Job.State, Job.Step, _copies.Count));

        _hold = null;
        Run(until: job => job.Step != "copy");
        Assert.Equal((JobState.Running, 2), (Job.State, _copies.Count));
    }

    [Fact]
    public void A_move_fails_after_half_an_hour_of_waiting_for_the_budget()
    {
        _hold = new StopHold("core/1 does not serve yet");
        Start(MoveJob.Create(new InstanceId("core", 0), "n2"));
        Run();
        _nowMs += 31 * 60_000;
        Run();

        Assert.Equal(JobState.Failed, Job.State);
    }

    [Fact]
    public void A_roll_ends_only_when_the_instances_on_other_nodes_are_healthy_too()
    {
        Start(RollJob.Create(["n2"], "upgrade", reboot: false, needsApproval: false, []));
        Run(until: job => job.Work is not null);
        Report("starting");
        Run();
        Assert.Equal((JobState.Running, "next"), (Job.State, Job.Step));

        Report("healthy");
        Run();
        Assert.Equal(JobState.Done, Job.State);
    }

    [Fact]
    public void A_roll_runs_no_command_on_the_word_of_a_voter_that_has_just_failed()
    {
        (_silences["id3"], _waited) = (TimeSpan.FromSeconds(1), TimeSpan.FromMilliseconds(500));
        Start(RollJob.Create(["n2"], "upgrade", reboot: false, needsApproval: false, []));
        Run();
        Assert.Equal((JobState.Running, "run", null), (Job.State, Job.Step, Job.Work));

        _silences["id3"] = TimeSpan.FromSeconds(3);
        Run();
        Assert.Equal((JobState.Halted, null), (Job.State, Job.Work));
    }

    private void Report(string state) =>
        _records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 0), state, homeMade: true));

    private void Start(Job job) => Put(new JobChange(job, []));

    private bool IsResponsive(NodeId node) => _silences.GetValueOrDefault(node.Value) < TimeSpan.FromSeconds(2);

    private void Run(Func<Job, bool>? until = null)
    {
        for (var steps = 0; until?.Invoke(Job) != true && JobRules.Next(Job, CreateInput()) is { } change; steps++)
        {
            Assert.True(steps < 50, $"{Job}");
            Put(change);
        }
    }

    private StepInput CreateInput()
    {
        var nodes = _records.State.Nodes;
        var withMembers = nodes.Active.Index().Select(item => item.Item with { Member = new MemberId((uint)item.Index + 1) });
        return new StepInput
        {
            State = _records.State with { Nodes = withMembers.Aggregate(nodes, (table, node) => table.Put(node)) },
            Waited = _waited,
            NowMs = _nowMs,
            Leader = new("id1"),
            IsResponsive = node => Job.Step == "check" || IsResponsive(node),
            SilenceOf = node => _silences.GetValueOrDefault(node.Value),
            HasReported = _ => true,
            HoldOf = (_, _) => _hold,
            QuorumOf = (_, _) =>
                IsResponsive(new("id3")) ? QuorumVerdict.Spared : new QuorumVerdict(QuorumOutcome.Needed, "n3 does not answer"),
            DestinationOf = (_, node) => new Destination(nodes.Find(node!.Value), new SortedDictionary<string, int>(), ""),
            ResultOf = work =>
            {
                _copies.Add($"{work.Id}");
                return _work == WorkState.Running ? null : new WorkResult(work.Id, _work, "");
            },
        };
    }

    private void Put(JobChange change)
    {
        var reply = _records.Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));
        Assert.True(reply.Code == ReplyCodes.Ok && reply.Refused.Count == 0, $"{reply}");
    }
}
