namespace Pryvd.Cli.Parsing;

/// <summary>
/// Translates commands that users know from Docker, kubectl or Nomad. These aliases do not appear in the help, the manual or
/// completion. For commands without an equivalent, the error explains the alternative.
/// </summary>
internal static class Synonyms
{
    /// <summary>
    /// A hidden flag that marks a verb which was typed without its noun, and therefore also takes the name of a service.
    /// </summary>
    public const string ShortFormFlag = "--short-form";

    /// <summary>
    /// Command aliases. For example, 'ls' means 'component list'. The third value is used instead if an argument follows: 'ls
    /// NAME' means 'component show NAME'.
    /// </summary>
    private static readonly (string Typed, string Meant, string? WithArgument)[] Translations =
    [
        ("-v", "version", null),
        ("ls", "component list", "component show"),
        ("apply|deploy|create", "component apply", null),
        ("plan|diff", "component plan", null),
        ("scale", "component scale", null),
        ("start", "start", "component start"),
        ("stop", "stop", "component stop"),
        ("rollout restart", "component restart", null),
        ("rollout status", "component list", "component show"),
        ("rollout undo", "component rollback", null),
        ("rollout history", "component history", null),
        ("rollout pause", "component pause", null),
        ("rollout resume", "component resume", null),
        ("alloc|allocation logs", "logs", null),
        ("alloc|allocation exec", "exec", null),
        ("component|components|service|services exec", "exec", null),
        ("attach|shell|ssh|sh|console", "exec", null),
        ("alloc|allocation status", "component list", "component show"),
        ("migrate", "move", null),
        ("switchover", "component switchover", null),
        ("pause", "component pause", null),
        ("resume", "component resume", null),
        ("promote", "component promote", null),
        ("render", "component render", null),
        ("export", "component export", null),
        ("import", "component import", null),
        ("rm", "delete", null),
        ("cordon", "node cordon", null),
        ("uncordon", "node restore", null),
        ("drain", "node drain", null),
        ("roll", "node roll", null),
        ("tag|label", "node tag", null),
        ("commission", "node commission", null),
        ("decommission", "node decommission", null),
        ("cancel", "job cancel", null),
        ("approve", "job approve", null),
        ("info|health", "status", null),
        ("get|describe node|nodes|no", "node list", "node show"),
        (
            "get|describe component|components|service|services|svc|pod|pods|po|deployment|deployments|deploy",
            "component list",
            "component show"
        ),
        ("inspect|describe", "inspect", "component show"),
        ("cluster info|status|show", "status", null),
        ("cluster ls|list|members|nodes", "node list", null),
        ("get event|events|ev", "event list", null),
        ("get route|routes|ingress|endpoints", "route list", null),
        ("node|nodes ls|status", "node list", "node show"),
        ("node|nodes inspect|describe|get|ps", "node show", null),
        ("node|nodes rm|remove|delete", "node decommission", null),
        ("node|nodes uncordon", "node restore", null),
        ("node|nodes label", "node tag", null),
        ("nodes", "node list", "node"),
        ("job|jobs ls", "job list", null),
        ("job|jobs status|inspect|describe|get", "job list", "job show"),
        ("job|jobs stop|kill|rm|abort", "job cancel", null),
        ("jobs", "job list", "job"),
        ("component|components|service|services ls|ps|status", "component list", "component show"),
        ("component|components|service|services inspect|describe|get", "component show", null),
        ("component|components|service|services logs|log", "logs", null),
        ("component|components|service|services rm|remove", "component delete", null),
        ("component|components|service|services create|update|deploy|run|up", "component apply", null),
        ("components|services", "component list", "component"),
        ("service", "component", null),
        ("var|vars ls", "var list", null),
        ("var|vars rm|remove|unset|del", "var delete", null),
        ("var|vars put", "var set", null),
        ("var|vars show|read", "var get", null),
        ("vars", "var list", "var"),
        ("user|users ls", "user list", null),
        ("user|users inspect|describe|get|status", "user show", null),
        ("user|users create", "user add", null),
        ("user|users rm|delete", "user remove", null),
        ("users", "user list", "user"),
        ("data ls", "data list", null),
        ("data rm|remove", "data delete", null),
        ("backup|backups ls", "backup list", null),
        ("backups", "backup list", "backup"),
        ("snapshot|snapshots ls|list", "snapshots", null),
        ("snapshot|snapshots create", "snapshot save", null),
        ("context|contexts ls", "context list", null),
        ("context|contexts rm|delete", "context remove", null),
        ("contexts", "context list", "context"),
        ("raft ls|list|members", "raft peers", null),
        ("token|tokens ls", "token list", null),
        ("token|tokens rm|remove|delete", "token revoke", null),
        ("tokens", "token list", "token"),
        ("route|routes ls", "route list", null),
        ("routes", "route list", "route"),
        ("event|events ls", "event list", null),
        ("events -f", "event watch", null),
        ("events", "event list", "event"),
        ("log", "logs", null),
    ];

