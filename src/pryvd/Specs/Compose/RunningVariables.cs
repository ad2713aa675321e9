using Pryvd.Model.Fields;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Recovers the variables that a running project was started with, where they are now unset or different: sudo drops exported
/// variables and changes HOME, and compose does not remember <c>--env-file</c>. The values are inferred from the settings of the
/// running containers.
/// </summary>
/// <param name="Values">The inferred values of the variables that differ from the current environment.</param>
/// <param name="Unset">The variables that were also unset when the project was started.</param>
public sealed record RunningVariables(IReadOnlyDictionary<string, string> Values, IReadOnlySet<string> Unset)
{
    private const string Profiles = "COMPOSE_PROFILES";
    private const string Home = "HOME";
    private const string Volumes = "volumes";

    /// <summary>Infers the variables.</summary>
    /// <param name="file">Name of the compose file.</param>
    /// <param name="yaml">Text of the compose file, which must be valid.</param>
    /// <param name="running">The settings of each service's running containers, by compose key. Named settings have the form
    /// NAME=VALUE.</param>
    public static RunningVariables Of(string file, string yaml, ComposeSurroundings around, IReadOnlyDictionary<string, ILookup<string, string>> running)
    {
        var notes = new Notes(file, _ => null);
        var texts = new Texts(around, notes, tellsEach: false);
        var services = ((YamlMap)ComposeFile.Open(file, yaml, texts, around).Document!.Find("services")!).Entries.Where(service => running.ContainsKey(service.Key.Value))
            .Select(service => (Has: running[service.Key.Value], Settings: new Section((YamlMap)service.Value, texts, notes))).ToList();
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        var active = (texts.ValueOf(Profiles) ?? "").Split(',', StringSplitOptions.TrimEntries);
        var profiles = services.Select(service => service.Settings.Texts("profiles")).Where(profiles => profiles.Count > 0).ToList();
        if (texts.ValueOf(Profiles) is null || !profiles.TrueForAll(own => active.Contains("*") || own.Intersect(active, StringComparer.Ordinal).Any()))
        {
            values[Profiles] = string.Join(',', profiles.Select(own => own[0]).Distinct());
        }

        var open = services.SelectMany(service => TextsOf(service.Settings, texts, around).Where(item => Texts.HasVariable(item.Open))
            .Select(item => (item.Open, IsSame: service.Has[item.Key].Any(has => has == item.Filled || (item.Key == Volumes && IsVolume(has, item.Filled, around))), Has: service.Has[item.Key].ToList()))).ToList();
        var same = open.Where(item => item.IsSame).SelectMany(item => Texts.NamesIn(item.Open)).ToHashSet(StringComparer.Ordinal);
        var known = Present(same);
        open = [.. open.Where(item => !item.IsSame)];
        Solve();

        // Assume the current value for variables that no setting determines by itself, and solve again.
        known = Present(open.SelectMany(item => Texts.NamesIn(item.Open)).Concat(same));
        Solve();
        return new RunningVariables(values, same.Where(name => texts.ValueOf(name) is null).ToHashSet(StringComparer.Ordinal));

        Dictionary<string, string> Present(IEnumerable<string> names) => names.Distinct(StringComparer.Ordinal).Where(name => !values.ContainsKey(name) && texts.ValueOf(name) is not null).ToDictionary(name => name, name => texts.ValueOf(name)!, StringComparer.Ordinal);

        void Solve()
        {
            for (var before = -1; before < values.Count;)
            {
                before = values.Count;
                foreach (var (text, _, has) in open)
                {
                    var filled = values.Concat(known).Aggregate(text, (rest, variable) => rest.Replace(Texts.Variable(variable.Key), variable.Value, StringComparison.Ordinal));
                    if (Texts.NamesIn(filled) is [var name] && has.Select(whole => Solved(filled, Texts.Variable(name), whole)).FirstOrDefault(value => value is not null) is { } found)
                    {
                        values[name] = found;
                    }
                }
            }
        }
    }

    /// <summary>
    /// Whether a running container's volume matches the text. Engines prefix volume names with the project name and report
    /// absolute paths.
    /// </summary>
    private static bool IsVolume(string has, string text, ComposeSurroundings around) => text is ['.', ..] ? has == around.Absolute(text) : has.EndsWith($"_{text}", StringComparison.Ordinal);

