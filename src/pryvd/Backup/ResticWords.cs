using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>What restic says, as operators of a cluster need it.</summary>
internal static partial class ResticWords
{
    private const int LastWords = 400;

    /// <summary>The file that each place has. It may be missing, or the place does not answer.</summary>
    private const string NoConfig = "unable to open config file: ";

    private const string NoPlace = "unable to open repository at ";

    private const string Locked = "already locked";

    /// <summary>Of folders, of servers that are reached by sftp, and of buckets.</summary>
    private static readonly string[] Refusals = ["read-only file system", "operation not permitted", "permission denied", "access denied", "accessdenied", "403 forbidden"];

    /// <summary>It was told to end.</summary>
    private const string Told = "signal ";

    private const string SomeUnread = "at least one source file could not be read";

    /// <summary>errno of a file that is not there, and how Go words it.</summary>
    private const int NotThere = 2;

    private const string NotThereText = "no such file or directory";

    /// <summary>In place of bytes of a name that are no text.</summary>
    private const char NoText = '\uFFFD';

    private static readonly (string Said, Func<string, string> Meaning)[] Known =
    [
        ("wrong password", place => $"The key does not open the backups at {place}. Take the one that 'pryvd backup setup' printed."),
        (Locked, place => $"Somebody else works on {place} just now. Try again in a while; 'restic unlock' removes a lock whose owner is gone."),
        ("no space left on device", place => $"The disk is full. Free some space at {place}, or on this machine."),
        ("Insufficient Storage", place => $"The server of {place} is full. Free some space there."),
        ("StorageFull", place => $"The server of {place} is full. Free some space there."),
    ];

    /// <summary>The reason of a failure, and the remedy where it is known.</summary>
    public static string Explain(string errors, string place)
    {
        var last = Last(errors);
        return Explained(errors, place) is { } known ? known
            : IsMissing(errors) ? $"There are no backups at {place}. If it is a folder of another machine, look whether it is mounted here; 'pryvd backup setup' makes a new place."
            : Unopened(errors) is { } reason ? Unreachable(place, reason)
            : last.Length == 0 ? $"restic was ended before it was done with {place}."
            : $"restic failed at {place}: {BackupSettings.Masked(last)}";
    }

    private static string? Explained(string errors, string place) =>
        Array.Find(Known, item => errors.Contains(item.Said, StringComparison.OrdinalIgnoreCase)).Meaning?.Invoke(place);

    /// <summary>Whether a line says that nobody can write to the place: not even the lock with which all else begins.</summary>
    public static bool IsReadOnly(string line) => line.Contains("<lock/", StringComparison.Ordinal) && Array.Exists(Refusals, refusal => line.Contains(refusal, StringComparison.OrdinalIgnoreCase));

    /// <summary>Whether a line says that the backup will lack a file. Errors of the scan, which only counts files for the progress, say nothing of that.</summary>
    public static bool IsUnread(string line) => Message(line, "error") is { } message && message.TryGetProperty("during", out var during) && during.ValueEquals("archival") && !IsVanished(line);

    /// <summary>Whether a line says that a file of the repository could not be deleted.</summary>
    public static bool IsDeletionRefused(string line) => line.StartsWith("unable to remove ", StringComparison.Ordinal);

    public static bool IsLocked(string errors) => errors.Contains(Locked, StringComparison.Ordinal);

    /// <summary>Whether the place answers and has no backups.</summary>
    public static bool IsMissing(string errors) => After(NoConfig, errors) is { } reason && NotThereWords().IsMatch(reason);

    /// <summary>What is said of a place of which nobody knows whether it has backups.</summary>
    public static string Unreachable(string place, string reason) =>
        $"{place} cannot be reached: {BackupSettings.Masked(reason)}. Its backups may all be there: look whether it runs and whether this machine gets to it, and try again.";

