using System.Text.RegularExpressions;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Interpolates the variables in a compose file, taking values first from the caller's environment and then from the <c>.env</c>
/// file.
/// </summary>
internal sealed partial class ComposeInterpolator
{
    public const string DefaultFile = ".env";

    public const string ProjectVariable = "COMPOSE_PROJECT_NAME";

    // Delimiters around the name of a cluster variable placeholder. They are Unicode private-use characters, which do not occur
    // in normal text.
    private const char Open = '\ue000';
    private const char Close = '\ue001';

    /// <summary>A regular expression that matches the placeholders created by <see cref="Variable"/>.</summary>
    public const string AnyVariable = "\ue000[^\ue001]*\ue001";

    private readonly Func<string, string?> _outside;
    private readonly ComposeEnvironment _environment;
    private readonly Dictionary<string, FileContext> _sources = new(StringComparer.Ordinal);
    private readonly SecretExtractor _secrets;
    private readonly ExpansionBudget _budget = new();
    private readonly SortedSet<string> _unset = new(StringComparer.Ordinal);

    /// <summary>For each variable of an env file, the variables to which its value refers.</summary>
    private readonly Dictionary<string, IReadOnlyList<string>> _reads = new(StringComparer.Ordinal);

    /// <summary>The variables that the namespace's own env file sets.</summary>
    private readonly HashSet<string> _overridden = new(StringComparer.Ordinal);
    private readonly ImportNotes _notes;
    private readonly bool _notesEachSecret;

    /// <param name="notesEachSecret">Whether to tell the user, for each secret, how to set it.</param>
    public ComposeInterpolator(ComposeEnvironment environment, ImportNotes notes, bool notesEachSecret = true)
    {
        _notesEachSecret = notesEachSecret;
        _environment = environment;
        _secrets = new SecretExtractor(environment);
        _outside = environment.Variable;
        _notes = notes;
        var files = (environment.Variable("COMPOSE_ENV_FILES") ?? "").Split(
            ',',
            StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries
        );
        var caller = new FileContext(
            "",
            name => _outside(name) ?? ProjectNameVariable(name),
            name => PublicCallerValue(name) ?? ProjectNameVariable(name)
        );
        var groups = environment.EnvFiles ?? [files.Length > 0 ? files : [DefaultFile]];
        var local = groups.Aggregate(caller, (outer, group) => CreateContext(outer, "", group));
        Main = local with { PublicValueOf = name => local.PublicValueOf(name) ?? NamespaceVariable(name) };
    }

    /// <summary>The variables and base folder for the project's main compose file and its override files.</summary>
    public FileContext Main { get; }

    public string File => _notes.File;

    /// <summary>The project name, which is also available as a variable; empty until it is known.</summary>
    public string Project { get; set; } = "";

    /// <summary>
    /// The --scope option for setting a cluster variable for this component only. Such a variable overrides those with the same
    /// name in other scopes.
    /// </summary>
    public string Scope => Project.Length > 0 ? $"--scope component/{Project} " : "";

    /// <summary>Referenced variables that have neither a value nor a default.</summary>
    public IReadOnlyCollection<string> Unset => _unset;

    /// <summary>The settings outside the services that read variables, such as 'configs' and 'secrets'.</summary>
    public List<TextSource> SharedSources { get; } = [];

    /// <summary>Returns null if the variable is not set.</summary>
    public string? ValueOf(string name) => Main.ValueOf(name);

    /// <summary>
    /// Returns the value of a variable with secrets replaced by placeholders, or null if the variable is not set.
    /// </summary>
    /// <param name="at">Where the variable is referenced.</param>
    public string? PublicValueOf(string name, SourcePosition at) => SourceAt(at).PublicValueOf(name);

    /// <summary>Registers the variables and the base folder that apply to a compose file.</summary>
    public void Add(string file, FileContext source) => _sources[file] = source;

