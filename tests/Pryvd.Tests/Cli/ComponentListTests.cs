using Pryv.V1;

namespace Pryvd.Tests.Cli;

/// <summary>
/// V1: the list shows the state of each component, since when it has held, and how often and why instances restarted.
/// </summary>
public sealed class ComponentListTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    [Theory]
    [InlineData("healthy healthy", "healthy", "2/2")]
    [InlineData("healthy crash_loop", "degraded", "1/2")]
    [InlineData("healthy backoff", "degraded", "1/2")]
    [InlineData("starting starting", "starting", "0/2")]
    [InlineData("done done", "done", "2/2")]
    public async Task A_component_that_does_not_run_is_not_shown_as_running(string states, string state, string healthy)
    {
        var line = await Line(Web(states.Split(' ')), "list");

        Assert.StartsWith($"web {state} {healthy} ", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restarts_of_the_last_day_are_counted_with_the_last_one()
    {
        var web = Web("healthy", "healthy");
        web.Instances[1].Restarts = new Restarts
        {
            Count = 3,
            LastMs = (Now - TimeSpan.FromMinutes(5)).ToUnixTimeMilliseconds(),
            Last = "the process exited with code 137",
        };

        Assert.EndsWith(
            $" n0,n1 {Now - TimeSpan.FromHours(1):yyyy-MM-dd HH:mm:ss} 3, last 5 min ago",
            await Line(web, "list"),
            StringComparison.Ordinal
        );
        Assert.Contains(
            $" 3 0 {Now - TimeSpan.FromMinutes(5):yyyy-MM-dd HH:mm:ss}: the process exited with code 137",
            await Line(web, "show", "web/1"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task The_primary_among_copies_is_named()
    {
        var web = Web("healthy", "healthy");
        (web.Instances[0].Role, web.Instances[1].Role) = ("follower", "primary");

        Assert.Contains(" n0,n1 (primary) ", await Line(web, "list"), StringComparison.Ordinal);
    }

    /// <summary>Runs the command and returns the first row below the headings, with runs of spaces collapsed.</summary>
    private static async Task<string> Line(Component component, params string[] arguments)
    {
        await using var daemon = await FakeDaemon.Started();
        daemon
            .On<ListComponentsRequest>(_ => new ListComponentsReply { Components = { component } })
            .On<GetComponentRequest>(_ => new GetComponentReply { Component = component });
        var run = new CliRun(daemon);
        await run.ExecuteAsync(["component", .. arguments]);
        return string.Join(' ', run.Out.ToString().Split('\n')[1].Split(' ', StringSplitOptions.RemoveEmptyEntries));
    }

    private static Component Web(params string[] states) =>
        new()
        {
            Name = "web",
            Instances =
            {
                states.Select(
                    (state, i) =>
                        new Instance
                        {
                            Id = $"web/{i}",
                            Node = $"n{i}",
                            State = state,
                            Wanted = true,
                            SinceMs = (Now - TimeSpan.FromHours(1)).ToUnixTimeMilliseconds(),
                        }
                ),
            },
        };
}