    /// <summary>Returns the variable value that turns the text into the actual string, or null if there is none.</summary>
    private static string? Solved(string text, string variable, string whole)
    {
        var times = text.Split(variable).Length - 1;
        var (at, length) = (text.IndexOf(variable, StringComparison.Ordinal), (whole.Length - text.Length + (times * variable.Length)) / times);
        return length >= 0 && at + length <= whole.Length && whole.Substring(at, length) is var value && text.Replace(variable, value, StringComparison.Ordinal) == whole ? value : null;
    }

    /// <summary>
    /// Returns the settings of a service that are visible in its containers, each with variables unexpanded and with their
    /// current values.
    /// </summary>
    private static IEnumerable<(string Key, string Open, string Filled)> TextsOf(Section service, Texts texts, ComposeSurroundings around)
    {
        foreach (var key in (string[])["environment", "labels"])
        {
            foreach (var (name, value) in Pairs(service.Look(key)))
            {
                yield return (key, $"{name}={texts.Unfilled(value)}", $"{name}={texts.Of(value)}");
            }
        }

        foreach (var text in ServiceVariable.FilesOf(service, texts).Select(item => around.File(item.Path) ?? ""))
        {
            var filled = EnvFile.Read(text, texts.ValueOf);
            var own = filled.Where(variable => variable.Value is not null).Select(variable => variable.Name).ToHashSet(StringComparer.Ordinal);
            foreach (var (name, value, _, _) in EnvFile.Read(text, OpenOf))
            {
                yield return ("environment", $"{name}={value ?? OpenOf(name)}", $"{name}={filled.Last(variable => variable.Name == name).Value ?? texts.ValueOf(name)}");
            }

            string? OpenOf(string name) => own.Contains(name) && texts.ValueOf(name) is null ? null : Texts.Variable(name);
        }

        foreach (var key in (string[])["image", "container_name"])
        {
            yield return (key, texts.Unfilled(service.Look(key)), texts.Of(service.Look(key)));
        }

        // Skip a port that is only a variable: the engine reports it together with the host port that it chose.
        foreach (var port in ((service.Look("ports") as YamlList)?.Items.OfType<YamlText>() ?? []).Where(port => !Texts.IsVariable(texts.Unfilled(port))))
        {
            yield return ("ports", texts.Unfilled(port), texts.Of(port));
        }

        foreach (var volume in (service.Look(Volumes) as YamlList)?.Items ?? [])
        {
            yield return (Volumes, Mount(volume, texts.Unfilled, Texts.Variable(Home)), Mount(volume, texts.Of, around.Variable(Home) ?? ""));
        }

        var command = service.Look("command");
        yield return ("command", Words(command, texts.Unfilled), Words(command, texts.Of));
    }

    /// <summary>Formats a volume as SOURCE:TARGET, treating ~ as a variable.</summary>
    private static string Mount(YamlNode volume, Func<YamlNode?, string> textOf, string home)
    {
        var text = volume is YamlMap map ? $"{textOf(map.Find("source"))}:{textOf(map.Find("target"))}" : textOf(volume);
        return text.StartsWith("~/", StringComparison.Ordinal) ? home + text[1..] : text;
    }

    private static string Words(YamlNode? command, Func<YamlNode?, string> textOf) => string.Join(' ', command is YamlList list ? list.Items.Select(textOf) : ShellWords.Split(textOf(command))?.Words ?? []);

    /// <summary>
    /// Returns the name and value of each setting. A setting without a value takes the variable of the same name.
    /// </summary>
    private static IEnumerable<(string Name, YamlNode Value)> Pairs(YamlNode? settings) => settings switch
    {
        YamlMap map => map.Entries.Select(entry => (entry.Key.Value, entry.Value is YamlText { IsNothing: true } ? Same(entry.Key, entry.Key.Value) : Section.Scalar(entry.Value))),
        YamlList list => list.Items.OfType<YamlText>().Select(Pair),
        _ => [],
    };

    private static (string Name, YamlNode Value) Pair(YamlText item) => item.Value.IndexOf('=', StringComparison.Ordinal) is >= 0 and var sign
        ? (item.Value[..sign], item with { Value = item.Value[(sign + 1)..] }) : (item.Value, Same(item, item.Value));

    private static YamlText Same(YamlText item, string name) => item with { Value = $"${{{name}}}", IsPlain = false };
}
