using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>Parses restic's output and turns its errors into messages for cluster operators.</summary>
internal static partial class ResticOutput
{
    private const int MaxTailLength = 400;

    /// <summary>Restic's error when the repository's config file is missing or the repository does not respond.</summary>
    private const string NoConfig = "unable to open config file: ";

    private const string NoRepository = "unable to open repository at ";

    private const string Locked = "already locked";

    public const string LockExpiry = "The lock of a machine that went down ends after 7 to 30 minutes.";

    /// <summary>Error texts that indicate a denied write to a folder, SFTP server or bucket.</summary>
    private static readonly string[] AccessErrors =
    [
        "read-only file system",
        "operation not permitted",
        "permission denied",
        "access denied",
        "accessdenied",
        "403 forbidden",
    ];

    /// <summary>Prefix of the line that restic prints when a signal stops it.</summary>
    private const string SignalPrefix = "signal ";

    private const string ClearLine = "\e[2K";

    private const string SomeUnreadable = "at least one source file could not be read";

    /// <summary>The errno value ENOENT.</summary>
    private const int NotFoundErrno = 2;

    private const string NotFoundText = "no such file or directory";

    /// <summary>The character that replaces any bytes of a file name that are not valid UTF-8.</summary>
    private const char ReplacementCharacter = '\uFFFD';

    private static readonly (string Fragment, Func<string, string> Meaning)[] KnownErrors =
    [
        ("wrong password", location =>
            $"The key does not match the backups at {location}. Use the key that 'pryvd backup setup' printed."
        ),
        (Locked, location => $"Another process is using {location}. Try again later. {LockExpiry}"),
        ("Host key verification failed", location =>
            $"The server of {location} does not have the expected host key. If you know that the key was replaced, run "
            + "'pryvd backup setup --ssh-host-key FINGERPRINT'."
        ),
        ("no space left on device", location => $"The disk is full. Free some space at {location}, or on this machine."),
        ("Insufficient Storage", location => $"The server of {location} is full. Free space on that server."),
        ("StorageFull", location => $"The server of {location} is full. Free space on that server."),
    ];

    /// <summary>Returns the cause of a failure and, if known, the remedy.</summary>
    public static string Explain(string errors, string location)
    {
        var last = Tail(errors);
        if (Explained(errors, location) is { } known)
        {
            return known;
        }

        if (IsMissing(errors))
        {
            return $"There are no backups at {location}. If it is a network folder, check that it is mounted on this "
                + "machine; 'pryvd backup setup' creates a new repository.";
        }

        if (OpenError(errors) is { } reason)
        {
            return Unreachable(location, reason);
        }

        return last.Length == 0
            ? $"restic was terminated while it was using {location}."
            : $"restic failed at {location}: {BackupSettings.MaskPasswords(last)}";
    }

    private static string? Explained(string errors, string location) =>
        Array
            .Find(KnownErrors, item => errors.Contains(item.Fragment, StringComparison.OrdinalIgnoreCase))
            .Meaning?.Invoke(location);

    /// <summary>
    /// Returns whether an error line says that restic cannot write its lock file, meaning that the repository is read-only.
    /// </summary>
    public static bool IsReadOnly(string line) => line.Contains("<lock/", StringComparison.Ordinal) && IsDenied(line);

    /// <summary>
    /// Whether an output line reports a file that will be missing from the backup. Errors from restic's scan phase are ignored,
    /// because the scan only counts files for the progress display.
    /// </summary>
    public static bool IsUnreadableFile(string line) =>
        Message(line, "error") is { } message
        && message.TryGetProperty("during", out var during)
        && during.ValueEquals("archival")
        && !IsVanished(line);

    /// <summary>Whether a line says that a file of the repository could not be deleted.</summary>
    public static bool IsDeletionRefused(string line) =>
        line.StartsWith("unable to remove ", StringComparison.Ordinal)
        || (line.StartsWith("Remove(<", StringComparison.Ordinal) && IsDenied(line) && !IsReadOnly(line));

