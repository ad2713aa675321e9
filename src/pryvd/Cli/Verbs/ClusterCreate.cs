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
    /// <param name="run">Runs another command in this process, and returns its exit code.</param>
    public static Verb Create(GlobalOptions globals, Func<IReadOnlyList<string>, Terminal, CancellationToken, Task<int>> run)
    {
        var name = new Argument<string>("NAME") { Description = "Name of the cluster, and of its context on this computer" };
        var options = new SetupOptions();
        var noNetwork = new Option<bool>("--no-network") { Description = "Do not enable the private network" };
        var protections = new ProtectionOptions();
        var verb = new Verb(
            "create",
            "Check machines over ssh, install pryvd on them and join them into a cluster; can be run again after a failure",
            "pryvd cluster create prod root@n1 root@n2 root@n3",
            "pryvd cluster create prod root@n1 root@n2 root@n3 --https ops@example.com --backups /mnt/backups --notify https://ntfy.sh/prod",
            "pryvd cluster create prod root@n1 root@n2 --witness pi@home",
            "pryvd cluster create test ubuntu@203.0.113.5 --package pryvd.deb --yes"
        )
        {
            name,
            options.Machines,
            options.Witness,
            options.Packages,
            options.Advertise,
            options.DataDisk,
            options.NoEngine,
            noNetwork,
            options.SudoPasswordFile,
            options.Yes,
        };
        protections.All.ToList().ForEach(verb.Add);
        return verb.WithAction(globals, async call =>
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

            var commands = await protections.ReadCommandsAsync(call);
            using var setup = new MachineSetup(call, options);
            var creation = new ClusterCreation(call, setup, cluster);
            var requirements = new NodeRequirements(!call.Value(noNetwork), protections.PortsOfProxy(call), HasNameServer: false);
            var (id, keyFile) = await creation.RunAsync(requirements);
            var unencrypted = await creation.UnencryptedNodesAsync();

            // Standard output is for the result of this command, which a script may read as JSON.
            var terminal = call.Terminal with { Out = call.Terminal.Error, OutIsTerminal = false, Pipe = null };
            foreach (var command in commands)
            {
                string[] line =
                [
                    .. command,
                    $"--context={cluster}",
                    "--output=table",
                    .. call.Value(options.Yes) ? ["--yes"] : (string[])[],
                ];
                if (await run(line, terminal, call.Stop) != ExitCode.Done)
                {
                    throw CliException.Failed(
                        $"The cluster {cluster} is running, but its setup stopped at '{command[0]} {command[1]}'.",
                        MachineSetup.RunAgain
                    );
                }
            }

            var json = new JsonObject
            {
                ["cluster"] = cluster,
                ["cluster_id"] = id,
                ["nodes"] = setup.NodesJson(),
                ["recovery_key_file"] = keyFile,
                ["unencrypted_nodes"] = JsonText.Array(unencrypted, node => JsonValue.Create(node)),
            };
            var nodes = setup.Nodes.Select(node => node.Name).ToList();
            call.Output.Print(
                json,
                [.. Summary(cluster, nodes, unencrypted, keyFile), .. protections.NextSteps(call, nodes.Count >= 3)]
            );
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
            yield return nodes.Count == 1
                ? "With a second machine, a project survives the loss of one; 'pryvd node add' adds it."
                : "If a machine is lost, 'pryvd failover' starts its projects on the other. A third vote makes that automatic.";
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
    }
}
