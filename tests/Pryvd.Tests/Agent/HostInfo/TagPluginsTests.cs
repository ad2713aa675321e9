using Pryvd.Agent.HostInfo;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Store;

namespace Pryvd.Tests.Agent.HostInfo;

/// <summary>Tests the executables that supply node tags (O7), and the limits that apply to them.</summary>
public sealed class TagPluginsTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly List<string> _warnings = [];

    [Fact]
    public async Task Lines_become_tags_the_later_plugin_wins_and_the_score_is_the_lowest()
    {
        Plugin("10-cloud", "echo region=eu-1; echo zone=a; echo score=80");
        Plugin("20-rack", "echo zone=b; echo 'rack=r 7'; echo score=40");
        var plugins = Plugins();

        await plugins.RunAllAsync(CancellationToken.None);

        Assert.Equal(
            new Dictionary<string, string>
            {
                ["region"] = "eu-1",
                ["zone"] = "b",
                ["rack"] = "r 7",
            }.OrderBy(t => t.Key),
            plugins.Tags.OrderBy(t => t.Key)
        );
        Assert.Equal(40, plugins.Score);
        Assert.Empty(_warnings);
    }

    [Fact]
    public async Task A_broken_link_is_reported_and_does_not_stop_the_other_plugins()
    {
        Plugin("rack", "echo rack=7");
        File.CreateSymbolicLink(_folder.In("tags/cloud"), _folder.In("uninstalled"));
        var plugins = Plugins();

        await plugins.RunAllAsync(CancellationToken.None);

        Assert.Equal("7", plugins.Tags["rack"]);
        Assert.Contains("tags/cloud is skipped", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_plugin_that_hangs_fails_or_floods_is_reported_once_and_keeps_its_last_result()
    {
        Plugin("a", "echo a=1");
        Plugin("hangs", "echo hang=1; exec sleep 1000");
        Plugin("nonsense", "echo 'No Key'; echo ok=1; head -c 300000 /dev/zero");
        var plugins = Plugins(timeoutSeconds: 4);
        await plugins.RunAllAsync(CancellationToken.None);
        Plugin("a", "echo a=2; exit 3");

        await plugins.RunAllAsync(CancellationToken.None);

        Assert.Equal("1", plugins.Tags["a"]);
        Assert.Equal("1", plugins.Tags["ok"]);
        Assert.False(plugins.Tags.ContainsKey("hang"));
        Assert.Equal(3, _warnings.Count);
        Assert.Contains(_warnings, w => w.Contains("exited with code 3", StringComparison.Ordinal));
        Assert.Contains(_warnings, w => w.Contains("was killed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_plugin_that_others_can_write_is_not_run()
    {
        Plugin("open", "echo evil=1");
        File.SetUnixFileMode(Path.Combine(_folder.In("tags"), "open"), (UnixFileMode)0b111_111_111);
        var plugins = Plugins();
        await plugins.RunAllAsync(CancellationToken.None);
        Assert.Empty(plugins.Tags);
        Assert.Contains("chmod go-w", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0.1, 0.5, 0.5, 100)]
    [InlineData(1.5, 0.5, 0.5, 50)]
    [InlineData(9, 0.5, 0.5, 10)]
    [InlineData(0.1, 0.02, 0.5, 20)]
    [InlineData(0.1, 0.5, 0, 0)]
    public void The_score_of_a_node_is_that_of_its_worst_resource(double load, double memory, double disk, int score) =>
        Assert.Equal(score, NodeMeter.Score(load, memory, disk));

    [Fact]
    public void This_machine_can_be_measured()
    {
        var measure = new NodeMeter("/").Measure(new Dictionary<string, string>(), 0);

        Assert.True(measure is { CpuMillis: >= 1_000, MemoryMb: > 100, Score: 0 });
    }

    [SmallDiskFact]
    public void A_full_disk_under_the_homes_lowers_the_score()
    {
        var homes = Directory.CreateDirectory(_folder.In("homes")).FullName;
        Assert.Equal(0, SmallDisk.Run("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", homes));
        try
        {
            File.WriteAllBytes(Path.Combine(homes, "data"), new byte[1 << 20]);

            Assert.Equal(0, new NodeMeter("/", homes).Measure(new Dictionary<string, string>(), null).Score);
        }
        finally
        {
            SmallDisk.Run("umount", homes);
        }
    }

    public void Dispose() => _folder.Dispose();

    private TagPlugins Plugins(int timeoutSeconds = 30) =>
        new(_folder.In("tags"), _warnings.Add) { Timeout = TimeSpan.FromSeconds(timeoutSeconds) };

    private void Plugin(string name, string script)
    {
        var folder = Directory.CreateDirectory(_folder.In("tags"), (UnixFileMode)0b111_000_000).FullName;

        // Installed by another process: a file that this one has had open for writing may be busy when it is executed.
        File.WriteAllText(_folder.In("script"), "#!/bin/sh\n" + script + "\n");
        Data.Sh.Run($"install -m 700 {_folder.In("script")} {folder}/{name}");
    }
}