    /// <summary>Commands without an equivalent, and what to do instead.</summary>
    private static readonly (string Aliases, string Instead)[] Unsupported =
    [
        (
            "start|stop",
            "'pryvd component start core' starts a component, and 'systemctl start pryvd' starts this node's daemon. "
                + "Stop works the same way"
        ),
        ("get|describe|inspect|list", "commands start with the noun, as in 'pryvd node show n1', 'pryvd ps'"),
        (
            "top|stats",
            "'pryvd top' shows the whole cluster. 'systemd-cgtop' and 'top' on a node show the resource use of its instances"
        ),
        ("copy", "'pryvd cp' copies files to and from a service, and 'pryvd data copy' copies all data into a namespace"),
        (
            "volume|volumes",
            "an instance keeps its data on its node. 'pryvd show COMPONENT' shows the node, and 'pryvd "
                + "component move core/0' moves the data to another node"
        ),
        ("proxy|expose|port", "'pryvd route list' shows the addresses of healthy instances"),
        ("edit|patch", "change the component's file, then 'pryvd component apply FILE'"),
        ("build|pull", "'pryvd compose build' and 'pryvd compose pull' get the images of a compose project"),
        (
            "push|images|image",
            "set 'image:' or 'artifact:' in the component file; 'pryvd component apply FILE' uploads it to the cluster"
        ),
        ("stack|convert", "'pryvd component import compose.yaml' converts a compose file to component files"),
        ("down", "'pryvd compose down' or 'pryvd component stop shop' stops a project, and 'pryvd delete shop' removes it"),
        ("operator", "'pryvd raft peers' lists the voters, 'pryvd snapshot save' saves a snapshot of the cluster's state"),
        (
            "snapshots",
            "snapshots are plain files, written by 'pryvd snapshot save FILE'. To list backups, run 'pryvd backup list'"
        ),
        ("kill", "'pryvd restart shop/web' restarts a service, and 'pryvd compose stop' stops a project"),
        (
            "config|configure|settings",
            "the settings of a node are in /etc/pryvd/pryvd.yaml; 'pryvd check-config FILE' checks them. "
                + "'pryvd compose config' prints a compose project"
        ),
        ("login|logout|auth", "there is no login: access to the daemon's socket grants full control"),
        ("update|upgrade", "install the new package on one node at a time; the daemon restarts automatically"),
        ("secret|secrets", "secrets are variables: 'pryvd var set --secret KEY=@FILE'"),
        ("env|printenv|set|unset", "variables of the cluster are under 'pryvd var'"),
        ("members|peers|server", "'pryvd node list' shows all nodes, 'pryvd raft peers' shows the voting nodes"),
    ];

    /// <summary>These flags are dropped, because pryvd takes files as positional arguments.</summary>
    private static readonly string[] FileFlags = ["-f", "--filename", "--file"];

    /// <summary>These flags of 'docker compose up' are dropped, because pryvd always builds and never stays attached.</summary>
    private static readonly string[] ComposeUpFlags = ["-d", "--build", "--wait"];

