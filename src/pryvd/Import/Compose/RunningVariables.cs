using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Infers the variables that a running compose project was started with, from the settings of its containers. The current
/// environment may differ: sudo drops exported variables and changes HOME, and compose does not remember <c>--env-file</c>.
/// </summary>
/// <param name="Values">
/// The variable values with which the project was started, where they differ from the current environment.
/// </param>
/// <param name="Unset">The variables that are not set now, and were not set when the compose project was started either.</param>
public sealed record RunningVariables(IReadOnlyDictionary<string, string> Values, IReadOnlySet<string> Unset)
{
    private const string Profiles = "COMPOSE_PROFILES";
    private const string Home = "HOME";
    private const string Volumes = "volumes";

    /// <summary>Infers the values that the variables had when the compose project was started.</summary>
    /// <param name="file">Name of the compose file.</param>
    /// <param name="yaml">Text of the compose file, which must be valid.</param>
    /// <param name="running">
    /// For each service, the settings of its running containers, by compose key. Settings such as environment variables have the
    /// form NAME=VALUE.
    /// </param>
    public static RunningVariables Infer(
        string file,
        string yaml,
        ComposeEnvironment environment,
        IReadOnlyDictionary<string, ILookup<string, string>> running
    )
    {
        var notes = new ImportNotes(file, _ => null);
        var interpolator = new ComposeInterpolator(environment, notes, notesEachSecret: false);
        var services = ((YamlMap)ComposeFile.Open(file, yaml, interpolator, environment).Document!.Find("services")!)
            .Entries.Where(service => running.ContainsKey(service.Key.Value))
            .Select(service =>
                (Has: running[service.Key.Value], Settings: new ComposeSection((YamlMap)service.Value, interpolator, notes))
            )
            .ToList();
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        var active = (interpolator.ValueOf(Profiles) ?? "").Split(',', StringSplitOptions.TrimEntries);
        var profiles = services
            .Select(service => service.Settings.Strings("profiles"))
            .Where(profiles => profiles.Count > 0)
            .ToList();
        if (
            interpolator.ValueOf(Profiles) is null
            || !profiles.TrueForAll(own => active.Contains("*") || own.Intersect(active, StringComparer.Ordinal).Any())
        )
        {
            values[Profiles] = string.Join(',', profiles.Select(own => own[0]).Distinct());
        }

        var open = services
            .SelectMany(service =>
                ObservableValues(service.Settings, interpolator, environment)
                    .Where(item => ComposeInterpolator.HasVariable(item.Open))
                    .Select(item =>
                        (
                            item.Open,
                            IsSame: service
                                .Has[item.Key]
                                .Any(has =>
                                    has == item.Filled || (item.Key == Volumes && IsVolume(has, item.Filled, environment))
                                ),
                            Has: service.Has[item.Key].ToList()
                        )
                    )
            )
            .ToList();
        var same = open.Where(item => item.IsSame)
            .SelectMany(item => ComposeInterpolator.NamesIn(item.Open))
            .ToHashSet(StringComparer.Ordinal);
        var known = CurrentValues(same);
        open = [.. open.Where(item => !item.IsSame)];
        Solve();

        // Some variables could not be inferred. Assume that they still have their current values, and try again.
        known = CurrentValues(open.SelectMany(item => ComposeInterpolator.NamesIn(item.Open)).Concat(same));
        Solve();
        return new RunningVariables(
            values,
            same.Where(name => interpolator.ValueOf(name) is null).ToHashSet(StringComparer.Ordinal)
        );

        Dictionary<string, string> CurrentValues(IEnumerable<string> names) =>
            names
                .Distinct(StringComparer.Ordinal)
                .Where(name => !values.ContainsKey(name) && interpolator.ValueOf(name) is not null)
                .ToDictionary(name => name, name => interpolator.ValueOf(name)!, StringComparer.Ordinal);

        void Solve()
        {
            for (var before = -1; before < values.Count; )
            {
                before = values.Count;
                foreach (var (text, _, has) in open)
                {
                    var filled = values
                        .Concat(known)
                        .Aggregate(text, (rest, variable) =>
                            rest.Replace(ComposeInterpolator.Variable(variable.Key), variable.Value, StringComparison.Ordinal)
                        );
                    if (
                        ComposeInterpolator.NamesIn(filled) is [var name]
                        && has.Select(actual => SolveVariable(filled, ComposeInterpolator.Variable(name), actual))
                            .FirstOrDefault(value => value is not null)
                            is { } found
                    )
                    {
                        values[name] = found;
                    }
                }
            }
        }
    }

    /// <summary>
    /// Whether a running container's volume matches a volume entry of the compose file. Container engines prefix volume names
    /// with the project name, and report host paths as absolute paths.
    /// </summary>
    private static bool IsVolume(string has, string text, ComposeEnvironment environment) =>
        text is ['.', ..] ? has == environment.Absolute(text) : has.EndsWith($"_{text}", StringComparison.Ordinal);

