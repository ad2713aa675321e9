using System.Buffers;
using System.Text;
using System.Text.Json;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Hides variable values in messages by replacing each value with the original text from the component file. This is necessary
/// because a value may be a secret, and any user of the machine can read the messages. Every message that quotes a command, an
/// environment or program output must pass through this class.
/// </summary>
public sealed class Redactor
{
    /// <summary>A redactor that replaces nothing, for programs that use no variables.</summary>
    public static readonly Redactor None = new(() => []);

    /// <summary>Shorter values are not redacted, because they would match in too many messages.</summary>
    private const int MinValueLength = 3;

    private const int MaxShortLength = 7;
    private const int MaxWordLength = 12;

    /// <summary>
    /// A message shorter than this is assumed not to have been truncated, so it cannot end with a partial secret.
    /// </summary>
    private const int MinTruncatedLength = 499;

    /// <summary>Maps each value to its replacement, longest value first. Built on first use.</summary>
    private readonly Lazy<IReadOnlyDictionary<string, string>> _replacements;

    private readonly Lazy<SearchValues<string>> _values;

    private Redactor(Func<IEnumerable<KeyValuePair<string, string>>> written)
    {
        _replacements = new(() =>
            new OrderedDictionary<string, string>(
                written()
                    .Where(item => item.Key.Trim().Length >= MinValueLength && item.Key != item.Value)
                    .OrderByDescending(item => item.Key.Length),
                StringComparer.Ordinal
            )
        );
        _values = new(() => SearchValues.Create([.. _replacements.Value.Keys], StringComparison.Ordinal));
    }

    /// <summary>Creates a redactor for a component.</summary>
    /// <param name="environment">The environment used to interpolate the spec.</param>
    /// <param name="configuration">The variables and secrets used to interpolate the spec.</param>
    public static Redactor Create(
        ComponentSpec spec,
        IReadOnlyDictionary<string, string> environment,
        Configuration configuration
    ) =>
        new(() =>
        {
            var written = PlaceholdersOf(configuration.Secrets);
            foreach (
                var text in ClusterVariables
                    .ExpandableStrings(spec)
                    .Where(text => Placeholders.NamesIn(text).Any(name => IsVariable(name, spec)))
            )
            {
                var filled = StartRequestBuilder.Interpolate(text, environment, configuration.Values);
                if (!IsOrdinary(filled) || !Placeholders.NamesIn(text).All(IsSealed))
                {
                    written[filled] = text;
                }
            }

            return written;
        });

    /// <param name="secrets">The name of each secret, by its value as JSON.</param>
    internal static Redactor Create(IEnumerable<KeyValuePair<string, string>> secrets) => new(() => PlaceholdersOf(secrets));

    /// <summary>Returns the redacted message. Redact before truncating, so that no fragment of a secret value remains.</summary>
    public string Redact(string message)
    {
        var builder = new StringBuilder();
        var done = 0;
        for (int at; (at = message.AsSpan(done).IndexOfAny(_values.Value)) >= 0; )
        {
            var start = done + at;
            var found = _replacements.Value.First(item => message.AsSpan(start).StartsWith(item.Key, StringComparison.Ordinal));
            builder.Append(message, done, at).Append(found.Value);
            done = start + found.Key.Length;
        }

        var redacted = builder.Append(message, done, message.Length - done).ToString();
        return message.Length < MinTruncatedLength ? redacted : RedactTruncatedValue(redacted);
    }

    /// <summary>
    /// Redacts a partial value at the end of a message, which occurs when a program or container engine truncates its output.
    /// </summary>
    private string RedactTruncatedValue(string message)
    {
        foreach (var (filled, written) in _replacements.Value)
        {
            for (var length = Math.Min(filled.Length - 1, message.Length); length > MinValueLength; length--)
            {
                if (message.AsSpan().EndsWith(filled.AsSpan(0, length), StringComparison.Ordinal))
                {
                    return $"{message[..^length]}{written}";
                }
            }
        }

        return message;
    }

    private static Dictionary<string, string> PlaceholdersOf(IEnumerable<KeyValuePair<string, string>> secrets)
    {
        var written = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (json, name) in secrets)
        {
            foreach (var fragment in Fragments(json).Where(fragment => !IsSealed(name) || !IsOrdinary(fragment)))
            {
                written[fragment] = $"${{{name}}}";
            }
        }

        return written;
    }

    private static bool IsSealed(string name) =>
        ClusterVariables.IsName(name) && SealedKeys.Includes(name[ClusterVariables.Prefix.Length..]);

    /// <summary>Whether a setting is short or one lower-case word, like 8080 or production, and would match unrelated text.</summary>
    private static bool IsOrdinary(string value) =>
        value.Length <= MaxShortLength || (value.Length <= MaxWordLength && value.All(char.IsAsciiLetterLower));

    private static bool IsVariable(string name, ComponentSpec spec) =>
        ClusterVariables.IsName(name)
        || (spec.Environment.TryGetValue(name, out var value) && Placeholders.NamesIn(value).Any(ClusterVariables.IsName));

    /// <summary>
    /// Splits a secret into pieces that are redacted separately. A program may print only one line of a multi-line key, or only
    /// one value of a map.
    /// </summary>
    private static IEnumerable<string> Fragments(string json)
    {
        using var document = JsonDocument.Parse(json);
        List<string> values = [ExtraVar.Unquote(json), .. ScalarValues(document.RootElement)];
        return
        [
            .. values
                .Concat(
                    values.SelectMany(text =>
                        text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                    )
                )
                .Distinct(StringComparer.Ordinal),
        ];
    }

    private static IEnumerable<string> ScalarValues(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Object => value.EnumerateObject().SelectMany(item => ScalarValues(item.Value)),
            JsonValueKind.Array => value.EnumerateArray().SelectMany(ScalarValues),
            JsonValueKind.String => [value.GetString()!],
            JsonValueKind.Number => [value.GetRawText()],
            _ => [],
        };
}
