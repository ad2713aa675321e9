using System.Diagnostics;
using System.Text.Json;
using EndToEnd.Components.Databases;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>H3, S4: redis-server and PostgreSQL of the distribution, with the component files and hooks of the examples, on three real daemons.</summary>
public sealed class ReplicaTests(ITestOutputHelper output) : ClusterTest(output), IDisposable
{
    private static readonly TimeSpan DeadTimeout = TimeSpan.FromSeconds(3);

    /// <summary>H3: a follower must take over within the dead timeout plus this margin.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    /// <summary>Runs in every CI run beside other tests, so it uses a longer dead timeout and does not limit the time.</summary>
    [DatabaseFact]
    [Trait("requirement", "H3")]
    public async Task H3_a_failover_of_PostgreSQL_keeps_all_acknowledged_writes()
    {
        await Nodes.FormThreeAsync();
        await PrepareAsync();
        (await Nodes[0].Cli("var", "set", "pryvd.dead_timeout_ms=10000")).Ok();

        // Every new leader waits for a whole dead timeout, so repeated elections would postpone the failover.
        await Nodes.RaiseElectionTimeoutAsync();
        var database = new Postgres();
        (await Nodes[0].Cli("component", "apply", Example(database.Example), "--yes", "--detach")).Ok();
        await WaitUntilHealthyAsync(database);
        await FailOverAsync(database);
        await Nodes.SameDigestAsync();
    }

    [DatabaseFact]
    [Trait("Length", "Long")]
    [Trait("requirement", "H3")]
    [Trait("requirement", "S4")]
    public async Task H3_when_the_node_of_a_primary_dies_under_writes_a_follower_serves_in_time_and_has_all_that_was_acknowledged()
    {
        await Nodes.FormThreeAsync();
        await PrepareAsync();
        (await Nodes[0].Cli("var", "set", $"pryvd.dead_timeout_ms={DeadTimeout.TotalMilliseconds:F0}")).Ok();
        IDatabase[] databases = [new Postgres(), new Redis()];
        (
            await Nodes[0]
                .Cli(["component", "apply", .. databases.Select(database => Example(database.Example)), "--yes", "--detach"])
        ).Ok();
        foreach (var database in databases)
        {
            await WaitUntilHealthyAsync(database);
        }

        foreach (var database in databases)
        {
            var took = await FailOverAsync(database);
            Measured(
                $"{database.Component}: node of the primary killed to the next acknowledged write, dead timeout {DeadTimeout.TotalSeconds} s",
                took
            );
            Assert.True(
                took <= DeadTimeout + Margin,
                $"{database.Component} took writes again after {took.TotalMilliseconds:F0} ms"
            );
            await SwitchOverAsync(database, isDrained: false);
            await SwitchOverAsync(database, isDrained: true);
        }

        await Nodes.SameDigestAsync();
    }

    /// <summary>
    /// H3: each machine loses power in turn, then all at once. In the last round the followers' machines return first, and one of
    /// them takes over, if the database knows its position at rest.
    /// </summary>
    [DatabaseFact]
    [Trait("Length", "Long")]
    [Trait("requirement", "H3")]
    public async Task H3_no_acknowledged_write_is_missing_after_each_machine_and_then_all_at_once_lost_their_power()
    {
        await Nodes.FormThreeAsync();
        await PrepareAsync();
        (await Nodes[0].Cli("var", "set", $"pryvd.dead_timeout_ms={DeadTimeout.TotalMilliseconds:F0}")).Ok();
        IDatabase[] databases = [new Postgres(), new Redis()];
        (
            await Nodes[0]
                .Cli(["component", "apply", .. databases.Select(database => Example(database.Example)), "--yes", "--detach"])
        ).Ok();
        foreach (var database in databases)
        {
            await WaitUntilHealthyAsync(database);
            await using var writer = new Writer(database, Nodes);
            foreach (var victim in Nodes.Nodes)
            {
                await LosePowerAsync(database, writer, [victim]);
            }

            await LosePowerAsync(database, writer, [.. Nodes.Nodes]);
            var previous = await PrimaryAsync(database);
            await LosePowerAsync(
                database,
                writer,
                [.. Nodes.Nodes.OrderBy(node => node.Name == previous.Node == database.KnowsPositionAtRest)]
            );
            await writer.StopAsync();
            await WaitUntilReplicatedAsync(database, writer.Acknowledged);
            Output.WriteLine(
                $"{database.Component}: {writer.Acknowledged.Count} writes were acknowledged while each machine and all at once lost their power, and all copies have them"
            );
        }
    }