    /// <summary>
    /// Infers a variable's value by comparing a compose setting that uses the variable with the setting's actual value in the
    /// running container. Returns null if no value of the variable would produce the actual value.
    /// </summary>
    private static string? SolveVariable(string text, string variable, string actual)
    {
        var times = text.Split(variable).Length - 1;
        var (at, length) = (
            text.IndexOf(variable, StringComparison.Ordinal),
            (actual.Length - text.Length + (times * variable.Length)) / times
        );
        return
            length >= 0
            && at + length <= actual.Length
            && actual.Substring(at, length) is var value
            && text.Replace(variable, value, StringComparison.Ordinal) == actual
            ? value
            : null;
    }

    /// <summary>
    /// Returns the compose settings whose actual values can be read from the service's running containers. Each result has the
    /// setting's text before and after the current variables are substituted.
    /// </summary>
    private static IEnumerable<(string Key, string Open, string Filled)> ObservableValues(
        ComposeSection service,
        ComposeInterpolator interpolator,
        ComposeEnvironment environment
    )
    {
        foreach (var key in (string[])["environment", "labels"])
        {
            foreach (var (name, value) in Pairs(service.Peek(key)))
            {
                yield return (key, $"{name}={interpolator.Unfilled(value)}", $"{name}={interpolator.Interpolate(value)}");
            }
        }

        foreach (var text in ServiceVariable.EnvFilesOf(service, interpolator).Select(item => environment.File(item.Path) ?? ""))
        {
            var filled = EnvFile.Read(text, interpolator.ValueOf);
            var own = filled
                .Where(variable => variable.Value is not null)
                .Select(variable => variable.Name)
                .ToHashSet(StringComparer.Ordinal);
            foreach (var (name, value, _, _) in EnvFile.Read(text, OpenOf))
            {
                yield return (
                    "environment",
                    $"{name}={value ?? OpenOf(name)}",
                    $"{name}={filled.Last(variable => variable.Name == name).Value ?? interpolator.ValueOf(name)}"
                );
            }

            string? OpenOf(string name) =>
                own.Contains(name) && interpolator.ValueOf(name) is null ? null : ComposeInterpolator.Variable(name);
        }

        foreach (var key in (string[])["image", "container_name"])
        {
            yield return (key, interpolator.Unfilled(service.Peek(key)), interpolator.Interpolate(service.Peek(key)));
        }

        // Skip a port entry that is just a variable. Its value cannot be inferred from the running container, because the engine
        // may have added a host port of its own choice.
        foreach (
            var port in ((service.Peek("ports") as YamlList)?.Items.OfType<YamlText>() ?? []).Where(port =>
                !ComposeInterpolator.IsVariable(interpolator.Unfilled(port))
            )
        )
        {
            yield return ("ports", interpolator.Unfilled(port), interpolator.Interpolate(port));
        }

        foreach (var volume in (service.Peek(Volumes) as YamlList)?.Items ?? [])
        {
            yield return (
                Volumes,
                Mount(volume, interpolator.Unfilled, ComposeInterpolator.Variable(Home)),
                Mount(volume, interpolator.Interpolate, environment.Variable(Home) ?? "")
            );
        }

        var command = service.Peek("command");
        yield return ("command", CommandLine(command, interpolator.Unfilled), CommandLine(command, interpolator.Interpolate));
    }

    /// <summary>Formats a volume as SOURCE:TARGET. A ~ for the user's home directory is treated as a variable.</summary>
    private static string Mount(YamlNode volume, Func<YamlNode?, string> textOf, string home)
    {
        var text = volume is YamlMap map ? $"{textOf(map.Find("source"))}:{textOf(map.Find("target"))}" : textOf(volume);
        return text.StartsWith("~/", StringComparison.Ordinal) ? home + text[1..] : text;
    }

    private static string CommandLine(YamlNode? command, Func<YamlNode?, string> textOf) =>
        string.Join(
            ' ',
            command is YamlList list ? list.Items.Select(textOf) : SplitCommand.Split(textOf(command))?.Arguments ?? []
        );

    /// <summary>
    /// Returns the name and value of each setting. A setting without a value refers to the variable of the same name.
    /// </summary>
    private static IEnumerable<(string Name, YamlNode Value)> Pairs(YamlNode? settings) =>
        settings switch
        {
            YamlMap map => map.Entries.Select(entry =>
                (
                    entry.Key.Value,
                    entry.Value is YamlText { IsNull: true }
                        ? VariableReference(entry.Key, entry.Key.Value)
                        : ComposeSection.Scalar(entry.Value)
                )
            ),
            YamlList list => list.Items.OfType<YamlText>().Select(Pair),
            _ => [],
        };

    private static (string Name, YamlNode Value) Pair(YamlText item) =>
        item.Value.IndexOf('=', StringComparison.Ordinal) is >= 0 and var sign
            ? (item.Value[..sign], item with { Value = item.Value[(sign + 1)..] })
            : (item.Value, VariableReference(item, item.Value));

    private static YamlText VariableReference(YamlText item, string name) =>
        item with
        {
            Value = $"${{{name}}}",
            IsPlain = false,
        };
}