    /// <summary>
    /// Creates the context (variables and base folder) for a compose file that another file references. Variables come from the
    /// referencing file's context first, and from the env files otherwise.
    /// </summary>
    public FileContext CreateContext(FileContext outer, string folder, IReadOnlyList<string> files)
    {
        if (files.Count == 0)
        {
            return outer with { Folder = folder };
        }

        if (_environment.Namespace.Length == 0 || !files.Any(IsDefaultFile))
        {
            return ReadFiles(outer, folder, files);
        }

        // Either file may refer to variables of the other, so the shared ones are read again with the namespace's values.
        var ownFiles = files.Select(NamespaceFileOf).OfType<string>().ToList();
        var own = ownFiles.SelectMany(file => ReadFile(file, _ => null)).Select(variable => variable.Name).ToHashSet();
        var ofNamespace = outer with
        {
            PublicValueOf = name => outer.PublicValueOf(name) ?? (own.Contains(name) ? null : NamespaceVariable(name)),
        };
        var both = ReadFiles(ofNamespace, folder, [.. files, .. ownFiles]);
        var preferred = new FileContext(
            folder,
            name => (own.Contains(name) ? both : ofNamespace).ValueOf(name),
            name => (own.Contains(name) ? both : ofNamespace).PublicValueOf(name)
        );
        _overridden.UnionWith(own);
        return ReadFiles(preferred, folder, files);
    }

    /// <summary>Returns the namespace's counterpart of a file .env, or null if there is none.</summary>
    public string? NamespaceFileOf(string file)
    {
        var own = $"{file}.{_environment.Namespace}";
        return _environment.Namespace.Length > 0 && IsDefaultFile(file) && _environment.File(own) is not null ? own : null;
    }

    /// <summary>Returns what the namespace puts in place of a line in an 'env_file', or null.</summary>
    public string? NamespaceValueOf(string name) =>
        _overridden.Contains(name) ? Main.PublicValueOf(name) : NamespaceVariable(name);

    /// <summary>Parses an env file, which may be missing, and refuses one whose variables expand to too much text.</summary>
    public IReadOnlyList<EnvFile.Variable> ReadFile(
        string file,
        Func<string, string?> lookup,
        Func<EnvFile.Variable, string>? mapValue = null,
        Dictionary<string, string?>? before = null
    )
    {
        var variables = EnvFile.Read(_environment.File(file) ?? "", lookup, mapValue, before);
        if (variables.FirstOrDefault(variable => variable.IsPastLimit) is { } first)
        {
            RefuseExpansion(new SourcePosition(first.Line, 1) { File = file });
        }

        return variables;
    }

    private static bool IsDefaultFile(string path) => path.Split('/')[^1] == DefaultFile;

    private FileContext ReadFiles(FileContext outer, string folder, IReadOnlyList<string> files)
    {
        var (values, publicValues) = (
            new Dictionary<string, string?>(StringComparer.Ordinal),
            new Dictionary<string, string?>(StringComparer.Ordinal)
        );
        foreach (var file in files)
        {
            foreach (var variable in ReadFile(file, outer.ValueOf, before: values))
            {
                values[variable.Name] = variable.Value;
            }

            foreach (var variable in ReadFile(file, outer.PublicValueOf, variable => Seal(variable, file), publicValues))
            {
                publicValues[variable.Name] = variable.Value;
                if (outer.PublicValueOf(variable.Name) is null)
                {
                    _reads[variable.Name] = variable.Reads;
                }
            }
        }

        return new FileContext(
            folder,
            name => outer.ValueOf(name) ?? values.GetValueOrDefault(name),
            name => outer.PublicValueOf(name) ?? publicValues.GetValueOrDefault(name)
        );
    }

    /// <summary>Converts a path to be relative to the main compose file.</summary>
    /// <param name="at">Where the path is written.</param>
    public string PathOf(string path, SourcePosition at) => SourceAt(at).Resolve(path);

    private FileContext SourceAt(SourcePosition at) => at.File is { } file ? _sources.GetValueOrDefault(file, Main) : Main;

    private string? ProjectNameVariable(string name) => name == ProjectVariable && Project.Length > 0 ? Project : null;

    /// <summary>Returns the value of a variable from an env file, with secrets replaced by placeholders.</summary>
    public string Seal(EnvFile.Variable variable, string file) =>
        _secrets.Seal(variable.Name, variable.Value!, variable.IsVerbatim ? $"sed -n s/^{variable.Name}=//p {file}" : null);

    /// <summary>Returns the value of a variable from the compose file, with secrets replaced by placeholders.</summary>
    public string Seal(string name, string value) => _secrets.Seal(name, value, null);

