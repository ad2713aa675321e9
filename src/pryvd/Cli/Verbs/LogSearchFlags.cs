using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

/// <summary>The flags of 'pryvd logs' for searching the nodes that collect logs.</summary>
internal sealed class LogSearchFlags
{
    public Option<bool> Search { get; } =
        new("--search", "-s")
        {
            Description = "Search this datacenter's collected logs, including those of deleted projects and nodes",
        };

    public Option<string> Until { get; } = Since.Until("Only lines up to this time; not with -f");

    public Option<string> Category { get; } =
        Flags.OneOf(
            "--category",
            "With --search: show the daemons' own log lines of this category",
            "debug",
            "operation",
            "audit",
            "security"
        );

    public Option<string?> Node { get; } =
        new("--node") { Description = "With --search: only from this node", HelpName = "NAME" };

    public Option<string?> Grep { get; } =
        new("--grep", "-g") { Description = "With --search: only lines with this text", HelpName = "TEXT" };

    /// <exception cref="CliException">A search-only flag is used without --search, or --search is combined with
    /// --follow.</exception>
    public bool IsRequested(Call call, bool isFollowed)
    {
        var isSearch = call.Value(Search);
        (string Name, bool IsGiven)[] searchOnlyFlags =
        [
            (Category.Name, call.Value(Category) is not null),
            (Node.Name, call.Value(Node) is not null),
            (Grep.Name, call.Value(Grep) is not null),
        ];
        var other = searchOnlyFlags.FirstOrDefault(flag => flag.IsGiven).Name;
        if (isSearch && isFollowed)
        {
            throw CliException.Usage(
                "--search shows logs that were already collected and cannot be combined with --follow.",
                "pryvd logs INSTANCE -f"
            );
        }

        if (!isSearch && other is not null)
        {
            throw CliException.Usage($"{other} requires --search.", $"pryvd logs --search {other} …");
        }

        return isSearch;
    }

    public FindLogsRequest Request(Call call, string subject, int maxLines, TimeSpan? since)
    {
        var now = call.Terminal.Clock.GetUtcNow();
        return new FindLogsRequest
        {
            Subject = subject,
            Node = call.Value(Node) ?? "",
            Category = call.Value(Category) ?? "",
            Text = call.Value(Grep) ?? "",
            SinceMs = since is { } first ? (now - first).ToUnixTimeMilliseconds() : 0,
            UntilMs = Since.TimeMs(call, call.Value(Until)) ?? 0,
            Most = maxLines,
        };
    }
}
