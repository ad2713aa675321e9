using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

public sealed class FailoverPriorityTests
{
    [Theory]
    [InlineData(JobState.Running, 1, 59, true)]
    [InlineData(JobState.Running, 1, 60, false)]
    [InlineData(JobState.Running, 0, 0, false)]
    [InlineData(JobState.Done, 1, 0, false)]
    [InlineData(JobState.Failed, 1, 0, false)]
    public void Copies_yield_for_a_limited_time_and_only_on_the_node_to_which_a_job_has_brought_an_instance(
        JobState jobState,
        long homeJob,
        int seconds,
        bool expected
    )
    {
        var records = ComponentCommandBuilder.Cluster(1);
        records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("db")));
        records.Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(records, "place", "db", 0, "n1")));
        var db = records.Assigned("db", 0) with { HomeJob = homeJob };
        var job = FailoverJob.Create(db.Instance, machineOff: false) with { State = jobState, ChangedMs = records.State.TimeMs };
        var state = records.State with
        {
            Jobs = records.State.Jobs.Add(1, job),
            Running = records.State.Running with { Assignments = AssignmentTable.Empty.Put(db) },
        };
        var nowMs = job.ChangedMs + (seconds * 1_000);

        Assert.Equal(expected, FailoverPriority.IsAnyStartingOn(state, db.Node, nowMs));
        Assert.False(FailoverPriority.IsAnyStartingOn(state, new NodeId("other"), nowMs));
    }
}