    /// <summary>
    /// Replaces the text that came from outside the compose file with placeholders. A component file that is only printed stays
    /// readable.
    /// </summary>
    public string Seal(TextSource source, string text) =>
        _environment.IsApplied
            ? source.Seal(text, (name, value) => Variable(ClusterVariables.Prefix + KeyOf(SealedKeys.Prefix + name, value)))
            : text;

    /// <summary>Replaces the text that the compose file itself gives a variable with placeholders.</summary>
    public string SealWritten(string name, string text) =>
        TextSource.SealAll(text, value => Variable(ClusterVariables.Prefix + KeyOf(SealedKeys.WrittenPrefix + name, value)));

    /// <summary>Finds the variables that a setting of the compose file reads.</summary>
    public TextSource Trace(string name, YamlNode? setting)
    {
        var inputs = new OrderedDictionary<string, TextSource.Input>(StringComparer.Ordinal);
        var (context, own) = (Main, new List<string>());
        var interpolation = new Interpolation(Read, _ => "", new ExpansionBudget());
        foreach (var text in _environment.IsApplied ? ScalarsOf(setting) : [])
        {
            context = SourceAt(text.At);
            own.AddRange(text.Value, interpolation.Fill(text.Value));
        }

        return TextSource.Trace(name, string.Join(' ', own), inputs.Values, inner => FindInput(inner, context));

        string? Read(string variable)
        {
            var input = inputs.GetValueOrDefault(variable) ?? FindInput(variable, context);
            inputs[variable] = input ?? new TextSource.Input(variable, "", []);
            return input is { IsPrivate: true } ? "\0" : context.PublicValueOf(variable);
        }
    }

    /// <summary>Finds the origin of a setting that has the value of one variable.</summary>
    public TextSource TraceVariable(string name, string variable, SourcePosition at) =>
        Trace(name, new YamlText(at, $"${{{variable}}}", IsPlain: false));

    /// <summary>Returns a variable of the caller's environment or of .env, or null if it is not set.</summary>
    public TextSource.Input? FindInput(string name, FileContext context) =>
        context.PublicValueOf(name) is { } value ? new TextSource.Input(name, value, _reads.GetValueOrDefault(name, [])) : null;

    /// <summary>Joins the values of a document, for a search of the variables that it references.</summary>
    public static string TextOf(YamlNode document) => string.Join('\n', ScalarsOf(document).Select(text => text.Value));

    /// <summary>Returns the values in a map or a list, at any depth.</summary>
    public static IEnumerable<YamlText> ScalarsOf(YamlNode? node) =>
        node switch
        {
            YamlMap map => map.Entries.SelectMany(entry => ScalarsOf(entry.Value)),
            YamlList list => list.Items.SelectMany(ScalarsOf),
            YamlText { IsNull: false } text => [text],
            _ => [],
        };

    /// <inheritdoc cref="SecretExtractor.KeyOf"/>
    public string KeyOf(string name, string value) => _secrets.KeyOf(name, value);

    /// <inheritdoc cref="SecretExtractor.KeyForMissingValue"/>
    public string KeyForMissingValue(string name)
    {
        _unset.Add(name);
        return _secrets.KeyForMissingValue(name);
    }

    /// <summary>
    /// Collects the secrets of all services in advance, because a secret may also appear inside other values. Variables with
    /// secret-like names are processed first, so that the secrets are stored under those names.
    /// </summary>
    public void CollectSecrets(IEnumerable<(string Name, ComposeSection Settings)> services)
    {
        var found = new List<(string Name, Action Seal)>();
        var readFiles = new HashSet<string>(StringComparer.Ordinal);
        foreach (var (name, settings) in services)
        {
            Separators()
                .Split($"{name} {PublicText(settings.Peek("image"))} {PublicText(settings.Peek("container_name"))}")
                .ToList()
                .ForEach(_secrets.AddPublicValue);
            found.AddRange(
                EnvironmentPairsOf(settings)
                    .Where(pair => pair.Length == 2)
                    .Select(pair => (pair[0], (Action)(() => Seal(pair[0], pair[1]))))
            );
            found.AddRange(
                ServiceVariable
                    .EnvFilesOf(settings, this)
                    .Where(file => readFiles.Add(file.Path))
                    .SelectMany(file =>
                        EnvFile
                            .Read(_environment.File(file.Path) ?? "", Main.PublicValueOf)
                            .Where(variable => variable.Value is not null)
                            .Select(variable => (variable.Name, (Action)(() => Seal(variable, file.Path))))
                    )
            );
        }

        found.OrderByDescending(variable => SecretNames.LooksSecret(variable.Name)).ToList().ForEach(variable => variable.Seal());
    }

