using System.Text.RegularExpressions;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Extracts passwords and keys from a compose file, its related files and the importing user's environment. Component files are
/// shared and kept in git, so each secret is replaced with a cluster variable. A note tells the user how to set each variable.
/// </summary>
/// <param name="environment">Provides the secrets that the cluster already stores.</param>
internal sealed partial class SecretExtractor(ComposeEnvironment environment)
{
    /// <summary>
    /// Minimum length of a secret that is searched for in arbitrary text. A shorter secret could match unrelated text.
    /// </summary>
    private const int MinSearchLength = 6;

    /// <summary>
    /// A secret of at least this length is replaced wherever it occurs in a text, even inside a word. This applies only if the
    /// secret mixes letters with other characters.
    /// </summary>
    private const int MinUnambiguousLength = 8;

    private const int MaxNameLength = 200;

    private readonly Dictionary<string, (string Value, string Command)> _known = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _recognised = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Name, string Value), string> _keys = [];
    private readonly Dictionary<string, string> _byValue = new(StringComparer.Ordinal);
    private readonly ILookup<string, string> _storedKeysByValue = environment
        .StoredVariables.OrderBy(item => item.Key.Length)
        .ThenBy(item => item.Key, StringComparer.Ordinal)
        .ToLookup(item => item.Value, item => item.Key, StringComparer.Ordinal);
    private readonly IReadOnlyList<string> _currentKeys = environment.Versions is [var current, ..]
        ? [.. ClusterVariables.KeysOf(current).Concat(TemplateVariables.RequiredBy(current)).Order(StringComparer.Ordinal)]
        : [];
    private readonly Dictionary<string, string> _missingValueKeys = new(StringComparer.Ordinal);
    private readonly HashSet<string> _taken = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _numbers = new(StringComparer.Ordinal);
    private readonly HashSet<string> _publicValues = new(StringComparer.Ordinal);

    /// <summary>Returns the value with each secret in it replaced by a reference to a cluster variable.</summary>
    /// <param name="command">
    /// A shell command that prints the secret, or null if the user must supply the secret in a file.
    /// </param>
    public string Seal(string name, string value, string? command)
    {
        if (PublicVariableName().IsMatch(name))
        {
            AddPublicValue(value);
        }

        if (IsSwitch(value))
        {
            return value;
        }

        if (SecretNames.LooksSecret(name))
        {
            return Extract(name, value, command);
        }

        return SecretScanner.Replace(
            UrlPassword().Replace(value, password => Extract($"{name}_PASSWORD", password.Value, null)),
            (setting, secret) => Reference($"{name}_{setting}", secret)
        );
    }

    /// <summary>Whether a value is empty, or a word such as 'true' or 'off'.</summary>
    public static bool IsSwitch(string value) => Flag().IsMatch(value);

    /// <summary>Replaces the secrets in a command or configuration text with cluster variables.</summary>
    public string ReplaceSecrets(string text) => SecretScanner.Replace(ReplaceKnownSecrets(text), Reference);

    /// <inheritdoc cref="ComposeInterpolator.SealOptionValue"/>
    public string SealOptionValue(string option, string word) =>
        SecretScanner.IsSecretArgument(option, word) ? Reference(option.TrimStart('-'), word) : word;

    /// <summary>
    /// Registers a value that is not secret, such as a user name. If a password happens to have the same value, only the password
    /// itself is treated as a secret.
    /// </summary>
    public void AddPublicValue(string word) => _publicValues.Add(word);

    private string Reference(string name, string value) =>
        _byValue.TryGetValue(value, out var key)
            ? ComposeInterpolator.Variable(ClusterVariables.Prefix + key)
            : Extract(name, value, null);

    /// <summary>
    /// Replaces a secret with a cluster variable. A value that already references a variable is left unchanged.
    /// </summary>
    private string Extract(string name, string value, string? command) =>
        ComposeInterpolator.HasVariable(value)
            ? value
            : ComposeInterpolator.Variable(ClusterVariables.Prefix + KeyOf(name, value, command));

    /// <summary>Returns the name of the cluster variable that stores a secret.</summary>
    /// <param name="command">A shell command that prints the secret, or null if the user must put the secret into a file.</param>
    public string KeyOf(string name, string value, string? command = null)
    {
        var baseName = Sanitize(name);
        if (!_keys.TryGetValue((baseName, value), out var key))
        {
            key = _storedKeysByValue[value]
                .FirstOrDefault(known =>
                    IsVariantOf(known, baseName) && !_missingValueKeys.ContainsValue(known) && !IsOfNamespace(known)
                ) ?? AllocateKey(baseName, isNew: true);
            _taken.Add(key);
            _known[key] = (
                value,
                command is null
                    ? $"'pryvd var set --secret --string {key}=@FILE', with a file that contains only the value"
                    : $"'{command} | pryvd var set --secret --string {key}=-'"
            );
            _keys[(baseName, value)] = key;
            if (!SealedKeys.Includes(key))
            {
                _byValue.TryAdd(value, key);
                _recognised[key] = value;
            }
        }

        return key;
    }

    /// <summary>
    /// Reserves a cluster variable for a value that the import cannot read, and returns its name. The user must then set it. If
    /// the current version already uses a variable for this value, that one is reused.
    /// </summary>
    public string KeyForMissingValue(string name)
    {
        if (!_missingValueKeys.TryGetValue(name, out var key))
        {
            var baseName = Sanitize(name);
            key = _missingValueKeys[name] = _currentKeys.FirstOrDefault(known =>
                IsVariantOf(known, baseName) && !_taken.Contains(known)
            ) ?? AllocateKey(baseName, isNew: false);
            _taken.Add(key);
        }

        return key;
    }

    /// <summary>Whether the key is the base name, with or without a numeric suffix.</summary>
    private static bool IsVariantOf(string key, string baseName) =>
        key.StartsWith(baseName, StringComparison.Ordinal) && NumericSuffix().IsMatch(key[baseName.Length..]);

    /// <summary>A secret of the project must not hide the namespace's variable of the same name.</summary>
    private bool IsOfNamespace(string key) => environment.NamespaceVariables.Contains(key);

    private static string Sanitize(string name) => InvalidCharacters().Replace(Model.Clip.To(name, MaxNameLength), "_");

    /// <summary>
    /// Returns an unused variable name, adding a numeric suffix if needed. The suffix is needed when different files or versions
    /// assign different values to the same name.
    /// </summary>
    /// <param name="isNew">
    /// Whether the variable gets a new value. If so, names that the cluster already stores are skipped.
    /// </param>
    private string AllocateKey(string name, bool isNew)
    {
        var key = name;
        while ((isNew && IsOfNamespace(key)) || !_taken.Add(key) || (isNew && environment.StoredVariables.ContainsKey(key)))
        {
            _numbers[name] = _numbers.GetValueOrDefault(name, 1) + 1;
            key = $"{name}_{_numbers[name]}";
        }

        return key;
    }

    /// <summary>Replaces the already known secrets wherever they appear in a text.</summary>
    public string ReplaceKnownSecrets(string text)
    {
        foreach (
            var (key, value) in _recognised
                .Where(secret => secret.Value.Length > 0 && text.Contains(secret.Value, StringComparison.Ordinal))
                .OrderByDescending(secret => secret.Value.Length)
        )
        {
            text = Regex.Replace(
                text,
                $"{ComposeInterpolator.AnyVariable}|{PatternFor(value)}",
                match =>
                    ComposeInterpolator.HasVariable(match.Value)
                        ? match.Value
                        : ComposeInterpolator.Variable(ClusterVariables.Prefix + key),
                RegexOptions.CultureInvariant
            );
        }

        return text;
    }

    /// <summary>
    /// Returns the regular expression that finds a secret in text. An ordinary word matches only where a value is expected:
    /// alone, quoted, or after a separator or option. A secret that is short, or that also occurs as a public value such as a
    /// user name, matches only as -pSECRET.
    /// </summary>
    private string PatternFor(string value)
    {
        if (value.Length < MinSearchLength || _publicValues.Contains(value))
        {
            return $@"(?<=(?:^|\s)-p){Regex.Escape(value)}(?![\w-]|\.\w)";
        }

        if (value.Length >= MinUnambiguousLength && value.Any(char.IsAsciiLetter) && !value.All(char.IsAsciiLetter))
        {
            return Regex.Escape(value);
        }

        return $@"(?:(?<=^|[""'=:@])|(?<=(?:^|\s)--?[\w-]+ ?)){Regex.Escape(value)}(?![\w-]|\.\w)";
    }

    /// <summary>Returns the secrets that a component file references, with their values.</summary>
    public IReadOnlyDictionary<string, string> ReferencedIn(string component) =>
        _known
            .Where(secret => component.Contains($"${{{ClusterVariables.Prefix}{secret.Key}}}", StringComparison.Ordinal))
            .ToDictionary(secret => secret.Key, secret => secret.Value.Value, StringComparer.Ordinal);

    /// <summary>Returns the command that stores all secrets of a file in the cluster, each scoped to its component.</summary>
    /// <param name="files">The file paths. A name with spaces, such as "standard input", is not a path and becomes "-".</param>
    public static string Command(params IReadOnlyList<string> files)
    {
        var arguments = string.Join(' ', files.Select(file => file.Contains(' ', StringComparison.Ordinal) ? "-" : file));
        return $"'pryvd component import {arguments} --secrets | pryvd var import -'";
    }

    /// <summary>For each secret that a text references, tells the user how to set the secret.</summary>
    /// <param name="text">Text from a component file.</param>
    /// <param name="addNote">Receives the secret's name and the advice.</param>
    /// <param name="how">Tells the user how to set the secrets. If null, each secret's own shell command is shown.</param>
    public void AddNotes(string text, Action<string, string> addNote, string? how = null)
    {
        foreach (
            var (key, (_, command)) in _known.Where(secret =>
                text.Contains(ComposeInterpolator.Variable(ClusterVariables.Prefix + secret.Key), StringComparison.Ordinal)
            )
        )
        {
            addNote(
                key,
                $"looks like a secret, so it was omitted from the file; {how ?? $"set it in the cluster with {command}"}"
            );
        }
    }

    [GeneratedRegex(@"(?<=://[^/\s:@]*:)[^/\s@]+(?=@)", RegexOptions.CultureInvariant)]
    private static partial Regex UrlPassword();

    [GeneratedRegex("^(|true|false|yes|no|on|off|null|none|[01])$", RegexOptions.CultureInvariant | RegexOptions.IgnoreCase)]
    private static partial Regex Flag();

    // Matches the names of variables that hold non-secret values, such as user, database and host names.
    [GeneratedRegex("(USER|NAME|LOGIN|DB|DATABASE|SCHEMA|HOST)$", RegexOptions.CultureInvariant | RegexOptions.IgnoreCase)]
    private static partial Regex PublicVariableName();

    // Matches the numeric suffix that is added when several secrets have the same variable name.
    [GeneratedRegex("^(_[0-9]+)?$", RegexOptions.CultureInvariant)]
    private static partial Regex NumericSuffix();

    [GeneratedRegex("[^A-Za-z0-9._-]+", RegexOptions.CultureInvariant)]
    private static partial Regex InvalidCharacters();
}