    private static bool IsDenied(string line) =>
        Array.Exists(AccessErrors, pattern => line.Contains(pattern, StringComparison.OrdinalIgnoreCase));

    /// <summary>Whether restic failed before it had a lock.</summary>
    public static bool IsBeforeLock(string errors) => IsLocked(errors) || OpenError(errors) is not null;

    public static bool IsLockLeft(string errors) => errors.Contains("error while unlocking", StringComparison.Ordinal);

    /// <summary>Whether the ssh of an SFTP repository has exited. Restic starts no other, but keeps its lock and retries.</summary>
    public static bool IsDisconnected(string line) =>
        line.Contains("retrying after", StringComparison.Ordinal) && line.EndsWith(": connection lost", StringComparison.Ordinal);

    public static bool IsLocked(string errors) => errors.Contains(Locked, StringComparison.Ordinal);

    /// <summary>Whether an error line says that data of a backup is missing from the repository, or has changed there.</summary>
    public static bool IsDamage(string line) =>
        DamagePattern().IsMatch(line) || (After("Load(<data/", line) is { } reason && NotFoundPattern().IsMatch(reason));

    public static string Damaged(string errors, string location) =>
        $"The backups at {location} are damaged. Run 'pryvd backup create' to store the current data again, and then "
        + $"'pryvd backup verify'. restic said: {BackupSettings.MaskPasswords(Tail(errors))}";

    [GeneratedRegex(
        "packs from index missing|index is not complete|pack size does not match|not found in (the )?(repository|index)"
            + "|unknown blob|ciphertext verification failed|invalid data returned|wrong data returned",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
    )]
    private static partial Regex DamagePattern();

    /// <summary>Returns whether the location responds but contains no repository.</summary>
    public static bool IsMissing(string errors) =>
        (After(NoConfig, errors) is { } reason && NotFoundPattern().IsMatch(reason)) || IsBucketMissing(errors);

    /// <summary>Restic 0.18 takes a missing bucket for a temporary error, and retries for 15 minutes.</summary>
    public static bool IsBucketMissing(string errors) =>
        After("Stat(<config/", errors)?.Contains("bucket does not exist", StringComparison.Ordinal) == true;

    /// <summary>Returns the message for an unreachable repository, whose backups may still be intact.</summary>
    public static string Unreachable(string location, string reason) =>
        $"{location} cannot be reached: {BackupSettings.MaskPasswords(reason)}. The backups may be intact: check that "
        + "the server is running and reachable from this machine, and try again.";

    /// <summary>Returns the error message for a backup repository that did not respond in time.</summary>
    public static string ExplainTimeout(string errors, string location, TimeSpan timeout) =>
        Explained(errors, location)
        ?? Unreachable(
            location,
            $"no answer within {timeout.TotalSeconds:0.#} s{(Tail(errors) is { Length: > 0 } last ? $" ({last})" : "")}"
        );

    private static string? OpenError(string errors) =>
        After(NoConfig, errors) ?? (errors.Contains(NoRepository, StringComparison.Ordinal) ? Tail(errors) : null);

    /// <summary>Returns the rest of the line after the given text, or null if the text does not occur.</summary>
    private static string? After(string prefix, string errors) =>
        errors.IndexOf(prefix, StringComparison.Ordinal) is >= 0 and var at
            ? errors[(at + prefix.Length)..].Split('\n')[0].Trim()
            : null;

    /// <summary>Matches the "file not found" errors of the various storage backends.</summary>
    [GeneratedRegex(
        @"no such (file|key|bucket|container)|not exist|doesn't exist|not found|(\(|: )404\b",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
    )]
    private static partial Regex NotFoundPattern();

    [GeneratedRegex(@"retrying after \S+")]
    private static partial Regex RetryDelayPattern();

    /// <summary>Restic follows some errors with a stack trace, which would push the cause out of the message.</summary>
    [GeneratedRegex(@"^((github\.com/restic/|github\.com/spf13/|golang\.org/|main\.|runtime\.)\S+|\t\S+\.(go|s):\d+)$")]
    private static partial Regex StackFramePattern();

