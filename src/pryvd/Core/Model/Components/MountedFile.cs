namespace Pryvd.Model.Components;

/// <summary>One path in a folder that exists both in a checkout and in an instance's data. Each state is a fingerprint.</summary>
/// <param name="Sent">What a deploy has last sent.</param>
/// <param name="Fetched">What the checkout has fetched, or null if it has not, or has sent an edit of it since.</param>
internal sealed record MountedFile(string Local, string Sent, string? Fetched)
{
    public const string Folder = "folder";
    public const string Absent = "absent";

    /// <summary>The live state matters only for a local change, so the cost does not follow the live data.</summary>
    public bool IsChangedLocally => Local != Common;

    public bool HasRecord => Fetched is not null || Sent != Absent;

    private string Common => Fetched ?? Sent;

    public static string FingerprintOfFile(byte[] sha256, bool isExecutable) =>
        FingerprintOfFile(Convert.ToHexStringLower(sha256), isExecutable);

    public static string FingerprintOfFile(string sha256, bool isExecutable) => $"{(isExecutable ? "program" : "file")} {sha256}";

    public static string FingerprintOfLink(string? target) => $"link {target}";

    /// <summary>Whether the fingerprint is that of a regular file.</summary>
    public static bool IsFile(string fingerprint) =>
        fingerprint.StartsWith("file ", StringComparison.Ordinal) || IsProgram(fingerprint);

    public static bool IsProgram(string fingerprint) => fingerprint.StartsWith("program ", StringComparison.Ordinal);

    /// <summary>Returns the SHA-256 in the fingerprint of a file.</summary>
    public static string HashOf(string fingerprint) => fingerprint[(fingerprint.IndexOf(' ', StringComparison.Ordinal) + 1)..];

    public FileComparison Compare(string live)
    {
        if (!IsChangedLocally)
        {
            return FileComparison.NoLocalChange;
        }

        if (live == Local)
        {
            return FileComparison.Equal;
        }

        // Another checkout may have sent the file after this one fetched it.
        if (live == Common || (live != Absent && live == Sent))
        {
            return FileComparison.LocalChange;
        }

        if (Local == Sent && Sent != Absent)
        {
            return FileComparison.NoLocalChange;
        }

        return Sent != Absent && Fetched is null ? FileComparison.ConflictWithSent : FileComparison.Conflict;
    }
}

internal enum FileComparison
{
    /// <summary>The live file stays, and so does its deletion.</summary>
    NoLocalChange,

    /// <summary>Both sides have made the same change.</summary>
    Equal,

    /// <summary>Only the local file has changed, so it is sent.</summary>
    LocalChange,

    /// <summary>Both sides have changed a file that a deploy had sent.</summary>
    ConflictWithSent,

    /// <summary>Both sides have changed a file that the program had written.</summary>
    Conflict,
}
