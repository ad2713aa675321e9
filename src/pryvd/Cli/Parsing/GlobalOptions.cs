using System.CommandLine;
using System.Runtime.Versioning;

namespace Pryvd.Cli.Parsing;

/// <summary>The terminal and the options that all commands share.</summary>
internal sealed class GlobalOptions(Terminal terminal, DaemonEntryPoints? entryPoints)
{
    public Terminal Terminal { get; } = terminal;

    public DaemonEntryPoints? EntryPoints { get; } = entryPoints;

    /// <summary>Whether this platform can run a daemon.</summary>
    [SupportedOSPlatformGuard("linux")]
    public bool HasDaemon => EntryPoints is not null;

    public Option<string?> Output { get; } = OutputOption();

    public Option<string?> Socket { get; } =
        new("--socket")
        {
            Description = "The daemon's socket (PRYVD_SOCKET) [default: /run/pryvd/pryvd.sock]",
            HelpName = "PATH",
            Recursive = true,
        };

    public Option<string?> Context { get; } =
        new("--context")
        {
            Description = "The cluster to use, by its name in 'context list' (PRYVD_CONTEXT); --socket overrides it",
            HelpName = "NAME",
            Recursive = true,
        };

    public Option<string?> Namespace { get; } =
        new("--namespace")
        {
            Description = "The namespace of projects and variables (PRYVD_NAMESPACE)",
            HelpName = "NAME",
            Recursive = true,
        };

    public Option<TimeSpan?> Timeout { get; } =
        Flags.Duration(
            "--timeout",
            "How long to try, for example 500ms, 10s or 2m (PRYVD_TIMEOUT) [default: 10s; no limit for watches]",
            recursive: true
        );

    private static Option<string?> OutputOption()
    {
        var option = Flags.OneOf("--output", "Output format (PRYVD_OUTPUT) [default: table]", "table", "json");
        option.Aliases.Add("-o");
        option.Recursive = true;
        return option!;
    }
}
