using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Setup;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Cli.Recovery;

/// <summary>
/// Restores the state of a lost cluster on the machines that <paramref name="setup"/> prepares and joins them, or continues an
/// interrupted restore.
/// </summary>
/// <param name="context">The context that will point to the machines.</param>
internal sealed class ClusterRebuild(Call call, MachineSetup setup, RestoreClusterRequest request, string context)
{
    private const string Homes = "/var/lib/pryvd/homes";

    private string Location => BackupSettings.MaskPasswords(request.Repository[BackupSettings.ToKey]);

    /// <returns>The ssh address of a node of the restored cluster, and whether an earlier command had begun the restore.</returns>
    public async Task<(ContextAddress Node, bool WasBegun)> RunAsync()
    {
        await setup.SurveyAsync();
        var begun = await FindBegunAsync();
        await CheckMachinesAsync(begun);
        if (begun is null && !request.Drill)
        {
            await CheckOldMachinesAsync();
        }

        var first = begun ?? ChooseFirst();
        foreach (var node in setup.Nodes)
        {
            // Only the backups tell which features the cluster has.
            setup.CheckRequirements(node, NodeRequirements.None);
        }

        await setup.CheckPortsAsync(new Dictionary<string, HostAndPort>());
        setup.RequireNoProblems();
        await setup.InstallAsync(
            request.Drill
                ? $"The machines become {context}, an isolated copy of {request.Cluster} with its data and secrets, from {Location}."
                : $"The machines replace all nodes of {request.Cluster}, with the backups in {Location}. Later changes are lost."
        );
        try
        {
            var id = begun?.Survey.ClusterId ?? await RestoreStateAsync(first!);
            SaveContext(first!, id);
            await new ClusterCreation(call, setup, context).JoinOthersAsync(first!, id);
            return (first!.Machine.Address, begun is not null);
        }
        catch (CliException failure) when (failure.Hint is null)
        {
            throw CliException.Failed(failure.Message, MachineSetup.RunAgain);
        }
    }

    /// <summary>Returns a machine on which an earlier run of this command has restored the state, or null.</summary>
    private async Task<NewNode?> FindBegunAsync()
    {
        var member = setup.Nodes.FirstOrDefault(node =>
            request.Drill
                ? node.Survey.ClusterName == Restoration.DrillName(request.Cluster)
                : node.Survey.ClusterId == request.ClusterId
        );
        if (member is null)
        {
            return null;
        }

        try
        {
            using var node = call.On(member.Machine.Address);
            var restore = await node.Read(options => node.Daemon.Restores.GetRestoreAsync(new GetRestoreRequest(), options));
            var hasAllMachines = setup.Nodes.All(other => other.Survey.ClusterId == member.Survey.ClusterId);
            return restore.Drill == request.Drill && (!restore.Finished || hasAllMachines) ? member : null;
        }
        catch (RpcException) when (!call.Stop.IsCancellationRequested)
        {
            // The node was never restored, or has no quorum. It is reported as a node of the old cluster.
            return null;
        }
    }

    private async Task CheckMachinesAsync(NewNode? begun)
    {
        foreach (var node in setup.Nodes.Where(node => node.Survey.ClusterId != begun?.Survey.ClusterId))
        {
            if (await FindProblemAsync(node) is { } problem)
            {
                setup.AddProblem(node.Machine.Host, problem);
            }
        }
    }

    private async Task<string?> FindProblemAsync(NewNode node)
    {
        if (node.Survey.ClusterId == request.ClusterId && !request.Drill)
        {
            return $"the machine is still a node of {request.Cluster}. {Restoration.SurvivorAdvice}";
        }

        if (node.Survey.ClusterId.Length > 0)
        {
            return $"the machine is a node of the cluster {node.Survey.ClusterName}. Use a machine that is in no cluster.";
        }

        var data = await node.Machine.RunAsync("look for data", $"[ ! -d {Homes} ] || find {Homes}/ -mindepth 2 -print -quit");
        return data.Length == 0
            ? null
            : $"{Homes} has data of instances, which may be newer than the backups. Move it elsewhere.";
    }

    /// <summary>
    /// Looks for the old nodes over ssh. The daemon probes their peer ports too, but the new machines may be in another network,
    /// and the backup lacks the nodes that joined after it.
    /// </summary>
    private async Task CheckOldMachinesAsync()
    {
        var contexts = ContextFile.Read(call.Terminal);
        var old = contexts
            .Nodes.Where(known => known.Value.ClusterId == request.ClusterId)
            .SelectMany(known => known.Value.Logins.Values)
            .Select(ContextAddress.Parse)
            .OfType<ContextAddress>()
            .Except(setup.Nodes.Select(node => node.Machine.Address))
            .ToList();
        setup.Report(context, "checking that no old node answers");
        var answers = await Task.WhenAll(old.Select(IsOldNodeAsync));
        foreach (var address in old.Where((_, index) => answers[index]))
        {
            setup.AddProblem(address.Host!, $"this node of {request.Cluster} still answers. {Restoration.SurvivorAdvice}");
        }
    }

    private async Task<bool> IsOldNodeAsync(ContextAddress address)
    {
        using var machine = new RemoteMachine(address, call.Terminal, call.Stop);
        var result = await machine.TryRunAsync("cat /var/lib/pryvd/identity/cluster.json || pryvd status -o json");
        return result.Output.Contains(request.ClusterId, StringComparison.Ordinal);
    }

    private NewNode? ChooseFirst()
    {
        var owner = BackupSettings.NodeOf(Location);
        var first = setup.Nodes.FirstOrDefault(node => owner is null || node.Name == owner);
        if (first is null && owner is not null)
        {
            setup.AddProblem(
                context,
                $"the backups are in {Location}, and none of the machines is named {owner}. Copy that folder to one of the "
                    + "machines, and pass --place NODE:/FOLDER."
            );
        }

        return first;
    }

    /// <returns>The id of the restored cluster.</returns>
    private async Task<string> RestoreStateAsync(NewNode first)
    {
        var host = first.Machine.Host;
        setup.Report(host, $"reading the backups in {Location}");
        using var node = call.On(first.Machine.Address);
        try
        {
            using var stream = node.Daemon.Restores.RestoreCluster(request, node.StreamOptions(timeout: null));
            while (await stream.ResponseStream.MoveNext(call.Stop))
            {
                setup.Report(host, stream.ResponseStream.Current.Message);
            }
        }
        catch (RpcException failure) when (!call.Stop.IsCancellationRequested)
        {
            throw CliException.Failed($"{host}: {(await node.Explain(failure)).Message}");
        }

        return (await node.Once(options => node.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options))).ClusterId;
    }

    private void SaveContext(NewNode first, string id)
    {
        var contexts = ContextFile.Read(call.Terminal);
        contexts.Addresses[context] = first.Machine.Address.ToString();
        contexts.Nodes[context] = setup.AddLogins(KnownNodes.None with { ClusterId = id });
        contexts.Current = request.Drill ? contexts.Current : context;
        contexts.Write();
    }
}
