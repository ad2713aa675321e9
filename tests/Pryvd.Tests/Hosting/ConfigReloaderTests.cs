using System.Net.Sockets;
using System.Text;
using Pryvd.Hosting;
using Pryvd.Tests.Api;
using Pryvd.Tests.Identity;
using Serilog.Core;
using Serilog.Events;

namespace Pryvd.Tests.Hosting;

/// <summary>Tests the configuration reload that SIGHUP triggers, without sending the signal.</summary>
public sealed class ConfigReloaderTests : IDisposable
{
    private readonly TemporaryFolder folder = new();
    private readonly Socket systemd = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified)
    {
        ReceiveTimeout = 20_000,
    };
    private readonly LoggingLevelSwitch level = new(LogEventLevel.Information);
    private readonly RecordedLog log = new();

    [Fact]
    public void The_log_level_applies_at_once_and_systemd_is_notified_before_and_after()
    {
        Run("log_level: info\n", "log_level: debug\n");

        Assert.Equal(LogEventLevel.Debug, level.MinimumLevel);
        Assert.StartsWith("RELOADING=1\nMONOTONIC_USEC=", Receive(), StringComparison.Ordinal);
        Assert.Equal("READY=1\nSTATUS=fine", Receive());
    }

    [Fact]
    public void Settings_that_need_a_restart_are_named()
    {
        Run("name: n1\n", "name: n2\ntags:\n  a: b\npeers: [n3]\n");

        Receive();
        Assert.Equal("READY=1\nSTATUS=fine; name, tags, peers changed, restart to apply", Receive());
    }

    [Fact]
    public void A_mistake_changes_nothing_and_is_named_with_its_line()
    {
        Run("log_level: info\n", "log_level: debug\nlissten: 1\n");

        Assert.Equal(LogEventLevel.Information, level.MinimumLevel);
        Receive();
        Assert.Contains("pryvd.yaml:2:1: unknown key 'lissten'", Receive(), StringComparison.Ordinal);
    }

    [Fact]
    public void An_error_stays_in_the_status_across_role_changes_until_it_is_fixed()
    {
        var (text, node) = ("lissten: 1\n", "candidate");
        systemd.Bind(new UnixDomainSocketEndPoint(folder.In("notify")));
        using var reload = new ConfigReloader(
            ServiceManagerFactory.Create(folder.In("notify")),
            () => Load(text),
            Load("").Options!,
            level,
            () => node,
            log.Log
        );
        reload.Run();

        node = "leader";
        Assert.StartsWith("leader; the configuration on disk is invalid: ", reload.Status(), StringComparison.Ordinal);

        text = "log_level: info\n";
        reload.Run();
        Assert.Equal("leader", reload.Status());
    }

    [Fact]
    public void Every_setting_is_either_reloaded_or_listed_as_needing_a_restart() =>
        Assert.Equal(SettingKey.All.Select(setting => setting.Key).Order(), RestartOnlySettings.Keys.Append("log_level").Order());

    public void Dispose()
    {
        systemd.Dispose();
        folder.Dispose();
    }

    private void Run(string before, string after)
    {
        systemd.Bind(new UnixDomainSocketEndPoint(folder.In("notify")));
        var running = Load(before).Options!;
        using var reload = new ConfigReloader(
            ServiceManagerFactory.Create(folder.In("notify")),
            () => Load(after),
            running,
            level,
            () => "fine",
            log.Log
        );
        reload.Run();
    }

    private ConfigResult Load(string text)
    {
        File.WriteAllText(folder.In("pryvd.yaml"), text);
        return DaemonConfiguration.Load(folder.In("pryvd.yaml"), new Dictionary<string, IReadOnlyList<string>>(), _ => null);
    }

    private string Receive()
    {
        var buffer = new byte[4096];
        return Encoding.UTF8.GetString(buffer, 0, systemd.Receive(buffer));
    }
}
