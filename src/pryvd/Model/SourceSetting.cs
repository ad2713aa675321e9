namespace Pryvd.Model;

/// <summary>Where the leader asks for machines and how often (O1): the value of a variable <c>pryvd.discovery.NAME</c>.</summary>
public sealed record SourceSetting
{
    public const string Prefix = Settings.Prefix + "discovery.";

    public const int MaxSources = 32;

    /// <summary>The version of the cluster from which on there are sources.</summary>
    public const uint Since = 2;

    public required string Name { get; init; }

    public required SourceKind Kind { get; init; }

    /// <summary>A path, a URL, or the name of SRV records; of a command, the program and its arguments.</summary>
    public required IReadOnlyList<string> Place { get; init; }

    /// <summary>The name server as IP or IP:PORT; empty for those of the leader's machine.</summary>
    public required string Server { get; init; }

    public required int EveryMs { get; init; }

    /// <summary>The first that fits counts.</summary>
    public required IReadOnlyList<CommissionRule> Rules { get; init; }

    /// <summary>The version of its variable: another one is asked at once.</summary>
    public required long Version { get; init; }

    /// <summary>Whether a variable of this key is a source.</summary>
    public static bool IsKey(string key) => key.StartsWith(Prefix, StringComparison.Ordinal) && Names.IsName(key[Prefix.Length..]);
}

/// <summary>How a source of machines is asked.</summary>
public enum SourceKind
{
    File,
    Http,
    Dns,
    Command,
}
