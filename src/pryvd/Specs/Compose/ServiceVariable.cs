using Pryvd.Model.Fields;

namespace Pryvd.Specs.Compose;

/// <summary>An environment variable of a service.</summary>
/// <param name="Value">The value as the program sees it.</param>
/// <param name="File">The file that sets the variable; null for the compose file.</param>
/// <param name="Line">The line in that file.</param>
internal sealed record ServiceVariable(string Name, string Value, string? File, int Line)
{
    /// <summary>
    /// Returns all variables of a service: those from its env files, overridden by its own. A variable without a value takes the
    /// caller's value, and is omitted if there is none.
    /// </summary>
    public static IReadOnlyList<ServiceVariable> Of(Section service, Texts texts, ComposeSurroundings around)
    {
        var own = Own(service, texts).ToList();
        var variables = new List<ServiceVariable>();
        foreach (var variable in OfFiles(service, texts, around, own).Concat(own))
        {
            var known = variables.FindIndex(other => other.Name == variable.Name);
            if (known >= 0)
            {
                variables[known] = variable;
            }
            else
            {
                variables.Add(variable);
            }
        }

        return variables;
    }

    /// <summary>Returns the env files of a service.</summary>
    public static IEnumerable<(Place At, Section? Described, string Path)> FilesOf(Section service, Texts texts) =>
        service.Items("env_file").Select(item => (item.At, Described: item is YamlMap map ? service.Of(map) : null, Item: item))
            .Select(item => (item.At, item.Described, Path: texts.PathOf(item.Described?.Text("path") ?? texts.Of(item.Item), item.At))).DistinctBy(file => file.Path);

    private static IEnumerable<ServiceVariable> Own(Section service, Texts texts)
    {
        var pairs = service.Take("environment") switch
        {
            YamlMap map => map.Entries.Select(entry => (Name: entry.Key.Value, Value: entry.Value is YamlText { IsNothing: true } ? null : texts.ForInstance(Section.Scalar(entry.Value)), entry.Key.At)),
            YamlList list => list.Items.Select(item => Split(texts.ForInstance(item), item.At)),
            _ => [],
        };

        // A later compose file can remove a value: DEBUG after DEBUG=1.
        return pairs.GroupBy(pair => pair.Name, StringComparer.Ordinal).Select(same => same.Last()).Select(pair => pair.Value is { } value ? new ServiceVariable(pair.Name, texts.Seal(pair.Name, value), pair.At.File, pair.At.Line) : Told(service, texts, pair.Name, texts.ShownOf(pair.Name, pair.At), pair.At.File, pair.At.Line))
            .OfType<ServiceVariable>();
    }

    /// <summary>Creates a variable whose value comes from outside the compose file, and adds notes for its secrets.</summary>
    private static ServiceVariable? Told(Section service, Texts texts, string name, string? value, string? file, int line)
    {
        if (value is null)
        {
            return null;
        }

        var variable = new ServiceVariable(name, value, file, line);
        texts.TellSecrets(value, (secret, advice) => service.Note(variable with { Name = secret }, advice));
        return variable;
    }

    private static (string Name, string? Value, Place At) Split(string pair, Place at) =>
        pair.IndexOf('=', StringComparison.Ordinal) is >= 0 and var sign ? (pair[..sign], pair[(sign + 1)..], at) : (pair, null, at);

    /// <summary>
    /// Reads the env files. They may reference, in order of precedence, the caller's variables, the service's own, and those of
    /// earlier files.
    /// </summary>
    private static IEnumerable<ServiceVariable> OfFiles(Section service, Texts texts, ComposeSurroundings around, IReadOnlyList<ServiceVariable> own)
    {
        var before = new Dictionary<string, string?>(StringComparer.Ordinal);
        foreach (var (at, described, path) in FilesOf(service, texts))
        {
            if (around.File(path) is not { } text)
            {
                if (described?.Text("required") != "false")
                {
                    service.Note(at, "env_file", $"{Model.Clip.To(path, 128)} cannot be read, so its variables are missing; put it at that path, and import again");
                }

                continue;
            }

            var variables = described?.Text("format") == "raw"
                ? EnvFile.ReadRaw(text).Select(variable => variable.Value is null ? variable : variable with { Value = texts.Seal(variable, path) }).ToList()
                : EnvFile.Read(text, name => texts.Main.ShownOf(name) ?? own.LastOrDefault(variable => variable.Name == name)?.Value, variable => texts.Seal(variable, path), before);
            foreach (var variable in variables)
            {
                if (Told(service, texts, variable.Name, variable.Value ?? texts.Main.ShownOf(variable.Name), path, variable.Line) is { } known)
                {
                    before[known.Name] = known.Value;
                    yield return known;
                }
            }
        }
    }
}
