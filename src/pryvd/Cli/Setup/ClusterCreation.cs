using System.Text;
using System.Text.Json.Nodes;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Hosting;
using Pryvd.Specs.Units;

namespace Pryvd.Cli.Setup;

/// <summary>
/// Creates a cluster on the machines that <paramref name="setup"/> prepares, or resumes an interrupted creation.
/// </summary>
internal sealed class ClusterCreation(Call call, MachineSetup setup, string name)
{
    private const string KeyOnNode = "/var/lib/pryvd/recovery.key";
    private const int ShortIdLength = 8;

    private static readonly TimeSpan VotersTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Creates the cluster.</summary>
    /// <returns>The cluster's id and the local path of the recovery key file. The path is null if the key was saved
    /// elsewhere.</returns>
    public async Task<(string ClusterId, string? KeyFile)> RunAsync(NodeRequirements requirements)
    {
        var withNetwork = requirements.HasNetwork;
        var contexts = ContextFile.Read(call.Terminal);
        var folder = contexts.Folder;
        setup.UsePackagesOf(name);
        await setup.SurveyAsync();

        // Only the private network carries the traffic of services to a machine that accepts no connections.
        await setup.CheckPortsAsync(new Dictionary<string, HostAndPort>(), mayHide: node => withNetwork || node.IsWitness);
        var first = CheckMembership(contexts);
        foreach (var node in setup.Nodes)
        {
            setup.CheckRequirements(node, node.IsWitness ? requirements.ForWitness : requirements);
        }

        setup.RequireNoProblems();
        if (first!.IsWitness || first.HiddenFrom.Count > 0)
        {
            throw CliException.Failed(
                "The machines join at one of them that is not the witness, but none of these accepts connections from all others.",
                $"nothing was changed; forward TCP and UDP port {DaemonOptions.DefaultPeerPort} to one machine, and pass its public "
                    + "address with --advertise, or put all machines into one VPN"
            );
        }

        await setup.InstallAsync($"The machines become the cluster {name}.", withNetwork);
        try
        {
            var id = await InitAsync(first);
            var keyFile = await TakeRecoveryKeyAsync(first, Path.Combine(folder, $"{name}-{id[..ShortIdLength]}.recovery.key"));
            await JoinOthersAsync(first, id);
            SaveContext(first, id);
            if (withNetwork)
            {
                setup.Report(name, "enabling the private network");
                await first.Machine.RunAsync("enable the private network", "pryvd network enable --yes");
            }

            return (id, keyFile);
        }
        catch (CliException failure) when (failure.Hint is null)
        {
            throw CliException.Failed(failure.Message, MachineSetup.RunAgain);
        }
    }

    /// <summary>Returns the nodes of the created cluster whose data disk is not known to be encrypted.</summary>
    public async Task<IReadOnlyList<string>> UnencryptedNodesAsync()
    {
        var nodes = (await JsonAsync(setup.Nodes[0], "list the nodes", "node list --timeout 1m"))["nodes"]?.AsArray() ?? [];
        return [.. nodes.Where(node => (bool?)node?["disk_encrypted"] != true).Select(node => $"{node?["name"]}")];
    }

    /// <summary>Joins the other machines to the cluster of <paramref name="first"/>, and waits for enough voters.</summary>
    public async Task JoinOthersAsync(NewNode first, string id)
    {
        foreach (var node in setup.Nodes.Where(node => node != first))
        {
            await JoinAsync(node, first, id);
        }

        await WaitForVotersAsync(first);
    }

    /// <summary>
    /// Returns the machine that created, or will create, the cluster. Reports any machine that is in another cluster.
    /// </summary>
    private NewNode? CheckMembership(ContextFile contexts)
    {
        var candidates = setup.Nodes.OrderBy(node => node.IsWitness || node.HiddenFrom.Count > 0).ToList();
        var founder = candidates.Find(node => node.Survey.ClusterName == name);
        var id = founder?.Survey.ClusterId ?? "";
        foreach (var node in setup.Nodes.Where(node => node.Survey.ClusterId.Length > 0 && node.Survey.ClusterId != id))
        {
            setup.AddProblem(
                node.Machine.Host,
                $"the machine is a node of another cluster, named {node.Survey.ClusterName}. Run 'pryvd leave' on that "
                    + "machine first."
            );
        }

        if (contexts.Addresses.TryGetValue(name, out var saved))
        {
            var knownId = contexts.NodesOf(name).ClusterId;
            var isListed = setup.Nodes.Any(node => node.Machine.Address == ContextAddress.Parse(saved));
            if (knownId.Length > 0 ? knownId != id : !isListed)
            {
                setup.AddProblem(
                    name,
                    $"a context with this name already points to {saved}. Add machines to that cluster with "
                        + $"'pryvd node add', choose another name, or run 'pryvd context remove {name}'."
                );
            }
        }

        return founder ?? candidates.FirstOrDefault();
    }

