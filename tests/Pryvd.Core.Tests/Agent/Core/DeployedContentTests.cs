using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;
using Pryvd.Specs;

namespace Pryvd.Tests.Agent.Core;

/// <summary>The content of a shared folder follows the deploys, in whatever order the services start.</summary>
public sealed class DeployedContentTests
{
    private readonly List<ComponentVersion> _history = [];

    [Fact]
    public void Only_the_service_with_the_newest_content_brings_any()
    {
        Deploy('a', 'a');
        Deploy('b', 'a');
        Assert.Equal((2, 0), (Find("web").Since, Find("worker").Since));

        Deploy('a', 'a');
        Assert.Equal((3, 1), (Find("web").Since, Find("worker").Since));
    }

    [Theory]
    [InlineData("")]
    [InlineData("ci at 2001:db8::7: ")]
    public void A_rollback_names_its_target_whether_a_person_or_the_leader_made_it(string caller)
    {
        Deploy('a', 'a');
        Deploy('b', 'b');
        Deploy('c', 'c', outcome: VersionOutcome.Failed);
        Deploy('b', 'b', cause: "update");
        Deploy('a', 'a', cause: $"{caller}{RestorePoints.RollbackCause} to version 1", VersionOutcome.Failed);
        Deploy('b', 'b', cause: caller + RestorePoints.ApplyCause);

        Assert.Equal([(4, 2), (5, 1)], Find("web").Rollbacks);
    }

    private void Deploy(
        char web,
        char worker,
        string cause = RestorePoints.ApplyCause,
        VersionOutcome outcome = VersionOutcome.Ran
    )
    {
        string Part(char content) =>
            $"{{ image: app, data: {{ files: /files }}, bundles: [{{ source: ./files, mount: /files, sha256: {new string(content, 64)} }}] }}";
        var image = new ArtifactInfo(new string('0', 64), 1, $"sha256:{new string('0', 64)}");
        var file = new SpecFile(
            "",
            $"component: shop\nparts: {{ web: {Part(web)}, worker: {Part(worker)} }}",
            new Dictionary<string, ArtifactInfo> { ["app"] = image }
        )
        {
            ClusterArtifacts = "abc"
                .Select(letter => new string(letter, 64))
                .ToDictionary(hash => hash, hash => new ArtifactInfo(hash, 1)),
        };
        var (specs, faults) = SpecFiles.Read([file]);
        Assert.Empty(faults);
        _history.Add(
            new ComponentVersion
            {
                Component = "shop",
                Version = _history.Count + 1,
                SpecJson = SpecJson.Write(specs[0]),
                TimeMs = 0,
                Actor = default!,
                Cause = cause,
                Outcome = outcome,
            }
        );
    }

    private DeployedContent Find(string service)
    {
        var instance = Make.Assignment(new InstanceId("shop", 0), generation: 1, _history[^1].Spec, _history.Count);
        return DeployedContent.Find(
            _history,
            PartAssignments.For(instance).Single(part => part.Instance.Part == service),
            "files"
        );
    }
}
