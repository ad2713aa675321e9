using System.Net;

namespace EndToEnd.Harness;

/// <summary>
/// The environment in which a daemon runs. The default is a loopback address and a subfolder of the test cluster's folder.
/// </summary>
public sealed record Habitat
{
    public static readonly Habitat Plain = new();

    /// <summary>A wrapper command that executes the daemon, such as nsenter with its arguments.</summary>
    public IReadOnlyList<string> CommandPrefix { get; init; } = [];

    public IReadOnlyDictionary<string, string> Environment { get; init; } = new Dictionary<string, string>();

    /// <summary>The daemon's address and port. Defaults to a free port on its loopback address.</summary>
    public IPEndPoint? Listen { get; init; }

    /// <summary>
    /// The address to bind to, if it differs from <see cref="Listen"/>: the wildcard address, for a machine whose addresses may
    /// change.
    /// </summary>
    public IPEndPoint? Bound { get; init; }

    /// <summary>The parent folder of the daemon's data, such as the mount point of a separate disk.</summary>
    public string? Disk { get; init; }
}
