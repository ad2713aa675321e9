using System.Net.Sockets;
using System.Text;
using Pryvd.Hosting;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Hosting;

public sealed class ServiceManagerTests : IDisposable
{
    /// <summary>systemd drops longer messages.</summary>
    private const int MaxMessageBytes = 4096;

    private readonly TemporaryFolder folder = new();
    private readonly Socket systemd = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified)
    {
        ReceiveTimeout = 20_000,
    };

    [Fact]
    public void Each_state_is_sent_in_the_sd_notify_format()
    {
        var manager = Listen();

        manager.Ready("serving\nas leader");
        Assert.Equal("READY=1\nSTATUS=serving as leader", Receive());
        manager.Status("waiting");
        Assert.Equal("STATUS=waiting", Receive());
        manager.Reloading();
        Assert.Matches(@"^RELOADING=1\nMONOTONIC_USEC=\d+$", Receive());
        manager.Stopping();
        Assert.Equal("STOPPING=1", Receive());
    }

    [Theory]
    [InlineData('x')]
    [InlineData('ß')]
    [InlineData('€')]
    public void A_status_of_any_length_leaves_room_for_ready(char character)
    {
        Listen().Ready(new string(character, 100_000));

        var message = Receive();
        Assert.StartsWith($"READY=1\nSTATUS={character}{character}", message, StringComparison.Ordinal);
        Assert.EndsWith($"{character}…", message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_abstract_socket_is_reached_too()
    {
        var name = $"pryvd-test-{Guid.NewGuid():n}";
        systemd.Bind(new UnixDomainSocketEndPoint("\0" + name));

        ServiceManagerFactory.Create("@" + name).Stopping();

        Assert.Equal("STOPPING=1", Receive());
    }

    [Fact]
    public void Without_systemd_nothing_happens_and_a_dead_socket_does_no_harm()
    {
        var alone = ServiceManagerFactory.Create(null);
        alone.Ready("x");
        Assert.False(alone.IsEnabled);

        ServiceManagerFactory.Create(folder.In("nobody")).Ready("x");
    }

    [Theory]
    [InlineData("30000000", null, 15.0)]
    [InlineData("30000000", "42", 15.0)]
    [InlineData("30000000", "43", null)]
    [InlineData("0", null, null)]
    [InlineData("rubbish", null, null)]
    [InlineData(null, null, null)]
    public void The_watchdog_is_fed_at_half_its_time_when_it_is_ours(string? microseconds, string? pid, double? seconds) =>
        Assert.Equal(seconds, ServiceManager.IntervalOf(microseconds, pid, 42)?.TotalSeconds);

    [Fact]
    public void The_watchdog_is_fed_only_while_the_daemon_is_alive()
    {
        var manager = Listen(watchdogMicroseconds: "40000");
        var checks = 0;

        using (manager.StartWatchdog(() => Interlocked.Increment(ref checks) <= 2, TimeProvider.System))
        {
            Assert.Equal("WATCHDOG=1", Receive());
            Assert.Equal("WATCHDOG=1", Receive());
            Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref checks) > 4, TimeSpan.FromSeconds(20)));
        }

        manager.Stopping();
        Assert.Equal("STOPPING=1", Receive());
    }

    public void Dispose()
    {
        systemd.Dispose();
        folder.Dispose();
    }

    private ServiceManager Listen(string? watchdogMicroseconds = null)
    {
        systemd.Bind(new UnixDomainSocketEndPoint(folder.In("notify")));
        return ServiceManagerFactory.Create(folder.In("notify"), watchdogMicroseconds);
    }

    private string Receive()
    {
        var buffer = new byte[MaxMessageBytes];
        return Encoding.UTF8.GetString(buffer, 0, systemd.Receive(buffer));
    }
}