    /// <summary>What is said of one that was waited for in vain.</summary>
    public static string Silent(string errors, string place, TimeSpan patience) =>
        Explained(errors, place) ?? Unreachable(place, $"no answer within {patience.TotalSeconds:0.#} s{(Last(errors) is { Length: > 0 } last ? $" ({last})" : "")}");

    private static string? Unopened(string errors) => After(NoConfig, errors) ?? (errors.Contains(NoPlace, StringComparison.Ordinal) ? Last(errors) : null);

    /// <summary>The rest of a line; null where nothing says so.</summary>
    private static string? After(string words, string errors) =>
        errors.IndexOf(words, StringComparison.Ordinal) is >= 0 and var at ? errors[(at + words.Length)..].Split('\n')[0].Trim() : null;

    /// <summary>Each kind of place has its own words for a file that is not there.</summary>
    [GeneratedRegex(@"no such (file|key|bucket|container)|not exist|doesn't exist|not found|(\(|: )404\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex NotThereWords();

    /// <summary>The end of what it said, on one line.</summary>
    public static string Last(string errors)
    {
        var line = string.Join(" | ", errors.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Distinct(StringComparer.Ordinal));
        return line[Math.Max(0, line.Length - LastWords)..];
    }

    /// <summary>What one of its lines on errors says to people; null for nothing.</summary>
    public static string? Said(string line) => line.Contains(SomeUnread, StringComparison.Ordinal) || line.StartsWith(Told, StringComparison.Ordinal) || IsVanished(line) ? null
        : Message(line, "exit_error") is { } end && end.TryGetProperty("message", out var last) ? last.GetString()
        : Message(line, "error") is { } message && message.TryGetProperty("error", out var error) && error.ValueKind == JsonValueKind.Object ? error.TryGetProperty("message", out var text) ? text.GetString()
            : error.Number("Err") is > 0 and var code && message.TryGetProperty("item", out var item) ? $"{item.GetString()}: {Marshal.GetPInvokeErrorMessage((int)code)}"
            : line
        : line;

    /// <summary>
    /// Whether somebody deleted a file meanwhile. A backup of data in use lacks such files, as it would a second later. Up to 0.17.0 restic prints the error
    /// of the system, or of a folder nothing at all; from 0.17.1 on its text.
    /// </summary>
    private static bool IsVanished(string line) =>
        Message(line, "error") is { } message && message.TryGetProperty("error", out var error) && error.ValueKind == JsonValueKind.Object
        && (error.Number("Err") == NotThere
            || (error.TryGetProperty("message", out var text) && text.GetString()!.EndsWith(NotThereText, StringComparison.Ordinal))
            || (!error.EnumerateObject().Any() && message.TryGetProperty("item", out var item) && item.GetString() is { } path && !path.Contains(NoText, StringComparison.Ordinal) && !Path.Exists(path)));

    /// <summary>The first version that leaves out what has only zeros when it writes files.</summary>
    private static readonly Version Sparse = new(0, 15);

    private static readonly Version IgnoringChanges = new(0, 12);

    /// <param name="version">What <c>restic version</c> prints.</param>
    public static bool WritesSparse(string version) => IsFrom(Sparse, version);

    /// <summary>Whether it can leave the time out of account that the kernel sets.</summary>
    public static bool CanIgnoreChanges(string version) => IsFrom(IgnoringChanges, version);

    private static bool IsFrom(Version first, string version) => version.Split(' ') is [_, var number, ..] && Version.TryParse(number.Split('-', '+')[0], out var known) && known >= first;

    /// <summary>A line of JSON of one type; null for any other line.</summary>
    public static JsonElement? Message(string line, string type)
    {
        try
        {
            using var document = JsonDocument.Parse(line);
            return document.RootElement is { ValueKind: JsonValueKind.Object } root && root.TryGetProperty("message_type", out var found) && found.ValueEquals(type) ? root.Clone() : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>A number that may be left out, as restic does with zeros.</summary>
    public static double Number(this JsonElement message, string name) => message.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.Number ? value.GetDouble() : 0;
}
