using System.Globalization;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Health;
using Pryvd.Hosting;

namespace Pryvd.Cli.Setup;

/// <summary>
/// Installs a new package on one node after another. It keeps no record of its progress: each run compares the machines with the
/// package. It uses only ssh and calls that the previous release has.
/// </summary>
/// <param name="ignored">The components that need not be healthy.</param>
/// <param name="isForced">Whether a daemon is restarted although the cluster could lose its quorum, or a process is too old.</param>
internal sealed class ClusterUpgrader(
    Call call,
    MachineSetup setup,
    SetupOptions options,
    IReadOnlyCollection<string> ignored,
    bool isForced
)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Until then, a node that does not answer and an instance without a report need no advice.</summary>
    private static readonly TimeSpan UsualRestartTime = TimeSpan.FromSeconds(20);

    /// <summary>How long the cluster must stay healthy after a restart. This gives the new daemon time to report a fault.</summary>
    private static readonly TimeSpan HealthyFor = TimeSpan.FromSeconds(3);

    private readonly IReadOnlyList<PackageFile> _packages = PackageFile.Find(call.Value(options.Packages) ?? []);
    private readonly ContextFile _contexts = ContextFile.Read(call.Terminal);

    /// <summary>The components as the last health check saw them.</summary>
    public IReadOnlyList<Component> Components { get; private set; } = [];

    /// <summary>The name of the context, or null if the command does not reach the cluster over ssh.</summary>
    private string? Context => call.Daemon.Address is null ? null : call.ContextName ?? _contexts.Current;

    /// <returns>The nodes that were upgraded, and the snapshot that was saved before. It is null if there are no such nodes.</returns>
    public async Task<(IReadOnlyList<string> Upgraded, string? Snapshot)> RunAsync()
    {
        var status = await StatusAsync();
        var pending = await CheckAsync(status);
        var names = pending.ConvertAll(node => node.Name);
        string? snapshot = null;
        if (pending.Count > 0)
        {
            var installs = pending
                .GroupBy(PackageOf, node => node.Name)
                .Select(same => $"To install on {Lines.Names([.. same])}: {same.Key.Path}.\n");
            await Question.Confirm(
                call,
                call.Value(options.Yes),
                $"{string.Concat(installs)}The daemons of {status.Cluster} restart one at a time. Instances keep running."
            );
            snapshot = await SaveSnapshotAsync(status.Cluster);
        }

        while (pending.Count > 0)
        {
            // The leader is last, so that leadership changes only once.
            var leader = (await StatusAsync()).Leader;
            var next = pending.MinBy(node => node.Name == leader)!;
            await UpgradeAsync(next);
            pending.Remove(next);
        }

        if (Context is { } context)
        {
            new SavedPackages(_contexts, context).Replace([.. setup.Nodes.Select(PackageOf)]);
        }

        return (names, snapshot);
    }

    /// <summary>Checks the cluster, the machines and the packages, and returns the nodes that need the upgrade.</summary>
    private async Task<List<NewNode>> CheckAsync(StatusReply status)
    {
        var named = options.Addresses(call);
        var addresses = named.Count > 0 ? named : FindLogins(await NodesAsync());
        await setup.SurveyAsync(addresses, machine => UpgradeChecks.Problems(machine, status.ClusterId, _packages));
        foreach (var blocker in await BlockersAsync())
        {
            setup.AddProblem(status.Cluster, blocker);
        }

        setup.RequireNoProblems();
        List<NewNode> pending = [];
        foreach (var alike in setup.Nodes.GroupBy(node => (Package: PackageOf(node), node.Survey.System)))
        {
            setup.Report(alike.First().Machine.Host, $"checking {alike.Key.Package.Name}");
            var version = await InstallerOf(alike.First()).CheckAsync();
            foreach (var node in alike.Where(node => UpgradeChecks.IsDowngrade(node.Survey, version)))
            {
                setup.AddProblem(
                    node.Machine.Host,
                    $"{alike.Key.Package.Path} is older than the installed {node.Survey.PackageVersion}. Name a newer package with --package."
                );
            }

            if ((await NodesAsync()).FirstOrDefault(node => UpgradeChecks.SkipsRelease(node, version)) is { } old)
            {
                setup.AddProblem(
                    old.Name,
                    $"{alike.Key.Package.Path} does not run beside this node's pryvd {old.Version}. Upgrade one release at a time."
                );
            }

            foreach (var outdated in isForced ? [] : UpgradeChecks.OutdatedProcesses(status, await NodesAsync(), version))
            {
                setup.AddProblem(status.Cluster, $"{outdated} Do that before the upgrade, or add --force.");
            }

            pending.AddRange(alike.Where(node => !UpgradeChecks.IsUpToDate(node.Survey, version)));
        }

        foreach (var node in pending)
        {
            if (UpgradeChecks.QuorumOf(status, node.Name) is { Message.Length: > 0 } verdict)
            {
                if (IsRefused(verdict))
                {
                    setup.AddProblem(node.Name, $"{verdict.Message} --force proceeds anyway.");
                }
                else
                {
                    setup.Report(node.Machine.Host, verdict.Message);
                }
            }
        }

        setup.RequireNoProblems();
        return pending;
    }

    private List<ContextAddress> FindLogins(IEnumerable<Node> nodes)
    {
        const string example = "name the machines, as in 'pryvd cluster upgrade root@n1 root@n2'";
        var context = Context
            ?? throw CliException.Usage("Without a context, the ssh logins of the nodes are not known.", example);

        // The file is read again, because connecting has updated it.
        var known = ContextFile.Read(call.Terminal).NodesOf(context);
        var connector = new ContextConnector(call.Terminal, context, _contexts.Find(context), timeout: null, call.Stop);
        List<ContextAddress> addresses = [];
        foreach (var node in nodes.Where(UpgradeChecks.IsJoined).OrderBy(node => node.Name, StringComparer.Ordinal))
        {
            var address = ContextAddress.Parse(known.Logins.GetValueOrDefault(node.Name, "")) ?? connector.Find(known, node.Name);
            if (address is null)
            {
                setup.AddProblem(node.Name, $"the node's ssh login is not known; {example}.");
                continue;
            }

            addresses.Add(address);
        }

        return addresses;
    }

    private async Task<string> SaveSnapshotAsync(string cluster)
    {
        var time = call.Terminal.Clock.GetUtcNow().ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture);
        var path = Path.Combine(_contexts.Folder, $"{cluster}-{time}.snapshot");
        DurableFile.CreateFolder(_contexts.Folder);
        await new SnapshotDownload(call, path, overwrite: false).Run();
        setup.Report(cluster, $"saved the cluster state as {path}");
        return path;
    }

    private async Task UpgradeAsync(NewNode node)
    {
        try
        {
            if (UpgradeChecks.QuorumOf(await StatusAsync(), node.Name) is var verdict && IsRefused(verdict))
            {
                throw CliException.Failed(verdict.Message);
            }

            setup.Report(node.Machine.Host, $"installing {PackageOf(node).Name}");
            var version = await InstallerOf(node).UpgradeAsync();
            await WaitUntilHealthyAsync(node, version);
            setup.Report(node.Machine.Host, $"runs {version}");
        }
        catch (CliException failure)
        {
            throw CliException.Failed(
                $"{failure.Message}\nThe upgrade stopped at {node.Name}, which had {node.Survey.PackageVersion}.",
                $"see 'pryvd status', and 'journalctl -u pryvd' on {node.Name}; fix the problem and run the command again"
            );
        }
    }

    private bool IsRefused(QuorumVerdict verdict) => verdict.Outcome == QuorumOutcome.Needed && !isForced;

    private async Task WaitUntilHealthyAsync(NewNode node, string version)
    {
        var deadline = Deadline.In(call.LongTimeout);
        var confirmed = Deadline.In(HealthyFor);
        var quiet = Deadline.In(UsualRestartTime);
        string? reported = null;
        while (true)
        {
            var blocker = await FindBlockerAsync(node, version);
            if (blocker is null && confirmed.IsExpired)
            {
                return;
            }

            if (blocker is not null)
            {
                if (deadline.IsExpired)
                {
                    throw CliException.Failed(blocker);
                }

                if (blocker != reported && quiet.IsExpired)
                {
                    setup.Report(node.Machine.Host, $"waiting: {blocker}");
                    reported = blocker;
                }

                confirmed = Deadline.In(HealthyFor);
            }

            await Task.Delay(PollInterval, call.Terminal.Clock, call.Stop);
        }
    }

    private async Task<string?> FindBlockerAsync(NewNode node, string version)
    {
        // A node answers this read only if it has a leader and has caught up with the log.
        var read = await node.Machine.TryRunAsync("pryvd node list >/dev/null");
        if (read.ExitCode != 0)
        {
            return $"{node.Name} does not serve: {read.Error}";
        }

        try
        {
            return (await NodesAsync()).Any(known => known.Name == node.Name && known.Version == UpgradeChecks.ReleaseOf(version))
                ? (await BlockersAsync()).FirstOrDefault()
                : $"{node.Name} has not reported version {version} to the leader.";
        }
        catch (RpcException failure) when (!call.Stop.IsCancellationRequested)
        {
            // The command may be connected to the daemon that has just restarted.
            call.ReconnectOnNextUse();
            return $"The cluster does not answer: {failure.Status.Detail}";
        }
    }

    private async Task<IEnumerable<string>> BlockersAsync()
    {
        Components = (await Pages.All(call, new ListComponentsRequest())).Components;
        return UpgradeChecks.Blockers(await StatusAsync(), await NodesAsync(), Components, ignored);
    }

    private Task<StatusReply> StatusAsync() => call.Read(read => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), read));

    private async Task<IReadOnlyList<Node>> NodesAsync() =>
        (await call.Read(read => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest(), read))).Nodes;

    private PackageFile PackageOf(NewNode node) => _packages.First(package => package.Fits(node.Survey));

    private PackageInstaller InstallerOf(NewNode node) =>
        new(node.Machine, node.Survey.PackageManager!, PackageOf(node), call.Stop);
}
