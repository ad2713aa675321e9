using Grpc.Core;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Specs;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Postgres;

/// <summary>PostgreSQL without replicas, on a single node.</summary>
public sealed class ArchiveKeyTests
{
    private static readonly string Archived = ShopCluster.File.Replace("replicas: 3", "archive: true", StringComparison.Ordinal);
    private static readonly string Plain = ShopCluster.File.Replace(", replicas: 3", "", StringComparison.Ordinal);

    private readonly ShopCluster _cluster = new(nodes: 1);

    [Fact]
    public void The_key_turns_the_archive_on_and_off()
    {
        SetUpBackups();
        _cluster.Deploy(Archived);
        Assert.Equal(["shop.db/0", "shop/0"], BackupJob.AwaitedByLogs(_cluster.State, Make.StartMs + 86_400_000));

        _cluster.Deploy(Plain);
        Assert.False(BackupJob.ArchivesLog(_cluster.State, _cluster.Primary));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 5)]
    [InlineData(4, 60)]
    [InlineData(9, 60)]
    public void A_failed_first_backup_is_retried_soon_and_then_less_often(int failures, int minutes)
    {
        SetUpBackups();
        _cluster.Deploy(Archived);
        var startedMs = Make.StartMs + 86_400_000;
        var failed = BackupJob.Create(_cluster.State, ["shop.db/0"]) with { State = JobState.Failed, StartedMs = startedMs };
        var state = _cluster.State with
        {
            Jobs = _cluster.State.Jobs.AddRange(
                Enumerable.Range(1, failures).Select(id => KeyValuePair.Create((long)id, failed))
            ),
        };

        Assert.Empty(BackupJob.AwaitedByLogs(state, startedMs + (minutes * 60_000) - 1));
        Assert.Contains("shop.db/0", BackupJob.AwaitedByLogs(state, startedMs + (minutes * 60_000)));
    }

    [Fact]
    public void The_plan_mentions_the_key_once_backups_are_set_up()
    {
        Assert.Empty(Notes(Plain));
        Assert.Contains("pryvd backup setup", Assert.Single(Notes(Archived)), StringComparison.Ordinal);

        SetUpBackups();
        Assert.Contains("archive: true", Assert.Single(Notes(Plain)), StringComparison.Ordinal);
        Assert.Empty(Notes(Archived));
        Assert.Contains("about the last 30 s", _cluster.DescribeLoss(_cluster.Read(Archived), 1)[1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("shop.db")]
    public void A_clone_is_one_instance_without_an_archive(string original)
    {
        _cluster.Deploy(Archived);
        var clone = Clones.SpecOf(_cluster.State.Running.Components[original].Spec, "copy", isIsolated: true);

        Assert.Empty(SpecRules.Validate(clone));
        Assert.False(clone.Archives || SeparateParts.Split(_cluster.State.Running, clone).HasDatabases);
    }

    [Fact]
    public void The_exported_file_gives_the_same_spec()
    {
        _cluster.Deploy(Archived);
        var shop = _cluster.State.Running.Components["shop"];

        Assert.Equal(shop.SpecJson, SpecJson.Write(_cluster.Read(SpecYaml.Format(shop.Spec))));
    }

    [Fact]
    public void Another_program_cannot_have_the_key() =>
        Assert.Throws<RpcException>(() =>
            _cluster.Read(Plain.Replace("image: web", "image: web, archive: true", StringComparison.Ordinal))
        );

    private void SetUpBackups() => _cluster.Apply(Make.Set("cluster", BackupSettings.ToKey, "\"/backups\""));

    private IEnumerable<string> Notes(string file) => PostgresNotes.For(_cluster.State, _cluster.Read(file));
}
