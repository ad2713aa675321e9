using EndToEnd.Components;
using EndToEnd.Faults.Lab;
using Pryv.V1;
using Xunit.Abstractions;

namespace EndToEnd.Harness;

/// <summary>Real daemons on 127.0.0.1, .2, .3 … that form a cluster through the CLI alone.</summary>
public sealed class TestCluster : IDisposable
{
    private const int LinesShown = 150;

    /// <summary>Without a timeout, a join gives up after one connection attempt, which a busy machine can miss.</summary>
    public static readonly string[] JoinTimeout = ["--timeout", "90s"];

    private readonly ITestOutputHelper _output;
    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-e2e-").FullName;
    private readonly List<Node> _nodes = [];

    public TestCluster(ITestOutputHelper output) => _output = output;

    public IReadOnlyList<Node> Nodes => _nodes;

    public Node this[int index] => _nodes[index];

    public IEnumerable<Node> Running => _nodes.Where(n => n.IsRunning);

    public Node Add(string? name = null, Habitat? habitat = null)
    {
        var node = new Node(_folder, name ?? $"n{_nodes.Count + 1}", $"127.0.0.{_nodes.Count + 1}", habitat);
        _nodes.Add(node);
        return node;
    }

    /// <summary>Starts a node that does not belong to a cluster yet.</summary>
    public async Task<Node> StartAsync(string? name = null)
    {
        var node = Add(name);
        await node.StartAsync();
        return node;
    }

    /// <summary>Runs init on the first node and returns a join token for the next node.</summary>
    public async Task<string> InitAsync()
    {
        var init = (await _nodes[0].CliJson("init", "--cluster", "test")).Ok();
        return init.Json.GetProperty("token").GetString()!;
    }

    /// <summary>Forms a single-node cluster.</summary>
    public async Task FormOneAsync()
    {
        await StartAsync();
        await InitAsync();
    }

    /// <summary>Forms a cluster of three nodes and waits until all are ready voters.</summary>
    public async Task FormThreeAsync()
    {
        await Task.WhenAll(StartAsync(), StartAsync(), StartAsync());
        (await _nodes[1].JoinAsync(_nodes[0], await InitAsync(), JoinTimeout)).Ok();
        (await _nodes[2].JoinAsync(_nodes[0], await TokenAsync(_nodes[0]), JoinTimeout)).Ok();
        await VotersAsync(3);
    }

    /// <summary>Forms a cluster of at most five nodes in these environments and waits until all are ready voters.</summary>
    public async Task FormAsync(params Habitat[] habitats)
    {
        await Task.WhenAll(habitats.Select(h => Add(habitat: h)).ToList().Select(n => n.StartAsync()));
        var token = await InitAsync();
        if (habitats.Length > 3)
        {
            (await _nodes[0].Cli("var", "set", "pryvd.voters=5")).Ok();
        }

        foreach (var node in _nodes.Skip(1))
        {
            (await node.JoinAsync(_nodes[0], token, JoinTimeout)).Ok();
            token = await TokenAsync(_nodes[0]);
        }

        await VotersAsync(habitats.Length);
    }

    public static async Task<string> TokenAsync(Node node, params string[] more) =>
        (await node.CliJson(["token", "create", .. more])).Ok().Json.GetProperty("token").GetString()!;

    /// <summary>
    /// Waits until the cluster has recorded a member's first start. That event can come up to a second after the node has joined.
    /// </summary>
    public static Task StartRecordedAsync(Node node) => Until.Holds($"the start of {node.Name} is recorded", async () =>
        {
            var reply = await node.Events.ListEventsAsync(
                new ListEventsRequest { Limit = 1_000 },
                deadline: DateTime.UtcNow + Until.DefaultTimeout
            );
            return reply.Events.Any(item => item.Kind == "node.reported" && item.Subject == $"node/{node.Name}");
        });

    /// <summary>Waits until every running node that has joined sees this many voters, all ready and none twice, and a leader with its quorum.</summary>
    public Task<TimeSpan> VotersAsync(int count) =>
        Until.Holds($"{count} ready voters and a leader, seen from every running node", async () =>
        {
            var all = await Task.WhenAll(Running.Select(n => n.TryStatusAsync()));
            return all.Where(s => s?.State != "new")
                .All(s =>
                    s is { State: "running", Quorum: true, Leader.Length: > 0 }
                    && s.Members.Count(m => m.Role is "voter" or "witness") == count
                    && s.Members.DistinctBy(m => m.Name).Count() == s.Members.Count
                    && s.Members.All(m => m.State == "ready")
                    && !s.Notices.Any(n => n.Contains("is being changed", StringComparison.Ordinal))
                );
        });