    private IEnumerable<string[]> EnvironmentPairsOf(ComposeSection service) =>
        service.Peek("environment") switch
        {
            YamlMap map => map.Entries.Select(entry => new[] { entry.Key.Value, PublicText(entry.Value) }),
            YamlList list => list.Items.Select(item => PublicText(item).Split('=', 2)),
            _ => [],
        };

    /// <summary>
    /// Expands the variables in a value, with placeholders in place of secrets. Unset variables cause no warning.
    /// </summary>
    private string PublicText(YamlNode? node) =>
        Fill(node, node is null ? Main.PublicValueOf : SourceAt(node.At).PublicValueOf, (_, name) =>
            Variable(ClusterVariables.Prefix + name)
        );

    /// <inheritdoc cref="SecretExtractor.AddNotes"/>
    public void NoteSecrets(string text, Action<string, string> addNote)
    {
        if (_notesEachSecret)
        {
            _secrets.AddNotes(text, addNote);
        }
    }

    /// <inheritdoc cref="SecretExtractor.ReferencedIn"/>
    public IReadOnlyDictionary<string, string> SecretsIn(string component) => _secrets.ReferencedIn(component);

    /// <summary>
    /// Interpolates the variables in a YAML scalar. Unset variables become empty strings. Returns an empty string if the YAML
    /// node is not a scalar.
    /// </summary>
    public string Interpolate(YamlNode? node) =>
        Fill(node, node is null ? ValueOf : SourceAt(node.At).ValueOf, EmptyWithNote, EmptyWithRefusal);

    /// <summary>Returns the text of a scalar with a <see cref="Variable"/> placeholder for each variable.</summary>
    public string Unfilled(YamlNode? node) => Fill(node, Variable, (_, name) => Variable(name));

    /// <summary>
    /// Expands the variables in a value that is passed to an instance. A required variable that is not set becomes a reference to
    /// a cluster variable. If the project is only converted, not applied, this happens to every unset variable.
    /// </summary>
    public string ForInstance(YamlNode? node)
    {
        var filled = Fill(
            node,
            node is null ? Main.PublicValueOf : SourceAt(node.At).PublicValueOf,
            _environment.IsApplied ? EmptyWithNote : ClusterVariableFor,
            ClusterVariableFor
        );
        filled = _secrets.ReplaceKnownSecrets(filled);
        NoteSecrets(filled, (name, advice) => _notes.Add(node!.At, name, advice));
        return filled;

        string ClusterVariableFor(YamlText text, string name)
        {
            var key = KeyForMissingValue(name);
            if (!IsInCluster(key))
            {
                _notes.Add(
                    text.At,
                    name,
                    $"the variable has no value. Set it with 'pryvd var set {Scope}{key}=VALUE' (for a password, use "
                        + $"--secret {key}=@FILE), or set it in the file .env and import again"
                );
            }

            return Variable(ClusterVariables.Prefix + key);
        }
    }

    /// <summary>
    /// Like <see cref="ForInstance"/>, but also replaces secrets embedded in the text, as in a command argument.
    /// </summary>
    public string ForArgument(YamlNode? node)
    {
        var filled = ReplaceSecrets(ForInstance(node));
        NoteSecrets(filled, (name, advice) => _notes.Add(node!.At, name, advice));
        return filled;
    }

    /// <summary>
    /// Interpolates a value that is neither a command nor an environment variable, such as a label. Secrets are replaced by
    /// placeholders, and unset variables become empty.
    /// </summary>
    public string FillWithoutSecrets(YamlNode node)
    {
        Interpolate(node);
        return _secrets.ReplaceKnownSecrets(Fill(node, SourceAt(node.At).PublicValueOf, (_, _) => ""));
    }

    /// <summary>Replaces a command argument with a cluster variable if it follows a secret option such as --password.</summary>
    public string SealOptionValue(string option, string argument) => _secrets.SealOptionValue(option, argument);

    /// <summary>Replaces the secrets in a string from the compose project with references to cluster variables.</summary>
    public string ReplaceSecrets(string text) => _secrets.ReplaceSecrets(text);