    private async Task<string> InitAsync(NewNode first)
    {
        if (await ClusterIdAsync(first) is null)
        {
            setup.Report(first.Machine.Host, $"creating the cluster {name}");

            // Discard the output of 'pryvd init', which contains a join token that is not needed here.
            // The network is enabled last, so that its checks cover all machines. The previous release lacks the option.
            const string noNetwork = "$(pryvd init --help | grep -om1 -e --no-network)";
            await first.Machine.RunAsync(
                "create the cluster",
                $"pryvd init --cluster {ShellQuote.Quote(name)} {noNetwork} >/dev/null"
            );
        }

        return await ClusterIdAsync(first)
            ?? throw CliException.Failed($"{first.Machine.Host} is still not in a cluster after 'pryvd init'.");
    }

    /// <summary>
    /// Moves the recovery key from the node to this machine. The key is deleted on the node only after it has been written to the
    /// local disk.
    /// </summary>
    private async Task<string?> TakeRecoveryKeyAsync(NewNode first, string file)
    {
        var key = await first.Machine.RunAsync("read the recovery key", $"[ ! -e {KeyOnNode} ] || cat {KeyOnNode}");
        if (key.Length == 0)
        {
            return File.Exists(file) ? file : null;
        }

        setup.Report(first.Machine.Host, "moving the recovery key to this computer");
        if (!key.Contains("-----END PRIVATE KEY-----", StringComparison.Ordinal))
        {
            throw CliException.Failed($"{first.Machine.Host}: {KeyOnNode} does not contain a complete key.");
        }

        DurableFile.CreateFolder(Path.GetDirectoryName(file)!);
        DurableFile.Write(file, Encoding.ASCII.GetBytes(key), PrivateFile.Owner);
        await first.Machine.RunAsync("delete the recovery key", $"shred -u {KeyOnNode}");
        return file;
    }

    private async Task JoinAsync(NewNode node, NewNode first, string id)
    {
        // Check again whether the machine is already in the cluster. A join that an interrupted command started may have finished
        // in the meantime.
        if (await ClusterIdAsync(node) == id)
        {
            return;
        }

        var role = node.IsWitness ? " --role witness" : "";
        var reply = await JsonAsync(first, "create a join token", $"token create --ttl 15m --timeout 1m{role}");
        await setup.JoinAsync(node, [first.Peer!], $"{reply["token"]}");
    }

    /// <summary>
    /// Waits until the cluster has enough voters to survive the loss of one machine. Does not wait if there are too few machines.
    /// </summary>
    private async Task WaitForVotersAsync(NewNode first)
    {
        var wanted = setup.Nodes.Count >= 3 ? 3 : 1;
        var deadline = Deadline.In(VotersTimeout);
        setup.Report(name, $"waiting for {wanted} voting {(wanted == 1 ? "node" : "nodes")}");
        while (true)
        {
            var members = (await StatusAsync(first))["members"]?.AsArray() ?? [];
            if (members.Count(member => $"{member?["role"]}" is "voter" or "witness") >= wanted)
            {
                return;
            }

            if (deadline.IsExpired)
            {
                throw CliException.Failed(
                    $"The cluster has fewer than {wanted} voters; 'pryvd status' on {first.Machine.Host} shows why."
                );
            }

            await Task.Delay(PollInterval, call.Terminal.Clock, call.Stop);
        }
    }

    private void SaveContext(NewNode first, string id)
    {
        var contexts = ContextFile.Read(call.Terminal);
        contexts.Addresses.TryAdd(name, first.Machine.Address.ToString());
        contexts.Nodes[name] = setup.AddLogins(contexts.NodesOf(name) with { ClusterId = id });
        contexts.Current = name;
        contexts.Write();
    }

    private static async Task<string?> ClusterIdAsync(NewNode node) => (await StatusAsync(node))["cluster_id"]?.ToString();

    private static Task<JsonObject> StatusAsync(NewNode node) => JsonAsync(node, "read the status", "status");

    private static async Task<JsonObject> JsonAsync(NewNode node, string what, string arguments)
    {
        var output = await node.Machine.RunAsync(what, $"pryvd {arguments} -o json");
        return Formatting.JsonText.Value(output) as JsonObject
            ?? throw CliException.Failed($"{node.Machine.Host}: could not {what}: pryvd did not print JSON.");
    }
}
