using System.CommandLine;

namespace Pryvd.Cli.Parsing;

/// <summary>
/// The help that `pryvd` prints without arguments: all top-level commands, in the order in which an operator needs them.
/// </summary>
internal static class RootHelp
{
    private static readonly (string Title, string[] Names)[] _groups =
    [
        ("Begin", ["dev", "cluster", "init", "join", "leave", "token", "access"]),
        ("Every day", ["up", "compose", "ps", "show", "logs", "exec", "cp", "port-forward", "restart", "trigger"]),
        ("Projects", ["follow", "history", "rollback", "restore", "failover", "move", "explain", "clone", "take-over", "delete"]),
        ("Look", ["status", "alert", "top", "ui", "node", "event", "audit", "job"]),
        ("Workloads", ["component", "namespace", "route", "https", "dns", "network", "traffic", "user"]),
        ("Set", ["var", "notify", "maintenance"]),
        ("Back up and repair", ["data", "backup", "snapshot", "raft"]),
        ("Daemon and CLI", ["context", "run", "guard", "check-config", "completion", "version"]),
    ];

    public static int Print(RootCommand root, TextWriter output)
    {
        output.WriteLine("pryvd runs stateful services on a cluster of machines. This program is both the daemon and the CLI.");
        output.WriteLine("\nUsage: pryvd NOUN [VERB] [ARGUMENTS] [OPTIONS]      pryvd NOUN --help shows details");
        foreach (var (title, names) in _groups)
        {
            output.WriteLine($"\n{title}:");
            foreach (var command in root.Subcommands.Where(command => names.Contains(command.Name)))
            {
                output.WriteLine($"  {command.Name, -14}{Summary(command)}");
            }
        }

        output.WriteLine("\nOptions for all commands:");
        foreach (var option in root.Options.Where(option => option is { Recursive: true, Description.Length: > 0 }))
        {
            output.WriteLine($"  {option.Name, -14}{option.Description}");
        }

        output.WriteLine(ExitCodes);
        return ExitCode.Done;
    }

    /// <summary>The first sentence or clause of the description. The command's own help has the rest.</summary>
    private static string Summary(Command command) => (command.Description ?? "").Split([". ", "; "], StringSplitOptions.None)[0];

    private static string ExitCodes
    {
        get
        {
            var lines = ExitCode.Meanings.Select(m => $"{m.Code} {m.Meaning}").Chunk(3).Select(line => string.Join(" · ", line));
            return "\nExit codes: " + string.Join("\n            ", lines);
        }
    }
}
