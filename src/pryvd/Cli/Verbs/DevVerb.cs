using System.CommandLine;
using System.Runtime.Versioning;
using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;
using Pryvd.Dev;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

[SupportedOSPlatform("linux")]
internal static class DevVerb
{
    public static Verb Create(Kit kit)
    {
        var nodes = new Option<int>("--nodes") { Description = $"How many daemons, 1 to {DevCluster.MostNodes}", HelpName = "N", DefaultValueFactory = _ => 3 };
        nodes.Validators.Add(result =>
        {
            if (result.Tokens.Count == 1 && !(int.TryParse(result.Tokens[0].Value, out var count) && count is >= 1 and <= DevCluster.MostNodes))
            {
                result.AddError($"--nodes takes 1 to {DevCluster.MostNodes}.");
            }
        });
        var folder = new Option<string?>("--data-dir") { Description = "Data folder for all nodes [default: ~/.local/state/pryvd-dev; for root /var/lib/pryvd-dev]", HelpName = "PATH" };
        var bare = new Option<bool>("--no-examples") { Description = "Do not apply the example components" };
        var reset = new Option<bool>("--reset") { Description = "Delete the data of the previous run first" };
        return new Verb(
            "dev", "Run a whole cluster on this machine until Ctrl-C; the next run reuses its data", "pryvd dev", "pryvd dev --nodes 5 --data-dir ./dev")
        { nodes, folder, bare, reset }.Does(kit, async call =>
        {
            var path = Path.GetFullPath(call.Value(folder) ?? DefaultFolder(call.Terminal));
            if (!DevNode.Fits(path))
            {
                throw CliException.Failed($"The path of the data folder is too long for the sockets in it: {path}", "use a shorter path, such as --data-dir /tmp/pryvd-dev");
            }

            using var own = Take(path);
            if (call.Value(reset))
            {
                Reset(path);
            }

            await call.Terminal.Out.WriteLineAsync($"The data is in {path}");
            await using var cluster = DevCluster.Start(path, call.Value(nodes));
            if (Environment.IsPrivilegedProcess && DevFolder.Closed(path) is { } closed)
            {
                Report.Note(call.Terminal, $"components with a 'user' cannot start here, because other users cannot access {closed}; run 'chmod o+x {closed}', or choose another folder with --data-dir.");
            }

            try
            {
                await cluster.FormAsync(line => call.Terminal.Out.WriteLine(line), call.Stop);
                var examples = call.Value(bare) ? DevExamples.None : DevExamples.Find();
                await examples.ApplyAsync(cluster.Nodes[0], line => call.Terminal.Out.WriteLine(line), call.Stop);
                await call.Terminal.Out.WriteLineAsync(Hints(cluster, examples));
                var keeping = cluster.KeepAsync(call.Stop);
                await new DevScreen(cluster, call.Terminal.Out).RunAsync(call.Terminal.OutIsTerminal, call.Stop);
                await keeping;
            }
            catch (OperationCanceledException) when (call.Stop.IsCancellationRequested)
            {
                await call.Terminal.Out.WriteLineAsync("Stopped before the cluster was complete; run the command again to continue.");
            }
            catch (DevException problem)
            {
                throw CliException.Failed("The cluster did not come up.", problem.Message);
            }

            await call.Terminal.Out.WriteLineAsync($"Stopping; the data stays in {path}.");
        });
    }

    private static LockFile Take(string path)
    {
        try
        {
            return DevFolder.Take(path);
        }
        catch (DevException taken)
        {
            throw new CliException(ExitCode.Conflict, taken.Message, "stop that one first, or choose another folder with --data-dir");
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
            throw new CliException(ExitCode.Conflict, foreign.Message, "choose another folder with --data-dir, or move that folder away");
        }
    }

    private static string Hints(DevCluster cluster, DevExamples examples) => $"""

        The cluster is up. The dashboard is at {cluster.Nodes[0].Dashboard}
        In another terminal:

          export PRYVD_SOCKET={cluster.Nodes[0].Socket}
          alias pryvd='{DevNode.ProgramLine}'
          pryvd status
          pryvd var set greeting=hello && pryvd var get greeting
          pryvd event watch
          pryvd component list
          pryvd route list
          {(examples.All.Any(example => example.Missing.Length == 0) ? "pryvd component explain core/0" : "pryvd component import compose.yaml > FILE && pryvd component apply FILE")}

        Logs: {cluster.Folder}/n*.log

        """;

    private static string DefaultFolder(Terminal terminal)
    {
        try
        {
            var home = terminal.Environment("HOME") is { Length: > 0 } given ? given : Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);
            return DevFolder.Default(terminal.Environment("XDG_STATE_HOME"), home, Environment.IsPrivilegedProcess);
        }
        catch (DevException problem)
        {
            throw CliException.Failed(problem.Message);
        }
    }
}
