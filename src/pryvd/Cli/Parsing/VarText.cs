using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pryv.V1;

namespace Pryvd.Cli.Parsing;

/// <summary>Turns KEY=VALUE into an assignment. A value is JSON if it parses as JSON, else a string.</summary>
internal static class VarText
{
    /// <summary>Whether the value's type is detected automatically or forced to string or JSON.</summary>
    public enum ValueMode
    {
        Guess,
        Text,
        Json,
    }

    /// <summary>Maximum size of a value in bytes, which matches the daemon's limit.</summary>
    public const int MaxValueBytes = 1 << 20;

    private static readonly JsonDocumentOptions _strict = new() { AllowDuplicateProperties = false };

    /// <summary>Encodes the text as a JSON string.</summary>
    public static string Quote(string text) => JsonValue.Create(text).ToJsonString();

    /// <summary>Parses KEY=VALUE arguments. The values @FILE and - (standard input) are replaced by their content.</summary>
    public static async Task<IReadOnlyList<VarAssignment>> Read(
        IReadOnlyList<string> pairs,
        ValueMode mode,
        Terminal terminal,
        CancellationToken stop
    )
    {
        var split = Pairs.Distinct(pairs, "").ToList();
        if (split.Count(pair => pair.Value == "-") > 1)
        {
            throw CliException.Usage("Two variables cannot both be read from standard input; give one of them as KEY=@FILE.");
        }

        var assignments = new List<VarAssignment>();
        foreach (var (key, value) in split)
        {
            var text = await Content(key, value, terminal, stop);
            assignments.Add(new VarAssignment { Key = key, Json = ToJson(key, text, mode) });
        }

        return assignments;
    }

    /// <summary>
    /// Parses the variables that are given to the init, join and commission commands. Returns a map from each key to its value as
    /// JSON text.
    /// </summary>
    public static async Task<IReadOnlyDictionary<string, string>> ReadMap(
        string[]? pairs,
        Terminal terminal,
        CancellationToken stop
    ) =>
        (await Read(pairs ?? [], ValueMode.Guess, terminal, stop)).ToDictionary(
            assignment => assignment.Key,
            assignment => assignment.Json
        );

    /// <summary>Converts a value to JSON text.</summary>
    public static string ToJson(string key, string text, ValueMode mode)
    {
        if (mode == ValueMode.Text)
        {
            return Quote(text);
        }

        try
        {
            using var document = JsonDocument.Parse(text, _strict);
            return Compact(document.RootElement);
        }
        catch (JsonException e) when (mode == ValueMode.Json)
        {
            throw CliException.Usage(
                $"The value of '{key}' is not valid JSON (line {e.LineNumber + 1}, byte {e.BytePositionInLine + 1}).",
                "omit --json to set a string, and check the shell's quoting: 'key={\"a\": 1}'"
            );
        }
        catch (JsonException)
        {
            return Quote(text);
        }
    }

    private static string Compact(JsonElement value)
    {
        using var bytes = new MemoryStream();
        using (var writer = new Utf8JsonWriter(bytes))
        {
            value.WriteTo(writer);
        }

        return Encoding.UTF8.GetString(bytes.GetBuffer(), 0, (int)bytes.Length);
    }

    private static async Task<string> Content(string key, string value, Terminal terminal, CancellationToken stop)
    {
        if (value == "-")
        {
            return WithoutLastNewline(await BoundedText.FromStream(terminal.In, "standard input", MaxValueBytes, stop));
        }

        return value.StartsWith('@') ? WithoutLastNewline(await FromFile(key, value[1..], stop)) : value;
    }

    private static async Task<string> FromFile(string key, string path, CancellationToken stop) =>
        path == ""
            ? throw CliException.Usage($"'{key}=@' names no file.", "to set the text '@', write it as JSON: 'key=\"@\"'")
            : await BoundedText.FromFile(path, MaxValueBytes, stop);

    // Removes the final newline, which editors and 'echo' append but which is not meant to be part of the value.
    private static string WithoutLastNewline(string text)
    {
        if (text.EndsWith("\r\n", StringComparison.Ordinal))
        {
            return text[..^2];
        }

        return text.EndsWith('\n') ? text[..^1] : text;
    }
}
