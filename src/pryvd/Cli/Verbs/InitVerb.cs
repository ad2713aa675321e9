using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class InitVerb
{
    // Timeout for creating the cluster. It is long enough to generate the certificate authority's keys and write them to disk.
    private static readonly TimeSpan InitTimeout = TimeSpan.FromSeconds(60);

    public static Verb Create(GlobalOptions globals)
    {
        var cluster = new System.CommandLine.Option<string>("--cluster")
        {
            Description = "Name of the cluster [default: pryvd]",
            HelpName = "NAME",
        };
        var group = Flags.Group();
        var vars = Flags.Vars();
        var noNetwork = new System.CommandLine.Option<bool>("--no-network") { Description = "Do not enable the private network" };
        return new Verb(
            "init",
            "Create a new cluster with this node as its first member",
            "pryvd init --cluster prod",
            "pryvd init --cluster prod --group eu --var rack=r1"
        )
        {
            cluster,
            group,
            vars,
            noNetwork,
        }.WithAction(globals, async call =>
        {
            var request = new InitRequest { ClusterName = call.Value(cluster) ?? "", Group = call.Value(group) ?? "" };
            request.Vars.Add(new Dictionary<string, string>(await VarText.ReadMap(call.Value(vars), call.Terminal, call.Stop)));
            var reply = await call.Once(options => call.Daemon.Cluster.InitAsync(request, options), InitTimeout);
            call.Output.Print(ToJson(reply), Lines(reply));

            // A machine has one firewall and one hosts file. They belong to its own daemon, and not to one beside it.
            if (!call.Value(noNetwork) && (call.Daemon.Address?.Socket ?? call.Daemon.Socket) == DaemonOptions.DefaultSocket)
            {
                Report.Note(call.Terminal, await TryEnableNetworkAsync(call));
            }
        });
    }

    /// <summary>Returns a sentence on the result. The cluster exists either way, so a failure does not fail the command.</summary>
    private static async Task<string> TryEnableNetworkAsync(Call call)
    {
        string problems;
        try
        {
            var request = new TestNetworkRequest { Enabled = true };
            var plan = await call.Read(options => call.Daemon.Network.TestNetworkAsync(request, options));
            if (plan.Problems.Count == 0)
            {
                var change = new SetNetworkRequest { Enabled = true, Settings = plan.Settings };
                await call.Write(change, options => call.Daemon.Network.SetNetworkAsync(change, options));
                return $"the private network is on. Each further node needs its programs, and UDP port {plan.Settings.Port}.";
            }

            problems = string.Join("; ", plan.Problems);
        }
        catch (RpcException failure)
        {
            problems = failure.Status.Detail.TrimEnd('.');
        }

        return $"the private network is off ({problems}). Until you run 'pryvd network enable', requests between nodes are not "
            + "encrypted, and the ports of services are open.";
    }

    private static JsonObject ToJson(InitReply reply) =>
        new()
        {
            ["cluster_id"] = reply.ClusterId,
            ["node"] = reply.Node,
            ["token"] = reply.Token,
            ["join_line"] = reply.JoinLine,
            ["recovery_key_file"] = reply.RecoveryKeyFile,
        };

    private static string[] Lines(InitReply reply) =>
        [
            $"Created cluster {reply.ClusterId}; {reply.Node} is its first node.",
            "",
            $"Recovery key: {reply.RecoveryKeyFile}",
            "  Only this key unlocks the cluster's keys if all voters are lost. Copy it to a safe place off this",
            "  machine (a password store, a sealed envelope), then delete the file here. It cannot be shown again.",
            "",
            "To add the next node, save this token (valid for one node) in a file on that machine, and join:",
            "",
            reply.Token,
            "",
            reply.JoinLine,
        ];
}
