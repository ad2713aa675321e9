using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>An environment variable of a service.</summary>
/// <param name="Value">The value as the program sees it.</param>
/// <param name="File">The file that sets the variable; null for the compose file.</param>
/// <param name="Line">The number of the line that defines the variable.</param>
internal sealed record ServiceVariable(string Name, string Value, string? File, int Line)
{
    public TextSource Source { get; private init; } = TextSource.None;

    /// <summary>
    /// Returns all variables of a service. The 'environment' key overrides the env files. A variable without a value is read from
    /// the caller's environment, and is omitted if it is not set there.
    /// </summary>
    public static IReadOnlyList<ServiceVariable> ReadAll(
        ComposeSection service,
        ComposeInterpolator interpolator,
        ComposeEnvironment environment
    )
    {
        var own = FromEnvironmentKey(service, interpolator).ToList();
        var variables = new OrderedDictionary<string, ServiceVariable>(StringComparer.Ordinal);
        foreach (var variable in FromEnvFiles(service, interpolator, environment, own).Concat(own))
        {
            variables[variable.Name] = variable;
        }

        // A variable listed without a value overrides the env files. If it is not set in the caller's environment, it is removed.
        var bare = PairsOf(service, interpolator)
            .Select(pair => pair.Name)
            .Except(own.Select(variable => variable.Name))
            .ToList();
        if (bare.Count > 0)
        {
            service.AddNote(
                "environment",
                $"{Model.Clip.To(string.Join(", ", bare), 200)} {(bare.Count == 1 ? "has" : "have")} no value here. If the image sets one, it stays, "
                    + "while compose removes it; write NAME= for an empty value"
            );
        }

        return [.. variables.Values.Where(variable => !bare.Contains(variable.Name))];
    }

    /// <summary>Returns the env files of a service.</summary>
    public static IEnumerable<(SourcePosition At, ComposeSection? Described, string Path)> EnvFilesOf(
        ComposeSection service,
        ComposeInterpolator interpolator
    ) =>
        service
            .Items("env_file")
            .Select(item => (item.At, Described: item is YamlMap map ? service.Wrap(map) : null, Item: item))
            .Select(item =>
                (
                    item.At,
                    item.Described,
                    Path: interpolator.PathOf(item.Described?.Text("path") ?? interpolator.Interpolate(item.Item), item.At)
                )
            )
            .SelectMany(file =>
                interpolator.NamespaceFileOf(file.Path) is { } own ? new[] { file, file with { Path = own } } : [file]
            )
            .DistinctBy(file => file.Path);

    private static IEnumerable<(string Name, string? Value, SourcePosition At, YamlNode Node)> PairsOf(
        ComposeSection service,
        ComposeInterpolator interpolator
    ) =>
        service.Take("environment") switch
        {
            YamlMap map => map.Entries.Select(entry =>
                (
                    Name: entry.Key.Value,
                    Value: entry.Value is YamlText { IsNull: true }
                        ? null
                        : interpolator.ForInstance(ComposeSection.Scalar(entry.Value)),
                    entry.Key.At,
                    ComposeSection.Scalar(entry.Value)
                )
            ),
            YamlList list => list.Items.Select(item => Split(interpolator.ForInstance(item), item)),
            _ => [],
        };

    // The last definition wins. For example, a bare DEBUG in a later compose file removes an earlier DEBUG=1.
    private static IEnumerable<ServiceVariable> FromEnvironmentKey(ComposeSection service, ComposeInterpolator interpolator) =>
        PairsOf(service, interpolator)
            .GroupBy(pair => pair.Name, StringComparer.Ordinal)
            .Select(same => same.Last())
            .Select(pair =>
                pair.Value is { } value
                    ? new ServiceVariable(pair.Name, interpolator.Seal(pair.Name, value), pair.At.File, pair.At.Line)
                    {
                        Source = service.Trace(pair.Name, pair.Node),
                    }
                    : CreateExternal(
                        service,
                        interpolator,
                        interpolator.TraceVariable(pair.Name, pair.Name, pair.At),
                        interpolator.PublicValueOf(pair.Name, pair.At),
                        pair.At.File,
                        pair.At.Line
                    )
            )
            .OfType<ServiceVariable>();