    /// <summary>Raises the election timeout, so that a busy machine causes no election.</summary>
    public async Task RaiseElectionTimeoutAsync(int milliseconds = 3_000)
    {
        (await _nodes[0].Cli("var", "set", $"pryvd.raft.election_ms={milliseconds}", "pryvd.raft.heartbeat_ms=100")).Ok();
        await Until.Holds("all have the new timing", async () =>
            (await Task.WhenAll(Running.Select(n => n.StatusAsync()))).All(s => s.Timing.ElectionMinMs == milliseconds)
        );
    }

    /// <summary>Waits until a running node reports that it leads, and returns that node.</summary>
    public Task<Node> LeaderAsync() => Until.Found("a node leads", async () =>
        {
            foreach (var node in Running)
            {
                if (await node.TryStatusAsync() is { State: "running", Quorum: true } status && status.Leader == node.Name)
                {
                    return node;
                }
            }

            return null;
        });

    /// <summary>Returns all running nodes except the given one.</summary>
    public IReadOnlyList<Node> Others(Node node) => [.. Running.Where(n => n != node)];

    /// <summary>Waits until all running nodes have the same digest at the same index, and returns that digest.</summary>
    public async Task<GetDigestReply> SameDigestAsync()
    {
        GetDigestReply[] last = [];
        try
        {
            await Until.Holds("all digests are equal", async () =>
            {
                last = await Task.WhenAll(Running.Select(n => n.DigestAsync()));
                return last.Distinct().Count() == 1;
            });
        }
        finally
        {
            _output.WriteLine($"digests: {string.Join(", ", last.Select(d => $"{d.Index} {d.Digest}").Distinct())}");
        }

        return last[0];
    }

    public void Dispose() => Close(afterNodes: () => { });

    /// <param name="afterNodes">Runs when the nodes have exited, and before their files are deleted.</param>
    public void Close(Action afterNodes)
    {
        var crashed = _nodes.Where(n => n.HasCrashed).Select(n => $"{n.Name} with code {n.ExitCode}").ToList();
        try
        {
            StopNodes();
        }
        finally
        {
            afterNodes();
        }

        KillUsersOfFolder();
        UnmountMirrors();
        Directory.Delete(_folder, recursive: true);
        Assert.True(crashed.Count == 0, $"exited unexpectedly: {string.Join(", ", crashed)}");
    }

    /// <summary>
    /// Kills the processes whose arguments or environment name a path in the cluster's folder, and waits for them. A child of a
    /// killed daemon, such as restic, would write there while the folder is deleted.
    /// </summary>
    private void KillUsersOfFolder()
    {
        bool Names(int pid, string file) => ProcFiles.Read(pid, file).Contains($"{_folder}/", StringComparison.Ordinal);
        var isUnused = SpinWait.SpinUntil(
            () =>
            {
                var users = ProcFiles.Pids().Where(pid => Names(pid, "cmdline") || Names(pid, "environ")).ToList();
                users.ForEach(pid => Signals.Send(pid, Signals.Kill));
                return users.Count == 0;
            },
            Until.DefaultTimeout
        );
        Assert.True(isUnused, $"processes that use {_folder} do not exit");
    }

    /// <summary>A killed sender leaves its mount behind.</summary>
    private void UnmountMirrors()
    {
        foreach (var fields in File.ReadAllLines("/proc/self/mounts").Select(line => line.Split(' ')))
        {
            if (
                fields is [_, var point, "fuse.pryvd" or "fuseblk.pryvd", ..]
                && point.StartsWith($"{_folder}/", StringComparison.Ordinal)
            )
            {
                Shell.Run("umount", "--lazy", point);
            }
        }
    }

    private void StopNodes()
    {
        foreach (var node in _nodes)
        {
            if (Directory.Exists(Path.Combine(node.DataDir, "guard")))
            {
                NodeProcesses.KillAllAndWait(node);
            }

            node.Dispose();
            _output.WriteLine($"===== log of {node.Name} ({node.Listen}), its last {LinesShown} lines");
            node.Log.Tail(LinesShown).ToList().ForEach(_output.WriteLine);
        }
    }
}
