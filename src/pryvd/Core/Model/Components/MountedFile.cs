namespace Pryvd.Model.Components;

/// <summary>
/// One path in a folder that exists both in a checkout and in an instance's data. Each state is a fingerprint, or null if the
/// path does not exist.
/// </summary>
/// <param name="Sent">What a deploy has last sent.</param>
/// <param name="Fetched">What the checkout has fetched, unless a deploy has sent an edit of it since.</param>
internal sealed record MountedFile(string Local, string? Sent, string? Fetched)
{
    public const string Folder = "folder";

    public static string FingerprintOfFile(byte[] sha256, bool isExecutable) =>
        $"{(isExecutable ? "program" : "file")} {Convert.ToHexStringLower(sha256)}";

    public static string FingerprintOfLink(string? target) => $"link {target}";

    /// <param name="readLive">Called only for a local change, so that the cost does not follow the live data.</param>
    public FileComparison Compare(Func<string?> readLive)
    {
        if (Local == (Fetched ?? Sent))
        {
            return FileComparison.NoLocalChange;
        }

        var live = readLive();
        if (live == Local)
        {
            return FileComparison.Equal;
        }

        // Another checkout may have sent the file after this one fetched it.
        if (live == (Fetched ?? Sent) || (live is not null && live == Sent))
        {
            return FileComparison.LocalChange;
        }

        if (Local == Sent)
        {
            return FileComparison.NoLocalChange;
        }

        return Sent is not null && Fetched is null ? FileComparison.ConflictWithSent : FileComparison.Conflict;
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