    /// <summary>Kills the machines. The last one is restarted only after writes are accepted again.</summary>
    private async Task LosePowerAsync(IDatabase database, Writer writer, IReadOnlyList<EndToEnd.Harness.Node> victims)
    {
        // A follower is healthy before it has a position and is recorded as in sync. A failover in between waits for the primary.
        await writer.AcknowledgedAfterAsync(Stopwatch.GetTimestamp(), Timeout);
        await WaitUntilReplicatedAsync(database, writer.Acknowledged);
        await WaitUntilInSyncAsync(database);
        var killedAt = Stopwatch.GetTimestamp();
        foreach (var victim in victims)
        {
            NodeProcesses.KillAll(victim);
        }

        foreach (var victim in victims.SkipLast(1))
        {
            await victim.StartAsync();
        }

        var took = Stopwatch.GetElapsedTime(killedAt, await writer.AcknowledgedAfterAsync(Stopwatch.GetTimestamp(), Timeout));
        Measured($"{database.Component}: {victims.Count} of 3 machines killed to the next acknowledged write", took);
        await victims[^1].StartAsync();
        await Nodes.VotersAsync(3);
        await WaitUntilHealthyAsync(database);
    }

    private async Task WaitUntilReplicatedAsync(IDatabase database, IReadOnlyCollection<long> acknowledged)
    {
        var copies = await Until.Found(
            $"the copies of {database.Component} are listed",
            async () => await CopiesAsync(database) is { Count: > 1 } listed ? listed : null,
            Timeout
        );
        foreach (var copy in copies)
        {
            await Until.Holds(
                $"{copy.Id} has all {acknowledged.Count} writes that were acknowledged",
                async () => (await ReadAsync(database, copy)).IsSupersetOf(acknowledged),
                Timeout
            );
        }
    }

    /// <summary>Only a follower that the leader has recorded as in sync takes over automatically.</summary>
    private Task WaitUntilInSyncAsync(IDatabase database) =>
        Until.Holds(
            $"the followers of {database.Component} are in sync",
            async () =>
                await CopiesAsync(database) is { Count: > 1 } copies
                && copies.All(copy => copy.Role == "primary" || copy.IsInSync),
            Timeout
        );

    /// <summary>
    /// S5: both databases are backed up during writes. The restore gives the primary the backup's data, and followers with newer
    /// data resynchronize from it.
    /// </summary>
    [DatabaseFact]
    [Trait("Length", "Long")]
    [Trait("requirement", "S5")]
    public async Task S5_after_a_restore_all_copies_have_the_data_of_the_backup()
    {
        await Nodes.FormThreeAsync();
        await PrepareAsync();
        IDatabase[] databases = [new Postgres(), new Redis()];
        (
            await Nodes[0]
                .Cli(["component", "apply", .. databases.Select(database => Example(database.Example)), "--yes", "--detach"])
        ).Ok();
        (await Nodes[0].Cli("backup", "setup", Nodes[0].PathOf("backups"))).Ok();
        foreach (var database in databases)
        {
            await WaitUntilHealthyAsync(database);
            await RestoreAsync(database);
        }
    }

    private async Task RestoreAsync(IDatabase database)
    {
        var instance = $"{database.Component}/0";
        await using var writer = new Writer(database, Nodes);
        await Until.Holds(
            $"{database.Component} has taken some writes",
            () => Task.FromResult(writer.Acknowledged.Count > 9),
            Timeout
        );
        var before = writer.Acknowledged;
        var requestedAt = Stopwatch.GetTimestamp();
        (await Nodes[0].Cli("backup", "create", instance)).Ok();
        Measured(
            $"{database.Component}: longest time without an acknowledged write during a backup",
            writer.LongestGap(requestedAt)
        );
        await writer.AcknowledgedAfterAsync(Stopwatch.GetTimestamp(), Timeout);
        await writer.StopAsync();
        var last = writer.Acknowledged.Max();

        (await Nodes[0].Cli("backup", "verify", instance)).Ok();
        Assert.Contains(last, await ReadPrimaryAsync(database));
        (await Nodes[0].Cli("backup", "restore", instance, "--yes")).Ok();
        await WaitUntilHealthyAsync(database);
        var restored = await ReadPrimaryAsync(database);
        Assert.DoesNotContain(before, number => !restored.Contains(number));
        Assert.DoesNotContain(last, restored);

        await using var next = new Writer(database, Nodes);
        await next.AcknowledgedAfterAsync(Stopwatch.GetTimestamp(), Timeout);
        await next.StopAsync();
        foreach (var copy in await CopiesAsync(database))
        {
            await Until.Holds(
                $"{copy.Id} has the data of the backup and what came since",
                async () =>
                    await ReadAsync(database, copy) is var stored
                    && stored.IsSupersetOf(restored.Concat(next.Acknowledged))
                    && !stored.Contains(last),
                Timeout
            );
        }
    }

