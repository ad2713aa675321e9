using System.Text.RegularExpressions;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Fields;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Interpolates the variables in a compose file, taking values first from the caller's environment and then from the <c>.env</c>
/// file.
/// </summary>
internal sealed partial class Texts
{
    public const string DefaultFile = ".env";

    private const string ProjectVariable = "COMPOSE_PROJECT_NAME";

    // Private-use characters that do not occur in normal text. They enclose the name of a variable that the cluster substitutes.
    private const char Open = '\ue000';
    private const char Close = '\ue001';

    /// <summary>A regular expression that matches the placeholders created by <see cref="Variable"/>.</summary>
    public const string AnyVariable = "\ue000[^\ue001]*\ue001";

    private readonly Func<string, string?> _outside;
    private readonly ComposeSurroundings _around;
    private readonly Dictionary<string, TextSource> _sources = new(StringComparer.Ordinal);
    private readonly SealedValues _sealed;
    private readonly Growth _growth = new();
    private readonly SortedSet<string> _unset = new(StringComparer.Ordinal);
    private readonly Notes _notes;
    private readonly bool _tellsEach;

    /// <summary>Creates the interpolator.</summary>
    /// <param name="tellsEach">Whether to add a note for each secret on how to set it.</param>
    public Texts(ComposeSurroundings around, Notes notes, bool tellsEach = true)
    {
        _tellsEach = tellsEach;
        _around = around;
        _sealed = new SealedValues(around);
        _outside = around.Variable;
        _notes = notes;
        var files = (around.Variable("COMPOSE_ENV_FILES") ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        Main = Within(new TextSource("", name => _outside(name) ?? OfProject(name), name => ShownOutside(name) ?? OfProject(name)), "", files.Length > 0 ? files : [DefaultFile]);
    }

    /// <summary>The context of the project's main file and its override files.</summary>
    public TextSource Main { get; }

    public string File => _notes.File;

    /// <summary>The project name, which is also available as a variable; empty until it is known.</summary>
    public string Project { get; set; } = "";

    /// <summary>
    /// The command-line option that scopes a variable to this component, which is where the cluster looks first.
    /// </summary>
    public string Scope => Project.Length > 0 ? $"--scope component/{Project} " : "";

    /// <summary>Referenced variables that have neither a value nor a default.</summary>
    public IReadOnlyCollection<string> Unset => _unset;

    /// <summary>Returns null if the variable is not set.</summary>
    public string? ValueOf(string name) => Main.ValueOf(name);

    /// <summary>Returns the value that an instance gets for a variable, or null if it is not set.</summary>
    /// <param name="at">Where the variable is referenced.</param>
    public string? ShownOf(string name, Place at) => SourceAt(at).ShownOf(name);

    /// <summary>Registers the context of a file.</summary>
    public void Add(string file, TextSource source) => _sources[file] = source;

    /// <summary>
    /// Derives a context with another base folder, and with env files that supply the variables that the outer context lacks.
    /// </summary>
    public TextSource Within(TextSource outer, string folder, IReadOnlyList<string> files)
    {
        if (files.Count == 0)
        {
            return outer with { Folder = folder };
        }

        var (values, shown) = (new Dictionary<string, string?>(StringComparer.Ordinal), new Dictionary<string, string?>(StringComparer.Ordinal));
        foreach (var file in files)
        {
            var text = _around.File(file) ?? "";
            EnvFile.Read(text, outer.ValueOf, before: values).ToList().ForEach(variable => values[variable.Name] = variable.Value);
            EnvFile.Read(text, outer.ShownOf, variable => Seal(variable, file), shown).ToList().ForEach(variable => shown[variable.Name] = variable.Value);
        }

        return new TextSource(folder, name => outer.ValueOf(name) ?? values.GetValueOrDefault(name), name => outer.ShownOf(name) ?? shown.GetValueOrDefault(name));
    }

    /// <summary>Converts a path to be relative to the main compose file.</summary>
    /// <param name="at">Where the path is written.</param>
    public string PathOf(string path, Place at) => SourceAt(at).Resolve(path);

    private TextSource SourceAt(Place at) => at.File is { } file ? _sources.GetValueOrDefault(file, Main) : Main;

    private string? OfProject(string name) => name == ProjectVariable && Project.Length > 0 ? Project : null;

    /// <summary>Returns the value that an instance gets for a variable from an env file, with secrets replaced.</summary>
    public string Seal(EnvFile.Variable variable, string file) =>
        _sealed.Seal(variable.Name, variable.Value!, variable.IsVerbatim ? $"sed -n s/^{variable.Name}=//p {file}" : null);

    /// <summary>Returns the value that an instance gets for a variable set in the compose file, with secrets replaced.</summary>
    public string Seal(string name, string value) => _sealed.Seal(name, value, null);

    /// <inheritdoc cref="SealedValues.KeyOf"/>
    public string KeyOf(string name, string value) => _sealed.KeyOf(name, value);

    /// <inheritdoc cref="SealedValues.Awaited"/>
    public string Awaited(string name)
    {
        _unset.Add(name);
        return _sealed.Awaited(name);
    }

    /// <summary>
    /// Collects the secrets of all services in advance, because they may also appear in other values. Variables named like
    /// secrets come first, so that their names are used everywhere.
    /// </summary>
    public void Learn(IEnumerable<(string Name, Section Settings)> services)
    {
        var found = new List<(string Name, Action Seal)>();
        foreach (var (name, settings) in services)
        {
            Separators().Split($"{name} {Shown(settings.Look("image"))} {Shown(settings.Look("container_name"))}").ToList().ForEach(_sealed.Know);
            found.AddRange(OwnOf(settings).Where(pair => pair.Length == 2).Select(pair => (pair[0], (Action)(() => Seal(pair[0], pair[1])))));
            found.AddRange(ServiceVariable.FilesOf(settings, this).SelectMany(file => EnvFile.Read(_around.File(file.Path) ?? "", Main.ShownOf).Where(variable => variable.Value is not null).Select(variable => (variable.Name, (Action)(() => Seal(variable, file.Path))))));
        }

        found.OrderByDescending(variable => SecretNames.Has(variable.Name)).ToList().ForEach(variable => variable.Seal());
    }

    private IEnumerable<string[]> OwnOf(Section service) => service.Look("environment") switch
    {
        YamlMap map => map.Entries.Select(entry => new[] { entry.Key.Value, Shown(entry.Value) }),
        YamlList list => list.Items.Select(item => Shown(item).Split('=', 2)),
        _ => [],
    };

    /// <summary>Interpolates a value with secrets replaced, without adding notes about unset variables.</summary>
    private string Shown(YamlNode? node) => Fill(node, node is null ? Main.ShownOf : SourceAt(node.At).ShownOf, (_, name) => Variable(ClusterVariables.Prefix + name));

    /// <inheritdoc cref="SealedValues.Tell"/>
    public void TellSecrets(string text, Action<string, string> note)
    {
        if (_tellsEach)
        {
            _sealed.Tell(text, note);
        }
    }

    /// <inheritdoc cref="SealedValues.In"/>
    public IReadOnlyDictionary<string, string> SecretsIn(string component) => _sealed.In(component);

    /// <summary>Interpolates a scalar. Returns empty for other nodes. Unset variables become empty.</summary>
    public string Of(YamlNode? node) => Fill(node, node is null ? ValueOf : SourceAt(node.At).ValueOf, Empty);

    /// <summary>Returns the text of a scalar with a <see cref="Variable"/> placeholder for each variable.</summary>
    public string Unfilled(YamlNode? node) => Fill(node, Variable, (_, name) => Variable(name));

    /// <summary>
    /// Interpolates a value for an instance. Unset required variables become cluster variables. When a component file is written
    /// instead of applied, all unset variables do.
    /// </summary>
    public string ForInstance(YamlNode? node)
    {
        var filled = Fill(node, node is null ? Main.ShownOf : SourceAt(node.At).ShownOf, _around.IsApplied ? Empty : OfCluster, OfCluster);
        filled = _sealed.Hidden(filled);
        TellSecrets(filled, (name, advice) => _notes.Add(node!.At, name, advice));
        return filled;

        string OfCluster(YamlText text, string name)
        {
            var key = Awaited(name);
            _notes.Add(text.At, name, $"has no value; set it with 'pryvd var set {Scope}{key}=VALUE' (for a password, use --secret {key}=@FILE), or set it in the file .env and import again");
            return Variable(ClusterVariables.Prefix + key);
        }
    }

    /// <summary>
    /// Like <see cref="ForInstance"/>, but also replaces secrets embedded in the text, as in a command argument.
    /// </summary>
    public string Among(YamlNode? node)
    {
        var filled = Within(ForInstance(node));
        TellSecrets(filled, (name, advice) => _notes.Add(node!.At, name, advice));
        return filled;
    }

    /// <summary>
    /// Interpolates a value outside commands and the environment, such as a label, with secrets replaced. Unset variables become
    /// empty.
    /// </summary>
    public string Kept(YamlNode node)
    {
        Of(node);
        return _sealed.Hidden(Fill(node, SourceAt(node.At).ShownOf, (_, _) => ""));
    }

    /// <summary>Replaces a command argument with a cluster variable if it follows a secret option such as --password.</summary>
    public string Behind(string option, string word) => _sealed.Behind(option, word);

    /// <summary>Replaces the secrets in a text of the project with cluster variables.</summary>
    public string Within(string text) => _sealed.Within(text);

    /// <summary>
    /// Returns the placeholder for an instance or cluster variable. <see cref="ForComponent"/> later converts it to component
    /// file syntax.
    /// </summary>
    public static string Variable(string name) => $"{Open}{name}{Close}";

    /// <summary>Whether the text is exactly one variable placeholder.</summary>
    public static bool IsVariable(string text) => text.StartsWith(Open) && text.IndexOf(Close, StringComparison.Ordinal) == text.Length - 1;

    public static bool HasVariable(string text) => text.Contains(Open);

    /// <summary>Returns the distinct names of the placeholders in a text.</summary>
    public static IReadOnlyList<string> NamesIn(string text) => [.. Regex.Matches(text, AnyVariable, RegexOptions.CultureInvariant).Select(found => found.Value[1..^1]).Distinct(StringComparer.Ordinal)];

    /// <summary>Converts a text to component file syntax, where <c>${NAME}</c> is a variable.</summary>
    public static string ForComponent(string text)
    {
        // An unclosed brace is harmless after the last variable. Before it, the variable's own brace would close it, so it must
        // be escaped.
        var end = text.LastIndexOf(Close) + 1;
        return (Placeholders.Escape(text[..end] + "}")[..^1] + Placeholders.Escape(text[end..])).Replace($"{Open}", "${", StringComparison.Ordinal).Replace(Close, '}');
    }

    /// <summary>Converts a text with cluster variable placeholders to a Liquid template.</summary>
    public static string ForTemplate(string text) =>
        Braces().Replace(text, """{{ "{" }}""").Replace($"{Open}{ClusterVariables.Prefix}", "{{ var[\"", StringComparison.Ordinal).Replace($"{Close}", "\"] }}", StringComparison.Ordinal);

    // Matches the braces that would start a Liquid tag or expression.
    [GeneratedRegex(@"\{(?=[{%\ue000])", RegexOptions.CultureInvariant)]
    private static partial Regex Braces();

    [GeneratedRegex("[^A-Za-z0-9_]+", RegexOptions.CultureInvariant)]
    private static partial Regex Separators();

    private string? ShownOutside(string name) => _outside(name) is { } value ? _sealed.Seal(name, value, $"printenv {name}") : null;

    private string Empty(YamlText text, string name)
    {
        _unset.Add(name);
        _notes.Add(text.At, name, "has no value and is left empty, as in compose; if it needs one, set it in the file .env next to the compose file, and run this command again");
        return "";
    }

    private string Fill(YamlNode? node, Func<string, string?> valueOf, Func<YamlText, string, string> withoutValue, Func<YamlText, string, string>? withoutNeeded = null) =>
        node is YamlText { IsNothing: false } text ? new Interpolation(valueOf, name => withoutValue(text, name), _growth, name => (withoutNeeded ?? withoutValue)(text, name)).Fill(text.Value) : "";
}