    /// <summary>
    /// Returns a placeholder for a variable. <see cref="ForComponent"/> later converts it to component file syntax.
    /// </summary>
    public static string Variable(string name) => $"{Open}{name}{Close}";

    /// <summary>Whether the text is exactly one variable placeholder.</summary>
    public static bool IsVariable(string text) =>
        text.StartsWith(Open) && text.IndexOf(Close, StringComparison.Ordinal) == text.Length - 1;

    public static bool HasVariable(string text) => text.Contains(Open);

    /// <summary>Returns the distinct names of the placeholders in a text.</summary>
    public static IReadOnlyList<string> NamesIn(string text) =>
        [
            .. Regex
                .Matches(text, AnyVariable, RegexOptions.CultureInvariant)
                .Select(found => found.Value[1..^1])
                .Distinct(StringComparer.Ordinal),
        ];

    /// <summary>Converts a text to component file syntax, where <c>${NAME}</c> is a variable.</summary>
    public static string ForComponent(string text)
    {
        // An unclosed "${" needs escaping only if a variable follows it. That variable's closing brace would otherwise be taken
        // as the end of the "${".
        var end = text.LastIndexOf(Close) + 1;
        return (Placeholders.Escape(text[..end] + "}")[..^1] + Placeholders.Escape(text[end..]))
            .Replace($"{Open}", "${", StringComparison.Ordinal)
            .Replace(Close, '}');
    }

    /// <summary>Converts a text with cluster variable placeholders to a Liquid template.</summary>
    public static string ForTemplate(string text) =>
        Braces()
            .Replace(text, """{{ "{" }}""")
            .Replace($"{Open}{ClusterVariables.Prefix}", "{{ var[\"", StringComparison.Ordinal)
            .Replace($"{Close}", "\"] }}", StringComparison.Ordinal);

    // Matches the braces that would start a Liquid tag or expression.
    [GeneratedRegex(@"\{(?=[{%\ue000])", RegexOptions.CultureInvariant)]
    private static partial Regex Braces();

    [GeneratedRegex("[^A-Za-z0-9_]+", RegexOptions.CultureInvariant)]
    private static partial Regex Separators();

    private string? NamespaceVariable(string name) =>
        _environment.NamespaceVariables.Contains(name) ? Variable(ClusterVariables.Prefix + name) : null;

    private bool IsInCluster(string key) =>
        _environment.StoredVariables.ContainsKey(key) || _environment.ClusterKeys.Contains(key);

    private string? PublicCallerValue(string name) =>
        _outside(name) is { } value ? _secrets.Seal(name, value, $"printenv {name}") : null;

    private string EmptyWithRefusal(YamlText text, string name)
    {
        if (NamespaceVariable(name) is null)
        {
            _notes.Refuse(text.At, $"the required variable {name} has no value; set it in the file .env or in your environment");
        }

        return EmptyWithNote(text, name);
    }

    private string EmptyWithNote(YamlText text, string name)
    {
        _unset.Add(name);
        var note =
            IsInCluster(name) || NamespaceVariable(name) is not null
                ? "the variable is left empty, as in compose, although the cluster has one of that name. Only 'environment' and 'command' "
                    + $"can use that one, as ${{{name}:?}}; otherwise set it in the file .env next to the compose file"
                : "the variable has no value and is left empty, as in compose. If a value is needed, set it in the file .env "
                    + "next to the compose file, and run this command again";
        _notes.Add(text.At, name, note);
        return "";
    }

    private void RefuseExpansion(SourcePosition at) =>
        _notes.Refuse(
            at,
            $"the variables expand to too much text (the limit is {ExpansionBudget.MaxCharacters} characters); put long values into files, and mount those"
        );

    private string Fill(
        YamlNode? node,
        Func<string, string?> valueOf,
        Func<YamlText, string, string> onUnset,
        Func<YamlText, string, string>? onRequiredUnset = null
    )
    {
        if (node is not YamlText { IsNull: false } text)
        {
            return "";
        }

        var filled = new Interpolation(
            valueOf,
            name => onUnset(text, name),
            _budget,
            name => (onRequiredUnset ?? onUnset)(text, name)
        ).Fill(text.Value);
        if (_budget.IsUsedUp)
        {
            RefuseExpansion(text.At);
        }

        return filled;
    }
}
