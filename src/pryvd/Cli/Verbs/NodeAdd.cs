using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Setup;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class NodeAdd
{
    private static readonly TimeSpan TokenLifetime = TimeSpan.FromMinutes(15);

    public static Verb Create(GlobalOptions globals)
    {
        var options = new SetupOptions();
        var role = Flags.OneOf("--role", "Role of the new nodes [default: auto]", "auto", "voter", "observer", "witness");
        return new Verb(
            "add",
            "Check machines over ssh, install pryvd on them and join them to the cluster; can be run again after a failure",
            "pryvd node add root@n4",
            "pryvd node add admin@n4 admin@n5 --package pryvd.deb --yes"
        )
        {
            options.Machines,
            role,
            options.Packages,
            options.Advertise,
            options.DataDisk,
            options.NoEngine,
            options.SudoPasswordFile,
            options.Yes,
        }.WithAction(globals, async call =>
        {
            using var setup = new MachineSetup(call, options);
            var nodes = await call.Read(read => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest(), read));
            var status = await call.Once(read => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), read));
            var members = status
                .Members.Where(member => member.State == "ready" || member.Leader)
                .DistinctBy(member => member.Name)
                .ToDictionary(member => member.Name, member => HostAndPort.Parse(member.Address, DaemonOptions.DefaultPeerPort)!);
            if (call.Daemon.Address is not null)
            {
                setup.UsePackagesOf(call.ContextName ?? ContextFile.Read(call.Terminal).Current);
            }

            var network = await call.Read(read => call.Daemon.Network.GetNetworkAsync(new GetNetworkRequest(), read));
            var addresses = await DelegatedName.TryReadAsync(call);
            var proxyPorts = await FrontDoorState.PortsAsync(call);
            var requirements = new NodeRequirements(network.Enabled, proxyPorts?.All ?? [], addresses.Zone.Length > 0);
            await setup.SurveyAsync();
            foreach (var node in setup.Nodes)
            {
                setup.CheckRequirements(node, call.Value(role) == "witness" ? requirements.ForWitness : requirements);
                if (FindConflict(node.Survey, status, nodes.Nodes, call.Value(role)) is { } conflict)
                {
                    setup.AddProblem(node.Machine.Host, conflict);
                }
                else if (FindArchitectureWarning(node.Survey.Architecture, nodes.Nodes) is { } warning)
                {
                    Report.Note(call.Terminal, $"{node.Machine.Host} {warning}");
                }
            }

            var hidden = nodes.Nodes.Where(node => node.Tags.ContainsKey(Model.HiddenNodes.Tag)).Select(node => node.Name);
            using (var member = call.Daemon.Address is { } address ? new RemoteMachine(address, call.Terminal, call.Stop) : null)
            {
                await setup.CheckPortsAsync(members, member, _ => network.Enabled || call.Value(role) == "witness", [.. hidden]);
            }

            setup.RequireNoProblems();
            var returning = new ReturningNodes(call, setup, status);
            await setup.InstallAsync($"{returning.Warning}The machines join the cluster {status.Cluster}.", network.Enabled);
            await returning.RejoinAsync();
            foreach (var node in setup.Nodes.Where(node => node.Survey.ClusterId != status.ClusterId))
            {
                await JoinAsync(call, setup, node, members.Values, call.Value(role) ?? "auto");
            }

            RememberLogins(call, setup, status.ClusterId);
            var names = Lines.Names([.. setup.Nodes.Select(node => node.Name)]);
            call.Output.Print(
                new JsonObject { ["cluster"] = status.Cluster, ["nodes"] = setup.NodesJson() },
                $"{names} {(setup.Nodes.Count == 1 ? "is" : "are")} in the cluster {status.Cluster}."
            );
            await DelegatedName.NoteChangesAsync(call, addresses, [.. setup.Nodes.Select(node => node.Name)]);
            await new ProtectionRenewal(call).RunAsync(call.Value(options.Yes));
        });
    }

    /// <summary>Returns why the machine would not be a working node with the wanted role afterwards, or null.</summary>
    internal static string? FindConflict(MachineSurvey machine, StatusReply status, IEnumerable<Node> nodes, string? role)
    {
        var name = machine.NodeName;
        var known = nodes.FirstOrDefault(node => node.Name == name && node.State != "decommissioned");
        if (machine.ClusterId.Length == 0)
        {
            // Names of dead nodes count as free, because a dead node is replaced by adding a machine with the same name.
            return known is null or { State: "dead" or "commissioning" }
                ? null
                : $"the cluster has a node named {name}. Rename the machine with 'hostnamectl set-hostname NAME'.";
        }

        if (machine.ClusterId != status.ClusterId)
        {
            return $"the machine is a node of another cluster, named {machine.ClusterName}. Run 'pryvd leave' on that machine first.";
        }

        if (known is null)
        {
            return "the machine was removed from this cluster. Run 'pryvd leave --force' on that machine first.";
        }

        if (machine.IsRefused)
        {
            return "the cluster no longer accepts the machine. Run 'pryvd leave --force' on that machine first.";
        }

        if (known.State == "dead" && !ReturningNodes.Includes(machine, status))
        {
            return $"the machine already is the node {name}, but the cluster counts it as dead. 'pryvd status' on that machine shows why.";
        }

        return role is null || role == known.Role
            ? null
            : $"the machine already is a node with the role {known.Role}. To change that, run 'pryvd leave' on that machine first.";
    }

    /// <param name="machine">The new machine's architecture, as uname prints it.</param>
    internal static string? FindArchitectureWarning(string machine, IEnumerable<Node> nodes)
    {
        var own = Processor.NameOf(machine);
        var other = nodes
            .Where(node => node.State != "decommissioned")
            .Select(node => node.Tags.GetValueOrDefault(Model.Architectures.Tag))
            .FirstOrDefault(architecture => architecture is not null && architecture != own);
        return other is null
            ? null
            : $"has {own} processors, and other nodes have {other}. An image runs on only one architecture, so the machine cannot "
                + $"run the containers that are deployed for {other}, be their standby or take them over.";
    }

    private static async Task JoinAsync(Call call, MachineSetup setup, NewNode node, IEnumerable<HostAndPort> peers, string role)
    {
        var request = new CreateTokenRequest { TtlSeconds = (long)TokenLifetime.TotalSeconds, Role = role };
        var token = await call.Write(request, options => call.Daemon.Tokens.CreateTokenAsync(request, options));
        try
        {
            await setup.JoinAsync(node, peers, token.Token);
        }
        catch (CliException failure)
        {
            throw CliException.Failed(failure.Message, MachineSetup.RunAgain);
        }
    }

    private static void RememberLogins(Call call, MachineSetup setup, string clusterId)
    {
        if (call.Daemon.Address is null)
        {
            return;
        }

        var contexts = ContextFile.Read(call.Terminal);
        var name = call.ContextName ?? contexts.Current;
        contexts.Nodes[name] = setup.AddLogins(contexts.NodesOf(name) with { ClusterId = clusterId });
        contexts.Write();
    }
}
