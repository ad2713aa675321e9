using Pryvd.Api;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Operations;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Projects;

/// <summary>The jobs that restore the files and the database of a project succeed or fail together.</summary>
public sealed class ProjectRestoreTests
{
    private const string Files = "shop/0";
    private const string Database = "shop.db/0";

    private readonly ShopCluster _cluster = ProjectShape.All["with-uploads"].Deploy();

    /// <summary>The tasks that the nodes have got, such as <c>restored shop/0</c>.</summary>
    private readonly HashSet<string> _puts = [];

    public ProjectRestoreTests()
    {
        var jobs = new[] { Files, Database }
            .Select(instance => new Pryv.V1.RestoreSource { Instance = instance, Id = "0123456789abcdef" })
            .Select(source => JobRecords.ToProto(new JobChange(Restores.CreateJob(_cluster.State, source), [])).Job);
        var reply = _cluster.Apply(
            Make.Envelope(envelope => envelope.StartJobs = new Pryv.Internal.V1.StartJobs { Jobs = { jobs } })
        );
        Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
    }

    private IEnumerable<JobState> States => _cluster.State.Jobs.Values.Select(job => job.State);

    [Theory]
    [InlineData(Files)]
    [InlineData(Database)]
    public void The_project_keeps_running_until_all_data_is_downloaded(string slow)
    {
        Run(download: instance => instance == slow ? WorkState.Running : WorkState.Done);
        Assert.All(_cluster.State.Running.Assignments.All, assignment => Assert.True(assignment.Wanted));

        Run();
        Assert.Equal([JobState.Done, JobState.Done], States);
    }

    [Theory]
    [InlineData(Files)]
    [InlineData(Database)]
    public void Nothing_is_replaced_if_one_download_fails(string broken)
    {
        Run(download: instance => instance == broken ? WorkState.Failed : WorkState.Done);

        Assert.Empty(_puts);
        Assert.Equal([JobState.Failed, JobState.Failed], States);
    }

    [Fact]
    public void The_database_is_not_replaced_while_the_application_runs()
    {
        Run(report: item => item.Instance.Component == "shop" ? "healthy" : null);
        Assert.Empty(_puts);

        Run();
        Assert.Equal([JobState.Done, JobState.Done], States);
    }

    [Fact]
    public void The_files_wait_for_a_long_replay_and_return_if_the_database_does()
    {
        Run(report: item => item.Wanted && _puts.Count > 0 ? "starting" : null, waited: TimeSpan.FromHours(1));
        Assert.Equal([$"restored {Database}", $"restored {Files}"], _puts.Order(StringComparer.Ordinal));

        Run(report: item => item.Wanted && item.Instance.Component != "shop" && _puts.Count == 2 ? "crash_loop" : null);
        Assert.Contains($"back {Files}", _puts);
        Assert.Equal([JobState.Failed, JobState.Failed], States);
    }

    /// <param name="report">The state that an instance reports, or null if it does what it should.</param>
    private void Run(
        Func<string, WorkState>? download = null,
        Func<Assignment, string?>? report = null,
        TimeSpan waited = default
    )
    {
        for (var round = 0; round < 30; round++)
        {
            foreach (var id in _cluster.State.Jobs.Keys)
            {
                var running = _cluster.State.Running;
                var input = new StepInput
                {
                    State = _cluster.State,
                    Waited = waited,
                    IsResponsive = _ => true,
                    HasReported = _ => true,
                    HasStopped = item => running.StatusOf(item)?.State == InstanceState.Stopped,
                    ResultOf = Do,
                };
                if (JobRules.Next(_cluster.State.Jobs[id], input) is { } change)
                {
                    var reply = _cluster.Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));
                    Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
                }
            }

            _cluster.Plan();
            foreach (var item in _cluster.State.Running.Assignments.All)
            {
                _cluster.Report(item, report?.Invoke(item) ?? (item.Wanted ? "healthy" : "stopped"));
            }
        }

        WorkResult Do(JobWork work)
        {
            if (work.Action == JobWork.Fetch)
            {
                return new WorkResult(work.Id, download?.Invoke($"{RestoreTasks.Find(work)!.Instance}") ?? WorkState.Done, "");
            }

            _puts.Add(RestoreWords.Describe(work));
            return new WorkResult(work.Id, WorkState.Done, "");
        }
    }
}
