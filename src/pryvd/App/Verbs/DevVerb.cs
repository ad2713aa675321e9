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
        var off = new Option<string?>("--off")
        {
            Description = "Kill everything on this node of the running development cluster, and keep the node off",
            HelpName = "NODE",
        };
        var on = new Option<string?>("--on") { Description = "Start a node that was switched off", HelpName = "NODE" };
        var demo = new Option<bool>("--demo")
        {
            Description = "Kill a node of a temporary cluster while a client writes, check each write, and exit",
        };
        var inNamespace = new Option<bool>(DevNamespace.Flag) { Hidden = true };
        return new Verb(
            "dev",
            "Run a whole cluster on this machine until Ctrl-C. The data is reused at the next start",
            "pryvd dev",
            "pryvd dev --off n2",
            "pryvd dev --demo",
            "pryvd dev --nodes 5 --data-dir ./dev"
        )
        {
            nodes,
            folder,
            noExamples,
            reset,
            off,
            on,
            demo,
            inNamespace,
        }.WithAction(globals, async call =>
        {
            var switched = call.Value(off) ?? call.Value(on);
            bool[] modes =
            [
                call.Value(demo),
                call.Value(off) is not null,
                call.Value(on) is not null,
                call.Value(reset) || call.Value(noExamples) || call.Value(nodes) != DevDemo.Nodes,
            ];
            if (modes.Count(isChosen => isChosen) > 1 || (call.Value(demo) && call.Value(folder) is not null))
            {
                throw CliException.Usage("--demo takes no other option, and --off and --on take only --data-dir.");
            }

            if (call.Value(demo))
            {
                await RunDemoAsync(call, call.Value(inNamespace));
                return;
            }

            var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(call.Value(folder) ?? DefaultFolder(call.Terminal)));
            if (switched is not null)
            {
                await SwitchAsync(call, path, switched, isOn: call.Value(on) is not null);
                return;
            }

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

            var examples = call.Value(noExamples)
                ? DevExamples.None
                : await PrepareExamplesAsync(call, call.Value(nodes), call.Value(inNamespace));
            await call.Terminal.Out.WriteLineAsync($"The data is in {path}");
            await using var cluster = DevCluster.Start(path, call.Value(nodes), DevAddresses.Default);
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
                await examples.ApplyAsync(cluster.Nodes[0], line => call.Terminal.Out.WriteLine(line), call.Stop);
                await call.Terminal.Out.WriteLineAsync(Hints(cluster, examples, call.Value(folder) is not null));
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

    private static async Task RunDemoAsync(Call call, bool isInNamespace)
    {
        var examples = DevExamples.FindFolder()
            ?? throw CliException.Failed("The demo needs the folder 'examples'.", "run 'make demo' in the source of pryvd");
        if (!isInNamespace && await DevNamespace.FindAsync(allowsUserNamespace: true, call.Stop) is { } found)
        {
            found.Enter();
        }

        try
        {
            await DevDemo.RunAsync(examples, isMirrored: isInNamespace, call.Terminal.Out.WriteLine, call.Stop);
        }
        catch (DevException error)
        {
            throw CliException.Failed(error.Message);
        }
    }

    /// <summary>Root stays in the machine's namespaces, where the container engine and other users see the mounts.</summary>
    private static async Task<DevExamples> PrepareExamplesAsync(Call call, int nodes, bool isInNamespace)
    {
        if (DevExamples.FindFolder() is not { } folder)
        {
            return DevExamples.None;
        }

        var notes = DevExamples.Notes(folder, nodes, canMirror: true);
        if (notes.Missing.Length == 0 && !isInNamespace)
        {
            var found = await DevNamespace.FindAsync(allowsUserNamespace: !Environment.IsPrivilegedProcess, call.Stop);
            if (found is null)
            {
                await call.Terminal.Out.WriteLineAsync(DevExamples.WithoutFuse);
                notes = DevExamples.Notes(folder, nodes, canMirror: false);
            }
            else if (!Environment.IsPrivilegedProcess)
            {
                found.Enter();
            }
        }

        return DevExamples.In(folder, notes);
    }

    private static async Task SwitchAsync(Call call, string path, string node, bool isOn)
    {
        try
        {
            await DevSwitch.SwitchAsync(path, node, isOn, call.Stop);
        }
        catch (DevException error)
        {
            throw CliException.Failed(error.Message);
        }

        await call.Terminal.Out.WriteLineAsync(isOn ? $"{node} is starting." : $"{node} is off.");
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

    private static string Hints(DevCluster cluster, DevExamples examples, bool hasOwnFolder)
    {
        var dataDir = hasOwnFolder ? $" --data-dir {cluster.Folder}" : "";
        return $"""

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
                examples.All.Any(example => example is { Name: "core", Missing: "" })
                    ? "pryvd component explain core/0"
                    : "pryvd component import compose.yaml > FILE && pryvd component apply FILE"
            )}

            Switch a node off and on, and watch the dashboard of another one, such as {cluster.Nodes[^1].Dashboard}

              pryvd dev --off n1{dataDir}
              pryvd dev --on n1{dataDir}

            Logs: {cluster.Folder}/n*.log

            """;
    }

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
