using System.Text.Json;
using Pryvd.Model;
using Pryvd.Specs.Yaml;

namespace Pryvd.Discovery;

/// <summary>
/// Parses a list of machines. The text format has one line <c>NAME [ADDRESS] [KEY=VALUE...]</c> per machine, and <c>#</c> starts
/// a comment. The JSON format is a list of objects with <c>name</c>, <c>address</c> and <c>tags</c>. Invalid entries are skipped,
/// and the first one is reported.
/// </summary>
public static class MachineList
{
    /// <summary>Maximum size of a machine list in bytes. Longer lists are truncated.</summary>
    public const int MaxBytes = 1 << 20;

    private static readonly char[] Blanks = [' ', '\t', '\r'];

    /// <param name="bytes">The list. Bytes beyond <see cref="MaxBytes"/> are ignored.</param>
    public static DiscoveryResult Read(ReadOnlySpan<byte> bytes)
    {
        var isTruncated = bytes.Length > MaxBytes;
        bytes = isTruncated ? bytes[..(bytes[..MaxBytes].LastIndexOf((byte)'\n') + 1)] : bytes;
        var (text, error) = FileText.Decode(bytes);
        if (text is null)
        {
            return DiscoveryResult.Failed($"the list {error}");
        }

        if (text.AsSpan().TrimStart() is not ['[' or '{', ..])
        {
            return Collect(ReadLines(text), isTruncated);
        }

        return isTruncated
            ? DiscoveryResult.Failed($"the list has more than {MaxBytes} bytes, which is the limit for JSON")
            : ReadJson(text);
    }

    /// <summary>Skips invalid entries, duplicates, and entries beyond the limit.</summary>
    public static DiscoveryResult Collect(IEnumerable<(Machine? Machine, string Problem)> found, bool isTruncated = false)
    {
        var machines = new Dictionary<string, Machine>(StringComparer.Ordinal);
        var error = "";
        foreach (var (listed, fault) in found)
        {
            if (machines.Count == MachineSource.MaxMachines)
            {
                isTruncated = true;
                break;
            }

            // A machine joins under its lowercase host name, regardless of how the list spells it.
            var machine = listed is null ? null : listed with { Name = listed.Name.ToLowerInvariant() };
            var wrong = machine is null
                ? fault
                : machine.Validate()
                    ?? (
                        machines.TryAdd(machine.Name, machine)
                            ? ""
                            : $"machine {machine.Name} is listed twice; the first entry is used"
                    );
            error = error.Length > 0 ? error : wrong;
        }

        return new DiscoveryResult(
            [.. machines.Values],
            isTruncated
                ? $"the list is too long: only its first {machines.Count} machines are used (limits: "
                    + $"{MachineSource.MaxMachines} machines, {MaxBytes >> 20} MiB); split it over several sources"
                : error
        );
    }

    private static IEnumerable<(Machine? Machine, string Problem)> ReadLines(string text)
    {
        var number = 0;
        foreach (var line in text.Split('\n'))
        {
            number++;
            var tokens = line.Split(Blanks, StringSplitOptions.RemoveEmptyEntries)
                .TakeWhile(word => !word.StartsWith('#'))
                .ToArray();
            if (tokens.Length > 0)
            {
                yield return ReadLine(tokens, number);
            }
        }
    }

    private static (Machine? Machine, string Problem) ReadLine(string[] tokens, int line)
    {
        var hasAddress = tokens.Length > 1 && !tokens[1].Contains('=', StringComparison.Ordinal);
        var tags = tokens.Skip(hasAddress ? 2 : 1).ToList();
        if (tags.FirstOrDefault(tag => tag.IndexOf('=', StringComparison.Ordinal) <= 0) is { } invalid)
        {
            return (
                null,
                $"line {line} has '{Clip.To(invalid, 64)}' instead of a KEY=VALUE tag; the format is NAME [ADDRESS] [KEY=VALUE...]"
            );
        }

        var machine = new Machine(
            tokens[0],
            hasAddress ? tokens[1] : "",
            TagSet.From(tags.Select(tag => tag.Split('=', 2)).Select(pair => KeyValuePair.Create(pair[0], pair[1])))
        );
        return machine.Validate() is { } error ? (null, $"line {line}: {error}") : (machine, "");
    }

    private static DiscoveryResult ReadJson(string text)
    {
        try
        {
            using var document = JsonDocument.Parse(
                text,
                new JsonDocumentOptions { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip }
            );
            var list = document.RootElement;
            return list.ValueKind == JsonValueKind.Array
                ? Collect([.. list.EnumerateArray().Select(ReadItem)])
                : DiscoveryResult.Failed(
                    """the list is a JSON object; expected an array such as [{"name": "n4", "address": "10.0.0.4", "tags": {"disk": "ssd"}}]"""
                );
        }
        catch (JsonException fault)
        {
            return DiscoveryResult.Failed($"the list is not valid JSON: see line {fault.LineNumber + 1}");
        }
        catch (InvalidOperationException)
        {
            // The string contains an unpaired UTF-16 surrogate, which JSON can encode but which is not valid Unicode.
            return DiscoveryResult.Failed("the list has a string that is not valid Unicode");
        }
    }

    private static (Machine? Machine, string Problem) ReadItem(JsonElement item, int position)
    {
        if (item.ValueKind == JsonValueKind.String)
        {
            return (new Machine(item.GetString()!, "", TagSet.Empty), "");
        }

        if (
            item.ValueKind != JsonValueKind.Object
            || !TryText(item, "name", out var name)
            || name.Length == 0
            || !TryText(item, "address", out var address)
            || !TryTags(item, out var tags)
        )
        {
            return (
                null,
                $"entry {position + 1} is not a valid machine; it needs a 'name', and may have an 'address' and 'tags' with string values"
            );
        }

        return (new Machine(name, address, tags), "");
    }

    /// <summary>
    /// A missing or null property yields an empty string. Returns false for any other value that is not a string.
    /// </summary>
    private static bool TryText(JsonElement item, string name, out string text)
    {
        text = "";
        if (!item.TryGetProperty(name, out var field) || field.ValueKind == JsonValueKind.Null)
        {
            return true;
        }

        text = field.ValueKind == JsonValueKind.String ? field.GetString()! : "";
        return field.ValueKind == JsonValueKind.String;
    }

    private static bool TryTags(JsonElement item, out TagSet tags)
    {
        tags = TagSet.Empty;
        if (!item.TryGetProperty("tags", out var field) || field.ValueKind == JsonValueKind.Null)
        {
            return true;
        }

        if (
            field.ValueKind != JsonValueKind.Object
            || field
                .EnumerateObject()
                .Any(tag => tag.Value.ValueKind is JsonValueKind.Object or JsonValueKind.Array or JsonValueKind.Null)
        )
        {
            return false;
        }

        tags = TagSet.From(field.EnumerateObject().Select(tag => KeyValuePair.Create(tag.Name, tag.Value.ToString())));
        return true;
    }
}