    /// <summary>PostgreSQL runs as its own user, which must be able to reach its home. Both databases need a password.</summary>
    private async Task PrepareAsync()
    {
        File.SetUnixFileMode(Path.GetFullPath(Nodes[0].PathOf("..")), (UnixFileMode)0b111_101_101);
        (await Nodes[0].CliWithInput(Postgres.Password, "var", "set", "--secret", "postgres.password=-")).Ok();
        (await Nodes[0].CliWithInput(Redis.Password, "var", "set", "--secret", "redis.password=-")).Ok();
    }

    public new void Dispose()
    {
        foreach (var node in Nodes.Nodes)
        {
            NodeProcesses.KillAll(node);
        }

        base.Dispose();
    }

    /// <returns>The time from the kill to the next acknowledged write.</returns>
    private async Task<TimeSpan> FailOverAsync(IDatabase database)
    {
        var previous = (await CopiesAsync(database)).Single(copy => copy.Role == "primary");
        var victim = Nodes.Nodes.Single(node => node.Name == previous.Node);
        if (await Nodes.LeaderAsync() == victim)
        {
            // Move leadership away first, so that an election does not count towards the failover time.
            (await victim.Cli("raft", "transfer", Nodes.Others(victim)[0].Name)).Ok();
        }

        await using var writer = new Writer(database, Nodes);
        await Until.Holds(
            $"{database.Component} has taken some writes",
            () => Task.FromResult(writer.Acknowledged.Count > 9),
            Timeout
        );
        await WaitUntilInSyncAsync(database);
        var killedAt = Stopwatch.GetTimestamp();
        NodeProcesses.KillAll(victim);
        var took = Stopwatch.GetElapsedTime(killedAt, await writer.AcknowledgedAfterAsync(Stopwatch.GetTimestamp(), Timeout));
        await writer.AcknowledgedAfterAsync(Stopwatch.GetTimestamp(), Timeout);
        await writer.StopAsync();

        // A query that times out on a busy machine returns nothing.
        var stored = await Until.Found(
            $"the new primary of {database.Component} answers a query",
            async () =>
                await Writer.TargetAsync(Nodes.Running.First(), $"{database.Component}.example") is { } target
                && await database.ReadAsync(target.Address, target.Port) is { Count: > 0 } numbers
                    ? numbers
                    : null,
            Timeout
        );
        Assert.DoesNotContain(writer.Acknowledged, number => !stored.Contains(number));
        Output.WriteLine($"{database.Component}: {writer.Acknowledged.Count} writes were acknowledged, and all are there");
        Assert.Contains(
            "the new primary is the most up-to-date copy, at position",
            (await Nodes.Running.First().CliJson("event", "list")).Ok().Out,
            StringComparison.Ordinal
        );

        // The old primary becomes a follower and gets the writes that it missed.
        await victim.StartAsync();
        await Nodes.VotersAsync(3);
        await WaitUntilHealthyAsync(database);
        Assert.Equal("follower", (await CopiesAsync(database)).Single(copy => copy.Id == previous.Id).Role);
        await Until.Holds(
            $"{previous.Id} has all that {database.Component} has",
            async () => (await ReadAsync(database, previous)).SetEquals(stored),
            Timeout
        );
        return took;
    }

