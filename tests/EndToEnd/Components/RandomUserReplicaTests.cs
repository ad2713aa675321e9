using System.Globalization;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// S4: moves, restores, erasures, lost machines and takeovers in a random order, with writes between them. SEED chooses the order.
/// </summary>
[Trait("Length", "Long")]
public sealed class RandomUserReplicaTests(ITestOutputHelper output) : UserReplicaTest(output)
{
    private const int Instances = 3;
    private const int Rounds = 2;

    private readonly int _seed = int.Parse(Environment.GetEnvironmentVariable("SEED") ?? "1", CultureInfo.InvariantCulture);
    private readonly List<User> _users = [];
    private readonly List<string> _erased = [];
    private int _writes;

    private Random Random => field ??= new Random(_seed);

    private Node Asked => Nodes.Running.First();

    [LabFact("restic")]
    [Trait("requirement", "S4")]
    public async Task S4_each_replica_ends_equal_to_its_source_and_an_erased_user_is_in_none()
    {
        await DeployAsync(Instances);
        Assert.Distinct(NodeOf);
        await RunAsync("backup", "setup", Directory.CreateDirectory(Asked.PathOf("backups")).FullName);
        await ReplicateAsync(Track("ana", 0));
        await ReplicateAsync(Track("ben", 0));
        await AddUserAsync();

        Func<Task>[] kinds =
        [
            MoveAsync,
            () => ReplaceAsync(Pick()),
            () => RestoreAsync(Pick()),
            () => LoseMachineAsync(takesOver: false),
            () => LoseMachineAsync(takesOver: true),
        ];
        var steps = Enumerable.Repeat(kinds, Rounds).SelectMany(round => round).ToArray();
        Random.Shuffle(steps);
        foreach (var step in steps)
        {
            Write();
            await step();
        }

        Write();
        await UntilReplicatedAsync();
        await Until.Holds(
            "no instance has an erased user, or one who has left",
            () => Task.FromResult(FindStrayFiles().Count == 0),
            Timeout
        );
        await Until.Holds(
            "no replica has an alert",
            async () => !(await Asked.CliJson("alert", "list")).Ok().Out.Contains("user_task_failed", StringComparison.Ordinal),
            Timeout
        );
    }

    private async Task MoveAsync()
    {
        var user = Pick();
        var target = OtherThan(user.Home);
        await RunAsync("user", "move", user.Name, "--to", $"core/{target}", "--keep", "0s");
        (user.Replica, user.Home) = (user.Replica == target ? user.Home : user.Replica, target);
    }

    private async Task EraseAsync(User user)
    {
        await RunAsync("user", "erase", user.Name, "--yes");
        _users.Remove(user);
        _erased.Add(user.Name);
    }

    private async Task ReplaceAsync(User user)
    {
        await EraseAsync(user);
        await AddUserAsync();
    }

    /// <summary>The undone writes have reached the replicas. Sometimes the backup also has a user who is erased afterwards.</summary>
    private async Task RestoreAsync(User user)
    {
        var instance = $"core/{user.Home}";
        var erased = Random.Next(2) == 0 ? await AddUserAsync(user.Home) : null;
        await BackUpAsync(Asked, instance);
        var saved = _users.Where(other => other.Home == user.Home).ToDictionary(other => other, other => other.Lines.Count);
        Write();
        await UntilReplicatedAsync();
        if (erased is not null)
        {
            await EraseAsync(erased);
        }

        await RunAsync("backup", "restore", instance, "--yes");
        foreach (var (restored, count) in saved)
        {
            restored.Lines.RemoveRange(count, restored.Lines.Count - count);
        }
    }

    /// <summary>Without a takeover, a user with a replica on the lost machine is erased before that returns.</summary>
    private async Task LoseMachineAsync(bool takesOver)
    {
        await UntilReplicatedAsync();
        var chosen = Pick();
        var lost = takesOver ? chosen.Home : chosen.Replica;
        Output.WriteLine($"the machine of core/{lost} is lost");
        NodeProcesses.KillAll(NodeOf[lost]);
        await Until.Holds(
            "the node is dead",
            async () => (await Asked.CliJson("alert", "list")).Out.Contains("node_dead", StringComparison.Ordinal),
            Timeout
        );
        var promoted = _users.FindAll(user => takesOver && user.Home == lost);
        if (takesOver)
        {
            await RunAsync("user", "move", "--from", $"core/{lost}", "--accept-loss", "--machine-off");
            promoted.ForEach(user => user.Home = user.Replica);
        }
        else
        {
            await EraseAsync(chosen);
        }

        Write();
        await NodeOf[lost].StartAsync();
        await Nodes.VotersAsync(Instances);
        await UntilStateAsync(Asked, lost, "healthy");
        foreach (var user in promoted)
        {
            await ReplicateAsync(user);
        }

        if (!takesOver)
        {
            await AddUserAsync();
        }
    }

    private async Task<User> AddUserAsync(int? home = null)
    {
        var user = Track($"u{_users.Count + _erased.Count}", home ?? Random.Next(Instances));
        await AddAsync(user.Name, user.Home);
        await ReplicateAsync(user);
        return user;
    }

    private User Track(string name, int home)
    {
        _users.Add(new User(name) { Home = home });
        return _users[^1];
    }

    private Task ReplicateAsync(User user)
    {
        user.Replica = OtherThan(user.Home);
        return RunAsync("user", "replicate", user.Name, "--to", $"core/{user.Replica}");
    }

    private void Write()
    {
        foreach (var user in _users.Where(user => NodeOf[user.Home].IsRunning))
        {
            Assert.False(File.Exists($"{FileOf(user.Home, user.Name)}.frozen"), $"{user.Name} cannot write");
            Assert.Equal(user.Lines, File.ReadAllLines(FileOf(user.Home, user.Name)));
            user.Lines.Add($"w{++_writes}");
            File.AppendAllLines(FileOf(user.Home, user.Name), [user.Lines[^1]]);
        }
    }

    private async Task UntilReplicatedAsync()
    {
        foreach (var user in _users)
        {
            await UntilHasAsync(user.Replica, user.Name, string.Join(' ', user.Lines));
            await UntilCompleteAsync(Asked, user.Name);
        }
    }

    private List<string> FindStrayFiles() =>
        [
            .. Enumerable
                .Range(0, Instances)
                .SelectMany(ordinal => Directory.GetFiles(HomeOf(ordinal), "user-?*"))
                .Where(file => !file.EndsWith(".frozen", StringComparison.Ordinal))
                .Except(_users.SelectMany(user => new[] { FileOf(user.Home, user.Name), FileOf(user.Replica, user.Name) })),
        ];

    private async Task RunAsync(params string[] arguments)
    {
        Output.WriteLine($"SEED={_seed}: {string.Join(' ', arguments)}");
        (await Asked.Cli(arguments)).Ok();
    }

    private User Pick() => _users[Random.Next(_users.Count)];

    private int OtherThan(int ordinal) => (ordinal + 1 + Random.Next(Instances - 1)) % Instances;

    private sealed class User(string name)
    {
        public string Name => name;

        public List<string> Lines { get; } = ["diary", "first"];

        public int Home { get; set; }

        public int Replica { get; set; }
    }
}
