using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

public sealed class FailoverPriorityTests
{
    private static readonly ComponentSpec Process = ComponentCommandBuilder.Spec("db");
    private static readonly ComponentSpec Container = Process with
    {
        Image = new ImageSpec("mariadb:11", "sha256:" + new string('a', 64), []),
    };

    [Theory]
    [InlineData(JobState.Running, 59, true)]
    [InlineData(JobState.Running, 60, false)]
    [InlineData(JobState.Done, 9, true)]
    [InlineData(JobState.Done, 10, false)]
    [InlineData(JobState.Failed, 0, false)]
    public void A_container_without_a_check_has_priority_for_a_limited_time(JobState jobState, int seconds, bool expected) =>
        Assert.Equal(expected, IsRecovering(Container, jobState, seconds));

    [Fact]
    public void The_priority_of_other_instances_ends_with_the_job()
    {
        var check = new CheckSpec("alive", CheckKind.Command, "", "", ["true"], 1_000, 500, 3, 1, 30_000);
        foreach (var spec in new[] { Process, Container with { Checks = [check] } })
        {
            Assert.True(IsRecovering(spec, JobState.Running, 0));
            Assert.False(IsRecovering(spec, JobState.Done, 0));
        }
    }

    [Theory]
    [InlineData("copy", JobState.Running, 0, false)]
    [InlineData("switch", JobState.Running, 0, true)]
    [InlineData("start", JobState.Running, 59, true)]
    [InlineData("start", JobState.Running, 60, false)]
    [InlineData("thaw", JobState.Done, 9, true)]
    [InlineData("thaw", JobState.Done, 10, false)]
    public void A_move_has_priority_only_while_its_instance_is_down_or_starting(
        string step,
        JobState jobState,
        int seconds,
        bool expected
    )
    {
        var (state, job) = WithFailover(Container, jobState);
        state = state with { Jobs = state.Jobs.SetItem(1, job with { Kind = MoveJob.Kind.Name, Step = step }) };
        Assert.Equal(expected, FailoverPriority.IsAnyStarting(state, job.ChangedMs + (seconds * 1_000)));
    }

    private static bool IsRecovering(ComponentSpec spec, JobState jobState, int seconds)
    {
        var (state, job) = WithFailover(spec, jobState);
        return FailoverPriority.FindRecovering(state, job.ChangedMs + (seconds * 1_000)).Contains(new InstanceId("db", 0));
    }

    private static (ClusterState State, Job Job) WithFailover(ComponentSpec spec, JobState jobState)
    {
        var records = ComponentCommandBuilder.Cluster(1);
        records.Apply(ComponentCommandBuilder.Put(Process));
        records.Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(records, "place", "db", 0, "n1")));
        var db = records.Assigned("db", 0) with { Spec = spec };
        var job = FailoverJob.Create(db.Instance, machineOff: false) with { State = jobState, ChangedMs = records.State.TimeMs };
        var state = records.State with
        {
            Jobs = records.State.Jobs.Add(1, job),
            Running = records.State.Running with { Assignments = AssignmentTable.Empty.Put(db) },
        };
        return (state, job);
    }
}