    private static readonly string[] GlobalFlags = ["-o", "--output", "--socket", "--context", "--namespace", "--timeout"];

    /// <summary>All pryvd commands that the aliases translate to.</summary>
    public static IEnumerable<string> Meanings =>
        Translations.SelectMany(line => new[] { line.Meant, line.WithArgument }).OfType<string>();

    /// <summary>Replaces Docker, kubectl and Nomad commands in a command line with their pryvd equivalents.</summary>
    public static IReadOnlyList<string> Translate(IReadOnlyList<string> args)
    {
        var start = 0;
        while (start < args.Count && GlobalFlags.Contains(args[start].Split('=')[0]))
        {
            start += args[start].Contains('=', StringComparison.Ordinal) ? 1 : 2;
        }

        var words = args.Skip(start).ToList();
        if (words is ["help", ..])
        {
            words = [.. Translate(words[1..]), "--help"];
        }

        foreach (var (typed, meant, withArgument) in Translations)
        {
            var pattern = typed.Split(' ');
            if (pattern.Length <= words.Count && pattern.Zip(words).All(pair => pair.First.Split('|').Contains(pair.Second)))
            {
                var rest = words[pattern.Length..];
                words = [.. (rest is [[not '-', ..], ..] ? withArgument ?? meant : meant).Split(' '), .. rest];

                break;
            }
        }

        if (
            words is ["component", "scale", [not '-', ..] name, var count, ..]
            && !name.Contains('=', StringComparison.Ordinal)
            && count.All(char.IsAsciiDigit)
        )
        {
            words = ["component", "scale", $"{name}={count}", .. words[4..]];
        }

        if (words is ["component", "show", ..] or ["show", ..] && YamlFlag(words) is var (flag, length))
        {
            words = ["component", "export", .. words[(words.IndexOf("show") + 1)..flag], .. words[(flag + length)..]];
        }

        if (words is ["compose", ..])
        {
            words = ComposeArguments.Separate(words);
        }
        else if (words is ["exec", ..])
        {
            words = [.. ExecArguments.Separate(words)];
        }
        else if (words is ["up", ..])
        {
            words = [.. words.Where(word => !FileFlags.Contains(word) && !ComposeUpFlags.Contains(word))];
        }
        else if (words is ["component", "apply" or "plan" or "import", ..])
        {
            words = [.. words.Where(word => !FileFlags.Contains(word))];
        }

        return [.. args.Take(start), .. words];
    }

    /// <summary>Adds <see cref="ShortFormFlag"/> to a translated command line if its noun was not typed.</summary>
    public static IReadOnlyList<string> MarkShortForm(IReadOnlyList<string> typed, IReadOnlyList<string> line)
    {
        var same = typed.Zip(line).TakeWhile(pair => pair.First == pair.Second).Count();
        return typed.ElementAtOrDefault(same) is "start" or "stop" && line.ElementAtOrDefault(same) == "component"
            ? [.. line.Take(same + 2), ShortFormFlag, .. line.Skip(same + 2)]
            : line;
    }

    /// <summary>
    /// Finds a kubectl-style option that requests YAML output. Returns its index in the command line and its length in words.
    /// </summary>
    private static (int At, int Length)? YamlFlag(List<string> words)
    {
        var at = words.FindIndex(word => word is "-oyaml" or "-o=yaml" or "--output=yaml" or "-o" or "--output");
        if (at < 0)
        {
            return null;
        }

        if (words[at].EndsWith("yaml", StringComparison.Ordinal))
        {
            return (at, 1);
        }

        return words.ElementAtOrDefault(at + 1) == "yaml" ? (at, 2) : null;
    }

    /// <summary>Returns advice for an unsupported command, or null if there is none.</summary>
    public static string? Instead(string word) =>
        Unsupported.FirstOrDefault(other => other.Aliases.Split('|').Contains(word)).Instead;
}
