using System.Globalization;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;

namespace Pryvd.Dev;

/// <summary>
/// Kills the node that is the leader and runs a service with data, and checks what a client lost. The cluster has its default
/// settings, and is observed only through its API.
/// </summary>
internal sealed class DevDemo(
    DevCluster cluster,
    DemoClient client,
    bool isMirrored,
    Action<string> print,
    CancellationToken stop
)
{
    public const int Nodes = 3;

    private const int WritesBeforeFailure = 100;
    private const int WritesAfterFailover = 20;

    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>The time of a sync is on the cluster's clock, and its snapshot may have taken this long.</summary>
    private static readonly TimeSpan SyncMargin = TimeSpan.FromSeconds(1);

    /// <summary>The last answer about the service, for the message after a timeout.</summary>
    private Instance? _service;

    /// <exception cref="DevException">A promise was broken, or the demo cannot run here.</exception>
    public static async Task RunAsync(string examples, bool isMirrored, Action<string> print, CancellationToken stop)
    {
        var notes = DevExamples.Notes(examples, Nodes, isMirrored);
        if (notes.Missing.Length > 0)
        {
            throw new DevException($"The demo cannot run, because {notes.Missing}");
        }

        if (!isMirrored)
        {
            print(DevExamples.WithoutFuse);
        }

        var folder = Directory.CreateTempSubdirectory("pryvd-demo-").FullName;
        try
        {
            await RunInAsync(folder, notes, isMirrored, print, stop);
        }
        finally
        {
            DirectoryTree.Delete(folder);
        }

        print("All promises were kept. The daemons are stopped, and their data is deleted.");
    }

    private static async Task RunInAsync(
        string folder,
        DevExample notes,
        bool isMirrored,
        Action<string> print,
        CancellationToken stop
    )
    {
        if (!DevNode.Fits(folder))
        {
            throw new DevException($"The path {folder} is too long for the sockets in it. Set TMPDIR to a shorter one.");
        }

        print($"Starting three daemons in {folder}.");
        await using var cluster = DevCluster.Start(folder, Nodes, DevAddresses.CreateRandom());
        using var client = new DemoClient(cluster);
        try
        {
            var demo = new DevDemo(cluster, client, isMirrored, print, stop);
            await demo.DeployAsync(notes);
            await demo.LoseNodeAsync();
        }
        finally
        {
            await cluster.SwitchOffAsync();
        }
    }

    private static string Seconds(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.0} s");

    private async Task DeployAsync(DevExample notes)
    {
        await cluster.BootstrapAsync(_ => { }, stop);
        print("n1, n2 and n3 form a cluster. Deploying notes, a service with a SQLite database and uploads.");
        var (exitCode, error) = await DevExamples.ApplyAsync(cluster.Nodes[0], notes, stop);
        if (exitCode != 0)
        {
            stop.ThrowIfCancellationRequested();
            throw new DevException($"notes could not be deployed: {error}");
        }

        print(ProtectionText(await WaitAsync("notes was not protected", FindProtectedAsync)));
    }

    private async Task LoseNodeAsync()
    {
        using var writing = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var writer = client.WriteAsync(writing.Token);
        Failure failure;
        try
        {
            print("A client stores notes, each as a row and an uploaded file.");
            await WaitAsync("The client could not write", () =>
                Task.FromResult(client.Acknowledged.ElementAtOrDefault(WritesBeforeFailure))
            );
            failure = await KillAsync();
            await WaitForFailoverAsync(failure);
        }
        finally
        {
            await writing.CancelAsync();
            await writer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var kept = await CheckWritesAsync(failure);
        await RejoinAsync(failure.Node, kept);
    }

    private async Task<Failure> KillAsync()
    {
        var service = await WaitAsync("The node of notes did not become the leader of three voters", FindProtectedOnLeaderAsync);
        var node = NodeOf(service);
        var time = TimeProvider.System.GetUtcNow();
        await node.SwitchOffAsync();
        print($"Killed everything on {node.Name}, which ran notes and was the cluster's leader.");
        return new Failure(node, time, DateTimeOffset.FromUnixTimeMilliseconds(service.Standby.MomentMs));
    }

    private async Task WaitForFailoverAsync(Failure failure)
    {
        var leader = await WaitAsync("No new leader was elected", async () =>
            await Survivor.StatusAsync() is { Leader.Length: > 0 } status && status.Leader != failure.Node.Name
                ? status.Leader
                : null
        );
        print($"{leader} is the new leader after {Seconds(TimeProvider.System.GetUtcNow() - failure.Time)}.");

        var first = await WaitAsync("notes did not fail over", () => WriteAfterFailoverAsync(0));
        var last = client.Acknowledged.Last(write => write.Number < first.Number);
        print($"notes runs on {first.Node} with the standby's data, and the client writes again.");
        print($"Downtime: {Seconds(first.Time - last.Time)} between two acknowledged writes.");
        await WaitAsync("The client could not continue", () => WriteAfterFailoverAsync(WritesAfterFailover));

        async Task<DemoWrite?> WriteAfterFailoverAsync(int index)
        {
            await ReadServiceAsync();
            return client
                .Acknowledged.Where(write => write.Time > failure.Time && write.Node != failure.Node.Name)
                .ElementAtOrDefault(index);
        }
    }

    /// <summary>Returns the writes that have survived.</summary>
    private async Task<List<DemoWrite>> CheckWritesAsync(Failure failure)
    {
        var writes = client.Acknowledged;
        var lost = await WaitAsync("notes did not answer", () => client.FindLostAsync(writes, stop));
        print($"Lost: {lost.Count} of {writes.Count} acknowledged writes. Each row and each file was read back.");

        // A standby with an interval may lack only the killed node's last writes, from after the sync that the cluster reported.
        var mayBeLost = writes
            .Where(write => !isMirrored && write.Node == failure.Node.Name && write.Time > failure.LastSync - SyncMargin)
            .Reverse()
            .TakeWhile(lost.Contains);
        if (lost.Except(mayBeLost).FirstOrDefault() is { } broken)
        {
            throw new DevException($"A promise was broken: note {broken.Number} was acknowledged, and is missing or damaged.");
        }

        if (lost.Count > 0)
        {
            print(
                $"They are the writes of the last {Seconds(lost[^1].Time - lost[0].Time)}, after the standby's last sync. A mirror loses none."
            );
        }

        return [.. writes.Except(lost)];
    }

    private async Task RejoinAsync(DevNode node, List<DemoWrite> kept)
    {
        var commitIndex = (await WaitAsync("The cluster did not answer", Survivor.StatusAsync)).CommitIndex;
        print($"Switching {node.Name} on again.");
        node.Restart();
        await WaitAsync($"{node.Name} did not rejoin", async () =>
            await node.StatusAsync() is { State: "running", Quorum: true } status && status.AppliedIndex >= commitIndex
                ? status
                : null
        );
        print($"{node.Name} has rejoined, and has caught up from its peers.");

        var service = await WaitAsync("notes was not protected again", FindProtectedAsync);
        if (await WaitAsync("notes did not answer", () => client.FindLostAsync(kept, stop)) is [var broken, ..])
        {
            throw new DevException($"A promise was broken: note {broken.Number} disappeared when {node.Name} returned.");
        }

        print(ProtectionText(service));
    }

    private DevNode Survivor => cluster.Nodes.First(node => !node.IsSwitchedOff);

    private DevNode NodeOf(Instance service) => cluster.Nodes.Single(node => node.Name == service.Node);

    private string ProtectionText(Instance service) =>
        isMirrored
            ? $"notes runs on {service.Node}. Each write is mirrored to its standby on {service.Standby.Node}, which is in sync."
            : $"notes runs on {service.Node}. Its data is synced to its standby on {service.Standby.Node} every few seconds.";

    private async Task<Instance?> ReadServiceAsync()
    {
        var service = (await Survivor.InstancesAsync(isStale: false)).SingleOrDefault();
        _service = service ?? _service;
        return service;
    }

    private async Task<Instance?> FindProtectedAsync() =>
        await ReadServiceAsync() is { State: "healthy", Standby: { } standby } service
        && (isMirrored ? standby.InSync : standby.MomentMs > 0)
            ? service
            : null;

    /// <summary>Moves the leadership to the service's node if necessary.</summary>
    private async Task<Instance?> FindProtectedOnLeaderAsync()
    {
        if (await FindProtectedAsync() is not { } service || await NodeOf(service).StatusAsync() is not { } status)
        {
            return null;
        }

        // A standby that is older than all writes would keep its promise with an empty folder.
        var hasWrites =
            isMirrored
            || DateTimeOffset.FromUnixTimeMilliseconds(service.Standby.MomentMs) - SyncMargin > client.Acknowledged[0].Time;
        if (!hasWrites || status.Members.Count(member => member.Role == "voter") < Nodes)
        {
            return null;
        }

        if (status.Leader == service.Node)
        {
            return service;
        }

        try
        {
            await Survivor.Raft.TransferAsync(
                new TransferRequest { Node = service.Node },
                deadline: DateTime.UtcNow.AddSeconds(10),
                cancellationToken: stop
            );
        }
        catch (RpcException)
        {
            // An election may be in progress. The caller tries again.
        }

        return null;
    }

    private async Task<T> WaitAsync<T>(string timeoutText, Func<Task<T?>> find)
        where T : class
    {
        for (var deadline = Deadline.In(StepTimeout); !deadline.IsExpired; )
        {
            if (await find() is { } found)
            {
                return found;
            }

            if (cluster.Nodes.FirstOrDefault(node => node is { HasExited: true, IsSwitchedOff: false }) is { } exited)
            {
                stop.ThrowIfCancellationRequested();
                throw new DevException($"The daemon of {exited.Name} has exited. Its log ends with:\n{exited.LogTail()}");
            }

            await Task.Delay(PollInterval, TimeProvider.System, stop);
        }

        string?[] lines =
        [
            $"{timeoutText} within {StepTimeout.TotalMinutes:0} minutes.",
            _service is null ? null : $"{_service.Id} is {_service.State} on {_service.Node}. {_service.Detail}",
            _service?.Standby?.Problem,
            .. (await Survivor.StatusAsync())?.Notices ?? [],
        ];
        throw new DevException(string.Join('\n', lines.Where(line => !string.IsNullOrEmpty(line))));
    }

    /// <param name="LastSync">The time of the standby's data as last reported before the failure. A mirror has none.</param>
    private sealed record Failure(DevNode Node, DateTimeOffset Time, DateTimeOffset LastSync);
}