    /// <summary>Returns the end of the error output as one line.</summary>
    public static string Tail(string errors)
    {
        var line = string.Join(
            " | ",
            errors
                .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                .DistinctBy(error => RetryDelayPattern().Replace(error, ""), StringComparer.Ordinal)
        );
        return line[Math.Max(0, line.Length - MaxTailLength)..];
    }

    /// <summary>Extracts the readable message from a line of error output. Returns null if the line should be ignored.</summary>
    public static string? ErrorText(string line)
    {
        line = line.Replace(ClearLine, "", StringComparison.Ordinal);
        if (
            line.Contains(SomeUnreadable, StringComparison.Ordinal)
            || line.StartsWith(SignalPrefix, StringComparison.Ordinal)
            || IsVanished(line)
            || StackFramePattern().IsMatch(line)
        )
        {
            return null;
        }

        if (Message(line, "exit_error") is { } end && end.TryGetProperty("message", out var last))
        {
            return last.GetString();
        }

        if (
            Message(line, "error") is not { } message
            || !message.TryGetProperty("error", out var error)
            || error.ValueKind != JsonValueKind.Object
        )
        {
            return line;
        }

        if (error.TryGetProperty("message", out var text))
        {
            return text.GetString();
        }

        var code = error.Number("Err");
        return code > 0 && message.TryGetProperty("item", out var item)
            ? $"{item.GetString()}: {Marshal.GetPInvokeErrorMessage((int)code)}"
            : line;
    }

    /// <summary>
    /// Whether the error is about a file that was deleted during the backup. Such errors are harmless. Their format depends on
    /// the restic version. Up to 0.17.0, restic prints the errno value, or no detail at all for a folder. From 0.17.1, it prints
    /// the error text.
    /// </summary>
    private static bool IsVanished(string line) =>
        Message(line, "error") is { } message
        && message.TryGetProperty("error", out var error)
        && error.ValueKind == JsonValueKind.Object
        && (
            error.Number("Err") == NotFoundErrno
            || (
                error.TryGetProperty("message", out var text)
                && text.GetString()!.EndsWith(NotFoundText, StringComparison.Ordinal)
            )
            || (
                !error.EnumerateObject().Any()
                && message.TryGetProperty("item", out var item)
                && item.GetString() is { } path
                && !path.Contains(ReplacementCharacter, StringComparison.Ordinal)
                && !Path.Exists(path)
            )
        );

    /// <summary>The first restic version that can restore sparse files.</summary>
    private static readonly Version Sparse = new(0, 15);

    private static readonly Version IgnoringChanges = new(0, 12);

    /// <param name="version">The output of <c>restic version</c>.</param>
    public static bool WritesSparse(string version) => IsAtLeast(Sparse, version);

    /// <summary>Returns whether this restic version can ignore a file's ctime.</summary>
    public static bool CanIgnoreChanges(string version) => IsAtLeast(IgnoringChanges, version);

    public static bool ListsFeatures(string version) => IsAtLeast(new Version(0, 17), version);

    public static bool RepairsPacks(string version) => IsAtLeast(new Version(0, 17), version);

    private static bool IsAtLeast(Version first, string version) =>
        version.Split(' ') is [_, var number, ..] && Version.TryParse(number.Split('-', '+')[0], out var known) && known >= first;

    /// <summary>Parses a JSON line with the given message type. Returns null for any other line.</summary>
    public static JsonElement? Message(string line, string type)
    {
        try
        {
            using var document = JsonDocument.Parse(line);
            return
                document.RootElement is { ValueKind: JsonValueKind.Object } root
                && root.TryGetProperty("message_type", out var found)
                && found.ValueEquals(type)
                ? root.Clone()
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Reads a numeric property. Returns 0 if it is missing, because restic omits zeros.</summary>
    public static double Number(this JsonElement message, string name) =>
        message.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.Number ? value.GetDouble() : 0;
}
