using System.CommandLine;
using System.Runtime.Versioning;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Dev;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

[SupportedOSPlatform("linux")]
internal static class DevVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var nodes = new Option<int>("--nodes")
        {
            Description = $"How many daemons, 1 to {DevCluster.MaxNodes}",
            HelpName = "N",
            DefaultValueFactory = _ => 3,
        };
        nodes.Validators.Add(result =>
        {
            if (
                result.Tokens.Count == 1
                && !(int.TryParse(result.Tokens[0].Value, out var count) && count is >= 1 and <= DevCluster.MaxNodes)
            )
            {
                result.AddError($"--nodes must be from 1 to {DevCluster.MaxNodes}.");
            }
        });
        var folder = new Option<string?>("--data-dir")
        {
            Description = "Data folder for all nodes [default: ~/.local/state/pryvd-dev; for root /var/lib/pryvd-dev]",
            HelpName = "PATH",
        };
        var noExamples = new Option<bool>("--no-examples") { Description = "Do not apply the example components" };
        var reset = new Option<bool>("--reset") { Description = "Delete the data of the previous development cluster first" };
        return new Verb(
            "dev",
            "Run a whole cluster on this machine until Ctrl-C; the data is reused at the next start",
            "pryvd dev",
            "pryvd dev --nodes 5 --data-dir ./dev"
        )
        {
            nodes,
            folder,
            noExamples,
            reset,
        }.WithAction(globals, async call =>
        {
            var path = Path.GetFullPath(call.Value(folder) ?? DefaultFolder(call.Terminal));
            if (!DevNode.Fits(path))
            {
                throw CliException.Failed(
                    $"The path of the data folder is too long for the sockets in it: {path}",
                    "use a shorter path, such as --data-dir /tmp/pryvd-dev"
                );
            }

            using var folderLock = Lock(path);
            if (call.Value(reset))
            {
                Reset(path);
            }

            await call.Terminal.Out.WriteLineAsync($"The data is in {path}");
            await using var cluster = DevCluster.Start(path, call.Value(nodes));
            if (Environment.IsPrivilegedProcess && DevFolder.FindInaccessible(path) is { } closed)
            {
                Report.Note(
                    call.Terminal,
                    $"components with a 'user' cannot start in this folder, because other users cannot access {closed}; "
                        + $"run 'chmod o+x {closed}', or choose another folder with --data-dir."
                );
            }

            try
            {
                await cluster.BootstrapAsync(line => call.Terminal.Out.WriteLine(line), call.Stop);
                var examples = call.Value(noExamples) ? DevExamples.None : DevExamples.Find();
                await examples.ApplyAsync(cluster.Nodes[0], line => call.Terminal.Out.WriteLine(line), call.Stop);
                await call.Terminal.Out.WriteLineAsync(Hints(cluster, examples));
                var supervision = cluster.SuperviseAsync(call.Stop);
                await new DevScreen(cluster, call.Terminal.Out).RunAsync(call.Terminal.OutIsTerminal, call.Stop);
                await supervision;
            }
            catch (OperationCanceledException) when (call.Stop.IsCancellationRequested)
            {
                await call.Terminal.Out.WriteLineAsync(
                    "Stopped before the cluster was complete; run the command again to continue."
                );
            }
            catch (DevException error)
            {
                throw CliException.Failed("The cluster did not come up.", error.Message);
            }

            await call.Terminal.Out.WriteLineAsync($"Stopping; the data stays in {path}.");
        });
    }

    private static LockFile Lock(string path)
    {
        try
        {
            return DevFolder.Acquire(path);
        }
        catch (DevException taken)
        {
            throw new CliException(
                ExitCode.Conflict,
                taken.Message,
                "stop the other 'pryvd dev' first, or choose another folder with --data-dir"
            );
        }
    }

    private static void Reset(string path)
    {
        try
        {
            DevCluster.Reset(path);
        }
        catch (DevException foreign)
        {
            throw new CliException(
                ExitCode.Conflict,
                foreign.Message,
                "choose another folder with --data-dir, or move that folder away"
            );
        }
    }

    private static string Hints(DevCluster cluster, DevExamples examples) =>
        $"""

            The cluster is up. The dashboard is at {cluster.Nodes[0].Dashboard}
            In another terminal:

              export PRYVD_SOCKET={cluster.Nodes[0].Socket}
              alias pryvd='{DevNode.SelfCommandLine}'
              pryvd status
              pryvd var set greeting=hello && pryvd var get greeting
              pryvd event watch
              pryvd component list
              pryvd route list
              {(
                examples.All.Any(example => example.Missing.Length == 0)
                    ? "pryvd component explain core/0"
                    : "pryvd component import compose.yaml > FILE && pryvd component apply FILE"
            )}

            Logs: {cluster.Folder}/n*.log

            """;

    private static string DefaultFolder(Terminal terminal)
    {
        try
        {
            var home = terminal.Environment("HOME") is { Length: > 0 } fromEnvironment
                ? fromEnvironment
                : Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);
            return DevFolder.Default(terminal.Environment("XDG_STATE_HOME"), home, Environment.IsPrivilegedProcess);
        }
        catch (DevException error)
        {
            throw CliException.Failed(error.Message);
        }
    }
}
