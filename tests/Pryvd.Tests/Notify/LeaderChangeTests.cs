using Pryvd.Tests.Api;
using Pryvd.Tests.Sessions;

namespace Pryvd.Tests.Notify;

/// <summary>V7: notifications across leader failures, with three members, the production sender and a real web server.</summary>
public sealed class LeaderChangeTests : IAsyncLifetime, IDisposable
{
    private readonly HookServer _web = new();
    private readonly ShiftedClock _clock = new();
    private Landscape _land = null!;

    public async Task InitializeAsync()
    {
        _land = await Landscape.WithVotersAsync(3, _clock);
        await (await _land.LeaderAsync()).SetAsync("pryvd.notify.ops", $$"""{"http": "{{_web.Address}}/ops", "kinds": ["machine"]}""");
    }

    public async Task DisposeAsync() => await _land.DisposeAsync();

    public void Dispose() => _web.Dispose();

    [Fact]
    public async Task What_leaders_have_told_their_successors_tell_again_only_where_nobody_could_record_it()
    {
        // The receiver gets the notification, but the leader dies before it sees the response.
        _web.Arrived = async body =>
        {
            if (body.Contains("Source one", StringComparison.Ordinal))
            {
                _web.Arrived = _ => Task.CompletedTask;
                await (await _land.LeaderAsync()).StopAsync();
            }
        };
        await BreakAsync("one");
        await PassUntilAsync(() => Times("one") == 2);
        await StartAllAsync();

        // A recorded notification is sent only once, however many leaders follow.
        await BreakAsync("two");
        await PassUntilAsync(() => Times("two") == 1 && IsRecorded("two"));
        await KillLeaderAsync();

        // An alert that is undelivered when the leader dies is sent by the next leader, even if the server was down in the
        // meantime.
        _web.Answer = (503, "closed for the night");
        await BreakAsync("three");
        await PassUntilAsync(() => Times("three") > 0);
        await KillLeaderAsync();
        _web.Answer = (200, "");
        var refused = Times("three");
        await PassUntilAsync(() => Times("three") == refused + 1 && IsRecorded("three"));

        var later = _clock.Passed + TimeSpan.FromMinutes(30);
        await PassUntilAsync(() => _clock.Passed > later);
        Assert.Equal((2, 1, refused + 1), (Times("one"), Times("two"), Times("three")));
    }

    /// <summary>Raises an alert by adding a discovery source whose file does not exist.</summary>
    private async Task BreakAsync(string name) => await (await _land.LeaderAsync()).SetAsync($"pryvd.discovery.{name}", """{"file": "/no/such/file", "every": "1s"}""");

    private int Times(string name) => _web.Requests.Count(request => request.Body.Contains($"Source {name} of machines", StringComparison.Ordinal));

    private bool IsRecorded(string name) => _land.Running.All(machine =>
        machine.Host.Session?.Store.Read().State.Told.GetValueOrDefault("ops")?.Open.GetValueOrDefault($"machine source/{name}").IsTold == true);

    private async Task KillLeaderAsync()
    {
        await (await _land.LeaderAsync()).StopAsync();
        await StartAllAsync();
    }

    private async Task StartAllAsync()
    {
        foreach (var machine in _land.All.Where(machine => !machine.IsRunning))
        {
            await machine.StartAsync();
        }

        await _land.LeaderAsync();
    }

    private Task PassUntilAsync(Func<bool> holds) => Within.UntilAsync(
        () =>
        {
            // The cluster's time follows the clocks of its nodes.
            _clock.Passed += TimeSpan.FromSeconds(2);
            _clock.Ahead += TimeSpan.FromSeconds(2);
            return holds();
        },
        TimeSpan.FromMinutes(1));
}
