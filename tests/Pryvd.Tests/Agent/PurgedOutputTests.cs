using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Logs;
using Pryvd.Api;
using Pryvd.Backup;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Networking;

namespace Pryvd.Tests.Agent;

/// <summary>What the next owner of a name finds of the previous one.</summary>
public sealed class PurgedOutputTests : IDisposable
{
    private const string Name = "_qa_web";

    private readonly TemporaryFolder _folder = new();
    private readonly NetworkWorld _world = new();
    private readonly PurgedOutput _output;

    public PurgedOutputTests()
    {
        _output = new PurgedOutput(new AgentPaths(_folder.In("data")), () => _world.State);
        _world.Ok(Make.Set("cluster", "pryvd.namespace.qa", """{"unconfined":true}"""));
        Apply();
    }

    private string Log => _folder.In($"data/logs/{Name}/0/current.log");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("purged", false, false)]
    [InlineData("purged", true, false)]
    [InlineData("expires", false, true)]
    [InlineData("expires", true, true)]
    public void Output_ends_with_a_purge_even_if_the_node_sees_only_the_next_owner(string data, bool isAppliedAgain, bool stays)
    {
        _output.Delete(Name);
        WriteLog();
        Delete(data);
        if (isAppliedAgain)
        {
            Apply();
        }

        _output.DeleteAll();

        Assert.Equal(stays, File.Exists(Log));
    }

    [Fact]
    public void The_next_owner_keeps_its_own_output_even_if_an_earlier_release_wrote_it()
    {
        Delete("purged");
        Apply();
        WriteLog();

        _output.DeleteAll();
        _output.DeleteAll();

        Assert.True(File.Exists(Log));
    }

    [Fact]
    public void Only_backups_from_before_the_purge_belong_to_the_previous_owner()
    {
        var old = BackupNow();
        Assert.False(ClusterBackups.IsFromBeforePurge(_world.State, old));

        Delete("purged");
        Apply();

        Assert.True(ClusterBackups.IsFromBeforePurge(_world.State, old));
        Assert.False(ClusterBackups.IsFromBeforePurge(_world.State, BackupNow()));
    }

    [Fact]
    public void A_search_of_collected_lines_starts_after_the_purge()
    {
        var request = new Pryv.V1.FindLogsRequest { Subject = $"{Name}/0" };
        Assert.Equal(0, LogService.SincePurge(_world.State, request).SinceMs);

        Delete("purged");
        Apply();

        Assert.Equal(_world.State.TimeMs, LogService.SincePurge(_world.State, request).SinceMs);
    }

    [Theory]
    [InlineData("purged", false)]
    [InlineData("expires", true)]
    public void The_next_owner_sees_no_events_jobs_or_backup_times_of_the_previous_one(string data, bool areVisible)
    {
        var created = _world.State.Running.Components[Name].Changed.Value;
        var saved = new PutJob
        {
            Job = new JobRecord
            {
                Kind = "backup",
                State = "failed",
                Step = "save",
                Subjects = { "backup" },
            },
            Saved = { $"{Name}/0" },
        };
        _world.Ok(Make.Envelope(envelope => envelope.PutJob = saved));
        Assert.Contains($"{Name}/0", _world.State.Backups.Keys);

        Delete(data);
        Apply();

        var grant = new Pryvd.Model.Grant
        {
            Name = "ana",
            Role = Pryvd.Model.AccessRole.View,
            Namespace = "qa",
            KeyHash = Google.Protobuf.ByteString.Empty,
            ProofKey = Google.Protobuf.ByteString.Empty,
            CreatedMs = 0,
            ExpiresMs = 0,
            CreatedBy = "",
        };
        var sees = new Visibility(grant, "", _world.State);
        Assert.Equal(areVisible, _world.State.Backups.ContainsKey($"{Name}/0"));
        Assert.Equal(areVisible, sees.Event($"component/{Name}", created));
        Assert.Equal(areVisible, sees.Event("var/namespace/qa/db.user", created));
        Assert.Equal(areVisible, sees.Event($"var/component/{Name}/db.user", created));
        var job = _world.State.Jobs.Values.Single() with { Kind = "move", Subjects = [$"instance/{Name}/0"] };
        Assert.Equal(areVisible, !Visibility.IsOfPreviousOwner(_world.State, job));
        Assert.True(sees.Event($"component/{Name}", _world.State.Running.Components[Name].Changed.Value));
    }

    private StoredBackup BackupNow() =>
        new("id", $"{Name}/0", "cluster", "n1", _world.State.Running.Components[Name].Changed.Value, default, null);

    private void Apply() => _world.Run($"component: {Name}\ncommand: [serve]");

    private void Delete(string data) =>
        _world.Ok(Make.Envelope(e => e.DeleteComponent = new DeleteComponent { Name = Name, Data = data }));

    private void WriteLog()
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Log)!);
        File.WriteAllText(Log, "a line");
    }
}
