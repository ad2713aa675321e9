namespace Pryvd.Model;

/// <summary>
/// A discovery source: where and how often the leader polls for a list of machines. Stored in a <c>pryvd.discovery.NAME</c>
/// variable.
/// </summary>
public sealed record SourceSetting
{
    public const string Prefix = Settings.Prefix + "discovery.";

    public const int MaxSources = 32;

    public required string Name { get; init; }

    public required SourceKind Kind { get; init; }

    /// <summary>A path, a URL, an SRV record name, or a command's executable and arguments.</summary>
    public required IReadOnlyList<string> Location { get; init; }

    /// <summary>The name server as IP or IP:PORT, or empty to use the resolvers of the leader's machine.</summary>
    public required string Server { get; init; }

    public required int IntervalMs { get; init; }

    /// <summary>
    /// The rules that automatically assign a group and tags to discovered machines. The first matching rule applies.
    /// </summary>
    public required IReadOnlyList<CommissionRule> Rules { get; init; }

    /// <summary>
    /// The version of the variable that defines this discovery source. A version change triggers an immediate poll.
    /// </summary>
    public required long Version { get; init; }

    /// <summary>Returns true if the variable key defines a discovery source.</summary>
    public static bool IsKey(string key) =>
        key.StartsWith(Prefix, StringComparison.Ordinal) && Names.IsName(key[Prefix.Length..]);
}

/// <summary>How a discovery source is queried for its list of machines.</summary>
public enum SourceKind
{
    File,
    Http,
    Dns,
    Command,
}
