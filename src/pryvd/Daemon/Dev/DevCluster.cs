using System.Diagnostics;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Hosting;

namespace Pryvd.Dev;

/// <summary>A complete cluster on this machine for trying things out, with real daemons, real data and mutual TLS.</summary>
internal sealed class DevCluster(string folder, IReadOnlyList<DevNode> nodes) : IAsyncDisposable
{
    /// <summary>One node for each of the addresses 127.0.0.1 to 127.0.0.9.</summary>
    public const int MaxNodes = 9;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Delay before an exited daemon is restarted. Long enough to watch how the other nodes react to the failure.
    /// </summary>
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(10);

    public string Folder { get; } = folder;

    public IReadOnlyList<DevNode> Nodes { get; } = nodes;

    /// <summary>Starts the daemons. Existing data in the folder is reused.</summary>
    public static DevCluster Start(string folder, int nodes, DevAddresses addresses)
    {
        DevFolder.Create(folder, Environment.IsPrivilegedProcess);
        DevSwitch.SwitchAllOn(folder);
        return new DevCluster(folder, [.. Enumerable.Range(1, nodes).Select(n => DevNode.Start(n, folder, addresses))]);
    }

    /// <summary>Removes the data of a previous development cluster, and nothing else in the folder.</summary>
    /// <exception cref="DevException">A subfolder is named like a node but contains unrelated data. Nothing was
    /// removed.</exception>
    public static void Reset(string folder)
    {
        var foreign = Enumerable
            .Range(1, MaxNodes)
            .Select(number => Path.Combine(folder, $"n{number}"))
            .FirstOrDefault(data =>
                Directory.Exists(data) && !DataVersion.IsIn(data) && Directory.EnumerateFileSystemEntries(data).Any()
            );
        if (foreign is not null)
        {
            throw new DevException($"{foreign} is not a node's data folder, so nothing was removed.");
        }

        for (var number = 1; number <= MaxNodes && Directory.Exists(folder); number++)
        {
            foreach (var file in (string[])[$"n{number}.log", $"n{number}.sock", $"n{number}.sock.lock"])
            {
                File.Delete(Path.Combine(folder, file));
            }

            DirectoryTree.Delete(Path.Combine(folder, $"n{number}"));
        }
    }

    /// <summary>Switches nodes off and on as requested, and restarts exited daemons as systemd would, until cancelled.</summary>
    public async Task SuperviseAsync(CancellationToken stop)
    {
        var since = new Dictionary<DevNode, long>();
        using var timer = new PeriodicTimer(PollInterval);
        using var ending = stop.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            foreach (var node in Nodes.Where(node => node.IsSwitchedOff != DevSwitch.IsOff(node.DataDir)))
            {
                since.Remove(node);
                if (node.IsSwitchedOff)
                {
                    node.Restart();
                }
                else
                {
                    await node.SwitchOffAsync();
                }
            }

            foreach (var node in Nodes.Where(node => node is { HasExited: true, IsSwitchedOff: false }))
            {
                since.TryAdd(node, Stopwatch.GetTimestamp());
                if (Stopwatch.GetElapsedTime(since[node]) > RestartDelay)
                {
                    since.Remove(node);
                    node.Restart();
                }
            }
        }
    }

    /// <summary>
    /// Forms a cluster as an operator would: init on the first node, then a token and a join for each of the others.
    /// </summary>
    public async Task BootstrapAsync(Action<string> reportProgress, CancellationToken stop)
    {
        foreach (var node in Nodes)
        {
            await WaitForStatusAsync(node, _ => true, "does not answer", stop);
        }

        var first = Nodes[0];
        if (await first.StatusAsync() is { State: "new" })
        {
            reportProgress($"{first.Name}: init");
            var created = await first
                .Cluster.InitAsync(new InitRequest { ClusterName = "dev" }, cancellationToken: stop)
                .ResponseAsync;
            reportProgress($"{first.Name}: the recovery key is in {created.RecoveryKeyFile}");
        }

        foreach (var node in Nodes.Skip(1))
        {
            if (await node.StatusAsync() is { State: "new" })
            {
                await JoinAsync(first, node, reportProgress, stop);
            }
        }

        foreach (var node in Nodes)
        {
            await WaitForStatusAsync(node, s => s.State == "running" && s.Quorum, "has no leader", stop);
        }
    }

    /// <summary>Kills whatever runs on any node.</summary>
    public Task SwitchOffAsync() => Task.WhenAll(Nodes.Select(node => node.SwitchOffAsync()));

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Nodes.Select(n => n.StopAsync()));
        await Task.WhenAll(Nodes.Select(n => GuardShutdown.RunAsync(n.DataDir)));
        await SwitchOffAsync();
        foreach (var node in Nodes)
        {
            node.Dispose();
        }
    }

    private static async Task JoinAsync(DevNode first, DevNode node, Action<string> reportProgress, CancellationToken stop)
    {
        await WaitForStatusAsync(first, s => s.Quorum, "has no leader", stop);
        var token = await first.Tokens.CreateTokenAsync(new CreateTokenRequest(), cancellationToken: stop).ResponseAsync;
        using var join = node.Cluster.Join(
            new JoinRequest { Peers = { first.Address }, Token = token.Token },
            cancellationToken: stop
        );
        await foreach (var progress in join.ResponseStream.ReadAllAsync(stop))
        {
            reportProgress($"{node.Name}: {progress.Message}");
        }
    }

    private static async Task WaitForStatusAsync(
        DevNode node,
        Func<StatusReply, bool> reached,
        string timeoutText,
        CancellationToken stop
    )
    {
        var deadline = Deadline.In(StartTimeout);
        while (await node.StatusAsync() is not { } status || !reached(status))
        {
            if (node.HasExited || deadline.IsExpired)
            {
                throw new DevException(
                    $"{node.Name} {(node.HasExited ? "has exited" : timeoutText)}. Its log, {node.LogFile}, ends with:\n{node.LogTail()}"
                );
            }

            await Task.Delay(PollInterval, TimeProvider.System, stop);
        }
    }
}

/// <summary>The development cluster or its demo failed. The message names the node and the cause.</summary>
public sealed class DevException(string message) : Exception(message);
