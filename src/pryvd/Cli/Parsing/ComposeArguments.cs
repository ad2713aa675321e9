namespace Pryvd.Cli.Parsing;

/// <summary>
/// Prepares the command lines of 'pryvd compose' for the parser, and explains the parts of docker compose that it lacks.
/// </summary>
internal static class ComposeArguments
{
    /// <summary>The options of 'compose', 'compose run' and 'compose exec' that take a value.</summary>
    private static readonly string[] OptionsWithValue = (
        "-f --file -p --project-name --profile --env-file --project-directory -e --env -u --user -w --workdir --index "
        + "--entrypoint -v --volume --pull --prefer --ansi --progress -o --output --socket --context --namespace --timeout"
    ).Split(' ');

    /// <summary>Words that show that a command line without 'compose' was written for docker compose.</summary>
    private static readonly string[] TypicalWords = (
        "-f --file -p --project-name --profile --env-file --project-directory --rm -e --env -w --workdir --entrypoint "
        + "-d --no-deps --no-start --force-recreate --no-recreate --remove-orphans --scale"
    ).Split(' ');

    private static readonly (string Words, string Instead)[] Unsupported =
    [
        ("attach", "a service has no terminal; 'pryvd compose logs -f' follows its output, and 'pryvd compose exec' enters it"),
        (
            "kill|pause|unpause",
            "the cluster would treat that as a failure; use 'pryvd compose stop' and 'start', or 'exec SERVICE kill -HUP 1'"
        ),
        ("rm", "'pryvd compose down SERVICE' stops a service and removes its container"),
        ("ls", "'pryvd ps' lists the services of all projects"),
        (
            "images",
            "'pryvd compose config --images' lists the images of the file, and 'pryvd component export' the deployed ones"
        ),
        ("top|stats", "containers run on several nodes; 'pryvd top' shows what they use"),
        (
            "port|--service-ports|-P|--publish|-p",
            "only deployed services publish ports; 'pryvd compose ps' shows them, and 'pryvd port-forward' reaches any port"
        ),
        ("events", "events belong to the cluster; 'pryvd event watch' follows them"),
        ("scale", "'pryvd compose up -d --scale SERVICE=N' changes the number of containers"),
        ("volumes", "volumes are folders in the project's data; 'pryvd data list' shows its copies"),
        ("push|publish|commit|export|--push", "images reach the nodes without a registry; use docker to publish one"),
        ("watch|--watch", "the services do not run on this machine; 'pryvd compose up -d --build' deploys a change"),
        (
            "wait|--abort-on-container-exit|--abort-on-container-failure|--exit-code-from",
            "no command stops services when it ends; 'pryvd compose run --rm' waits for a container and returns its exit code"
        ),
        (
            "-d|--detach|--name",
            "a command lasts as long as its session; make long work a service, and start it with 'pryvd compose up -d SERVICE'"
        ),
        ("-t", "an update uses stop_grace_period from the file; 'pryvd compose stop -t' stops services in another time"),
        ("--wait-timeout", "use --timeout with a unit, such as 90s"),
        ("--rmi", "the nodes remove unused images by themselves; omit the option"),
        ("-V|--renew-anon-volumes", "a deploy never discards data; give the path a new named volume"),
        ("--dry-run", "'pryvd component plan compose.yaml' shows what a deploy would change"),
        (
            "--privileged|--cap-add|--cap-drop|--label|-l",
            "a container has only the settings of its service; add them to the file"
        ),
        ("--no-color", "the output adapts to the terminal, and NO_COLOR=1 turns colours off"),
    ];

    /// <summary>
    /// Puts '--' after the service of 'run' and 'exec', because everything that follows belongs to the program.
    /// </summary>
    /// <param name="args">The arguments, starting with "compose".</param>
    public static List<string> Separate(List<string> args)
    {
        var command = NextArgument(args, 1);
        if (args.ElementAtOrDefault(command) is not ("run" or "exec"))
        {
            return args;
        }

        var program = NextArgument(args, command + 1) + 1;
        return program >= args.Count || args[..(program + 1)].Contains("--")
            ? args
            : [.. args[..program], "--", .. args[program..]];
    }

    /// <summary>Returns advice about a command or an option that is unknown, or null.</summary>
    /// <param name="path">The command that lacks it, such as "pryvd compose up".</param>
    public static string? Instead(string path, string word)
    {
        if (path.StartsWith("pryvd compose", StringComparison.Ordinal))
        {
            return Unsupported.FirstOrDefault(item => item.Words.Split('|').Contains(word)).Instead;
        }

        return
            path is "pryvd" or "pryvd up" or "pryvd run" or "pryvd exec" or "pryvd ps" or "pryvd logs"
            && TypicalWords.Contains(word)
            ? "'pryvd compose' takes the commands and options of docker compose"
            : null;
    }

    private static int NextArgument(List<string> args, int at)
    {
        while (at < args.Count && args[at].StartsWith('-'))
        {
            // In a group of flags such as -Tu, only the last one can take the next word.
            var option = args[at].StartsWith("--", StringComparison.Ordinal)
                ? args[at]
                : $"-{args[at][1..].TrimStart('i', 't', 'T')}";
            at += OptionsWithValue.Contains(option) ? 2 : 1;
        }

        return at;
    }
}
