using Grpc.Core;
using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Projects;

/// <summary>The rules for copying production's data into a namespace. StagingDataTests does it with real containers.</summary>
public sealed class NamespaceCopyTests
{
    private const string Staging = "staging";
    private const string Hooked = "web: { image: web, data: { uploads: /uploads }, hooks: { anonymize: [scrub] } }";

    private readonly ShopCluster _cluster = new();

    public NamespaceCopyTests()
    {
        var space = new NamespaceSetting(Staging);
        Assert.Equal("ok", _cluster.Apply(Make.Set("cluster", space.Variable.Key, space.ToJson())).Code);
    }

    [Theory]
    [InlineData("plain", true)]
    [InlineData("spread", true)]
    [InlineData("only-database", true)]
    [InlineData("database", true)]
    [InlineData("with-uploads", false)]
    [InlineData("two-databases", false)]
    public void Each_data_folder_is_restored_into_its_counterpart(string name, bool canUseLiveData)
    {
        var shape = ProjectShape.All[name];
        var copy = Parse(ProjectShape.FileOf(shape.Versions[0]), ProjectShape.FileOf(shape.Versions[0]));

        var jobs = copy.ToJobs([.. copy.PlanLive().Copies.Select(RestorePlanner.SourceOf)]);

        var targets = jobs.ConvertAll(job => MoveJob.InstanceOf(job).First);
        Assert.Equal(shape.Data.Split(' ').Order(), jobs.Zip(targets, CloneJob.OriginOf).Select(origin => $"{origin}").Order());
        Assert.Equal(
            jobs.Select(job => $"_staging_{job.Get(Pryvd.Model.Jobs.Job.CloneOf)}/0"),
            targets.Select(target => $"{target}")
        );
        Assert.Equal(canUseLiveData, copy.CanUseLiveData);
    }

    [Theory]
    [InlineData(ProjectShape.Replicated, ProjectShape.Database, "another layout")]
    [InlineData(Hooked, ProjectShape.Uploads, "lacks the 'anonymize' hook")]
    [InlineData($"{ProjectShape.Replicated}, {Hooked}", $"{ProjectShape.Replicated}, {Hooked}", "Move the hook")]
    [InlineData(
        ProjectShape.Uploads,
        $"{ProjectShape.Uploads}, job: {{ image: web, run: once, hooks: {{ anonymize: [scrub] }} }}",
        "keeps running"
    )]
    [InlineData(ProjectShape.Stateless, ProjectShape.Stateless, "has no data")]
    public void A_copy_that_would_not_work_is_refused(string production, string staging, string reason) =>
        AssertRefused(reason, () => Parse(ProjectShape.FileOf(production), ProjectShape.FileOf(staging)));

    [Fact]
    public void Production_never_gets_the_data_of_staging()
    {
        var file = ProjectShape.FileOf(ProjectShape.Uploads);
        Parse(file, file);
        var request = new NamespaceCopyRequest { Component = "_staging_shop", Namespace = NamespaceName.Default };

        AssertRefused("never into default", () => NamespaceCopy.Parse(_cluster.State, request));
    }

    [Theory]
    [InlineData("stays_in: node", "n1", "")]
    [InlineData("stays_in: node", "n2", "has data on n2")]
    [InlineData("", "n1", "needs it too")]
    public void The_data_stays_where_production_must_keep_it(string key, string node, string reason)
    {
        static string FileOn(string node, string key) =>
            $"{ProjectShape.FileOf(ProjectShape.Uploads)}\nconstraints: [{{ tag: node, is: {node} }}]\n{key}";
        NamespaceCopy Copy() => Parse(FileOn("n1", "stays_in: node"), FileOn(node, key));

        if (reason.Length == 0)
        {
            Assert.Equal([new InstanceId("shop", 0)], Copy().Origins);
        }
        else
        {
            AssertRefused(reason, Copy);
        }
    }

    private static void AssertRefused(string reason, Func<object> parse) =>
        Assert.Contains(reason, Assert.Throws<RpcException>(parse).Status.Detail, StringComparison.Ordinal);

    private NamespaceCopy Parse(string production, string staging)
    {
        _cluster.Deploy(production);
        _cluster.Deploy(staging, Staging);
        return NamespaceCopy.Parse(_cluster.State, new NamespaceCopyRequest { Component = "shop", Namespace = Staging });
    }
}