    /// <summary>
    /// Creates a variable whose value comes from outside the compose file. If the value contains secrets, the user is told how to
    /// set them.
    /// </summary>
    private static ServiceVariable? CreateExternal(
        ComposeSection service,
        ComposeInterpolator interpolator,
        TextSource source,
        string? value,
        string? file,
        int line
    )
    {
        service.AddSource(source);
        if (value is null)
        {
            return null;
        }

        var variable = new ServiceVariable(source.Name, value, file, line) { Source = source };
        interpolator.NoteSecrets(value, (secret, advice) => service.AddNote(variable with { Name = secret }, advice));
        return variable;
    }

    private static (string Name, string? Value, SourcePosition At, YamlNode Node) Split(string pair, YamlNode node) =>
        pair.IndexOf('=', StringComparison.Ordinal) is >= 0 and var sign
            ? (pair[..sign], pair[(sign + 1)..], node.At, node)
            : (pair, null, node.At, node);

    /// <summary>
    /// Reads the service's env files. Variable references are resolved from the caller's environment first, then from the
    /// service's 'environment' key, then from earlier env files.
    /// </summary>
    private static IEnumerable<ServiceVariable> FromEnvFiles(
        ComposeSection service,
        ComposeInterpolator interpolator,
        ComposeEnvironment environment,
        IReadOnlyList<ServiceVariable> own
    )
    {
        var ownValues = own.ToDictionary(variable => variable.Name, variable => variable.Value, StringComparer.Ordinal);
        var before = new Dictionary<string, string?>(StringComparer.Ordinal);
        var inputs = new Dictionary<string, TextSource.Input>(StringComparer.Ordinal);
        TextSource.Input? FindInput(string name) =>
            interpolator.FindInput(name, interpolator.Main)
            ?? (ownValues.TryGetValue(name, out var value) ? new(name, value, []) : inputs.GetValueOrDefault(name));

        foreach (var (at, definition, path) in EnvFilesOf(service, interpolator))
        {
            if (environment.File(path) is not { } text)
            {
                if (definition?.Flag("required") != false)
                {
                    service.Refuse(
                        at,
                        $"the env_file {Model.Clip.To(path, 128)} cannot be read; create it, or set 'required: false'"
                    );
                    service.AddNote(
                        at,
                        "env_file",
                        $"{Model.Clip.To(path, 128)} cannot be read, so its variables are missing; put it at that path, and import again"
                    );
                }

                continue;
            }

            string Seal(EnvFile.Variable variable) =>
                interpolator.NamespaceValueOf(variable.Name) ?? interpolator.Seal(variable, path);
            var variables =
                definition?.Text("format") == "raw"
                    ? EnvFile
                        .ReadRaw(text)
                        .Select(variable => variable.Value is null ? variable : variable with { Value = Seal(variable) })
                        .ToList()
                    : interpolator.ReadFile(
                        path,
                        name => interpolator.Main.PublicValueOf(name) ?? ownValues.GetValueOrDefault(name),
                        Seal,
                        before
                    );
            foreach (var variable in variables)
            {
                var value = variable.Value ?? interpolator.Main.PublicValueOf(variable.Name);
                var input = new TextSource.Input(variable.Name, value ?? "", variable.Reads);
                var source = TextSource.Trace(variable.Name, "", environment.IsApplied ? [input] : [], FindInput);
                if (CreateExternal(service, interpolator, source, value, path, variable.Line) is { } known)
                {
                    inputs[known.Name] = input;
                    before[known.Name] = known.Value;
                    yield return known;
                }
            }
        }
    }
}
