using Pryvd.Tests.Api;
using Pryvd.Tests.Sessions;

namespace Pryvd.Tests.Notify;

/// <summary>V7: notifications across leader failures, with three members, the production sender and a real web server.</summary>
public sealed class LeaderChangeTests : IAsyncLifetime, IDisposable
{
    private readonly HookServer _web = new();
    private readonly ShiftedClock _clock = new();
    private InProcessCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        _cluster = await InProcessCluster.WithVotersAsync(3, _clock);
        await (await _cluster.LeaderAsync()).SetAsync(
            "pryvd.notify.ops",
            $$"""{"http": "{{_web.Address}}/ops", "kinds": ["machine"]}"""
        );
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public void Dispose() => _web.Dispose();

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_new_leader_repeats_a_notification_only_if_its_delivery_was_not_recorded()
    {
        // The receiver gets the notification, but the leader dies before it sees the response.
        _web.OnRequest = async body =>
        {
            if (body.Contains("Source one", StringComparison.Ordinal))
            {
                _web.OnRequest = _ => Task.CompletedTask;
                await (await _cluster.LeaderAsync()).StopAsync();
            }
        };
        await AddBrokenSourceAsync("one");
        await AdvanceUntilAsync(() => NotificationCount("one") == 2);
        await StartAllAsync();

        // A recorded notification is sent only once, however many leaders follow.
        await AddBrokenSourceAsync("two");
        await AdvanceUntilAsync(() => NotificationCount("two") == 1 && IsRecorded("two"));
        await KillLeaderAsync();

        // An alert that is undelivered when the leader dies is sent by the next leader, even if the server was down in the
        // meantime.
        _web.Answer = (503, "closed for the night");
        await AddBrokenSourceAsync("three");
        await AdvanceUntilAsync(() => NotificationCount("three") > 0);
        await KillLeaderAsync();
        _web.Answer = (200, "");
        var refused = NotificationCount("three");
        await AdvanceUntilAsync(() => NotificationCount("three") == refused + 1 && IsRecorded("three"));

        var later = _clock.Passed + TimeSpan.FromMinutes(30);
        await AdvanceUntilAsync(() => _clock.Passed > later);
        Assert.Equal((2, 1, refused + 1), (NotificationCount("one"), NotificationCount("two"), NotificationCount("three")));
    }

    /// <summary>Raises an alert by adding a discovery source whose file does not exist.</summary>
    private async Task AddBrokenSourceAsync(string name) =>
        await (await _cluster.LeaderAsync()).SetAsync($"pryvd.discovery.{name}", """{"file": "/no/such/file", "every": "1s"}""");

    private int NotificationCount(string name) =>
        _web.Requests.Count(request => request.Body.Contains($"Source {name} of machines", StringComparison.Ordinal));

    private bool IsRecorded(string name) =>
        _cluster.Running.All(machine =>
            machine
                .Host.Session?.Store.Read()
                .State.Notifications.GetValueOrDefault("ops")
                ?.Open.GetValueOrDefault($"machine source/{name}")
                .IsNotified == true
        );

    private async Task KillLeaderAsync()
    {
        await (await _cluster.LeaderAsync()).StopAsync();
        await StartAllAsync();
    }

    private async Task StartAllAsync()
    {
        foreach (var machine in _cluster.All.Where(machine => !machine.IsRunning))
        {
            await machine.StartAsync();
        }

        await _cluster.LeaderAsync();
    }

    private Task AdvanceUntilAsync(Func<bool> condition) =>
        Within.UntilAsync(
            () =>
            {
                // The cluster's time follows the clocks of its nodes.
                _clock.Passed += TimeSpan.FromSeconds(2);
                _clock.Ahead += TimeSpan.FromSeconds(2);
                return condition();
            },
            TimeSpan.FromMinutes(1)
        );
}