    /// <summary>
    /// Before maintenance, an operator switches the primary role to another copy, or drains the node, which does the same.
    /// Clients only wait briefly.
    /// </summary>
    private async Task SwitchOverAsync(IDatabase database, bool isDrained)
    {
        var (previous, successor) = (
            await PrimaryAsync(database),
            (await CopiesAsync(database)).First(copy => copy.Role == "follower")
        );
        await using var writer = new Writer(database, Nodes);
        await Until.Holds($"{database.Component} takes writes", () => Task.FromResult(writer.Acknowledged.Count > 4), Timeout);
        var requestedAt = Stopwatch.GetTimestamp();
        (
            await Nodes[0]
                .Cli(
                    isDrained
                        ? ["node", "drain", previous.Node]
                        : ["component", "switchover", $"{database.Component}/0", "--to", successor.Node]
                )
        ).Ok();
        var primary = await PrimaryAsync(database);
        Assert.True(isDrained ? primary.Node != previous.Node : primary.Id == successor.Id);
        await writer.AcknowledgedAfterAsync(Stopwatch.GetTimestamp(), Timeout);
        await writer.StopAsync();
        Measured(
            $"{database.Component}: longest time without an acknowledged write during {(isDrained ? "a drain" : "a switchover")}",
            writer.LongestGap(requestedAt)
        );
        _ = isDrained ? (await Nodes[0].Cli("node", "restore", previous.Node)).Ok() : null;
        await WaitUntilHealthyAsync(database);
        var stored = await ReadPrimaryAsync(database);
        Assert.DoesNotContain(writer.Acknowledged, number => !stored.Contains(number));
    }

    private async Task<Copy> PrimaryAsync(IDatabase database) =>
        (await CopiesAsync(database)).Single(copy => copy.Role == "primary");

    /// <summary>Waits for an answer, because a busy machine can make the primary lose its lease and restart.</summary>
    private async Task<IReadOnlySet<long>> ReadPrimaryAsync(IDatabase database)
    {
        IReadOnlySet<long> stored = new HashSet<long>();
        await Until.Holds(
            $"the primary of {database.Component} returns its data",
            async () =>
                (await CopiesAsync(database)).SingleOrDefault(copy => copy.Role == "primary") is { } primary
                && (stored = await ReadAsync(database, primary)).Count > 0,
            Timeout
        );
        return stored;
    }

    private static async Task<IReadOnlySet<long>> ReadAsync(IDatabase database, Copy copy)
    {
        try
        {
            return await database.ReadAsync(copy.Address, copy.Port);
        }
        catch (Exception failure) when (failure is System.Net.Sockets.SocketException or IOException)
        {
            return new HashSet<long>();
        }
    }

    /// <summary>Waits until all copies are healthy, and one is the primary.</summary>
    private Task WaitUntilHealthyAsync(IDatabase database) =>
        Until.Holds(
            $"all copies of {database.Component} are healthy",
            async () =>
                await CopiesAsync(database) is { Count: > 1 } copies
                && copies.All(copy => copy.State == "healthy")
                && copies.Count(copy => copy.Role == "primary") == 1,
            Timeout
        );

    private async Task<IReadOnlyList<Copy>> CopiesAsync(IDatabase database)
    {
        var shown = await Nodes.Running.First().CliJson("component", "show", database.Component);
        return shown.ExitCode != 0
            ? []
            : [.. shown.Json.GetProperty("component").GetProperty("instances").EnumerateArray().Select(ParseCopy)];
    }

    private static Copy ParseCopy(JsonElement instance) =>
        new(
            instance.GetProperty("id").GetString()!,
            instance.GetProperty("node").GetString() ?? "",
            instance.GetProperty("role").GetString() ?? "",
            instance.GetProperty("state").GetString()!,
            instance.GetProperty("address").GetString() ?? "",
            instance.GetProperty("ports").EnumerateObject().Select(port => port.Value.GetInt32()).FirstOrDefault(),
            instance.TryGetProperty("in_sync", out var inSync) && inSync.ValueKind == JsonValueKind.True
        );

    /// <summary>Returns the path of an example in the checkout that the tests were built from.</summary>
    private static string Example(string path)
    {
        for (var at = new DirectoryInfo(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            if (File.Exists(Path.Combine(at.FullName, "Pryvd.sln")))
            {
                return Path.Combine(at.FullName, "examples", path);
            }
        }

        throw new DirectoryNotFoundException("no Pryvd.sln above the tests");
    }

    private sealed record Copy(string Id, string Node, string Role, string State, string Address, int Port, bool IsInSync);
}
