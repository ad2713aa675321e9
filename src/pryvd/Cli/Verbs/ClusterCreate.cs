using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Recovery;
using Pryvd.Cli.Setup;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class ClusterCreate
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = new Argument<string>("NAME") { Description = "Name of the cluster, and of its context on this computer" };
        var options = new SetupOptions();
        var noNetwork = new Option<bool>("--no-network") { Description = "Do not enable the private network" };
        return new Verb(
            "create",
            "Check machines over ssh, install pryvd on them and join them into a cluster; can be run again after a failure",
            "pryvd cluster create prod root@n1 root@n2 root@n3",
            "pryvd cluster create test ubuntu@203.0.113.5 --package pryvd.deb --yes"
        )
        {
            name,
            options.Machines,
            options.Packages,
            options.Advertise,
            options.NoEngine,
            noNetwork,
            options.SudoPasswordFile,
            options.Yes,
        }.WithAction(globals, async call =>
        {
            var cluster = call.Value(name);
            if (!Names.IsName(cluster) || cluster == ContextFile.Default)
            {
                throw CliException.Usage(
                    $"'{Visible.Sanitize(cluster)}' cannot be the name of a cluster; use letters, digits and '._-', "
                        + $"and not '{ContextFile.Default}'.",
                    "the cluster name comes first: 'pryvd cluster create prod root@n1 root@n2 root@n3'"
                );
            }

            using var setup = new MachineSetup(call, options);
            var creation = new ClusterCreation(call, setup, cluster);
            var (id, keyFile) = await creation.RunAsync(!call.Value(noNetwork));
            var unencrypted = await creation.UnencryptedNodesAsync();
            var json = new JsonObject
            {
                ["cluster"] = cluster,
                ["cluster_id"] = id,
                ["nodes"] = setup.NodesJson(),
                ["recovery_key_file"] = keyFile,
                ["unencrypted_nodes"] = JsonText.Array(unencrypted, node => JsonValue.Create(node)),
            };
            call.Output.Print(json, [.. Summary(cluster, [.. setup.Nodes.Select(node => node.Name)], unencrypted, keyFile)]);
        });
    }

    private static IEnumerable<string> Summary(
        string cluster,
        IReadOnlyList<string> nodes,
        IReadOnlyList<string> unencrypted,
        string? keyFile
    )
    {
        yield return $"The cluster {cluster} is running on {Lines.Names(nodes)}. Commands on this computer now go to it.";
        if (nodes.Count < 3)
        {
            yield return "A cluster needs three nodes to survive the loss of one; 'pryvd node add' adds a machine.";
        }

        yield return unencrypted.Count == 0
            ? "The data disks of all nodes are encrypted."
            : $"The data disk is not encrypted with LUKS on {Lines.Names(unencrypted)}. "
                + "Anyone who obtains such a disk can read its data and the secrets.";

        if (keyFile is not null)
        {
            yield return $"Recovery file: {keyFile}";
            yield return $"  A lost cluster cannot be restored without it. {RecoveryFileUpdate.KeepCopy}";
        }

        yield return "Next: 'pryvd https enable EMAIL', 'pryvd up' in a project's folder, and 'pryvd backup setup LOCATION'.";
    }
}
