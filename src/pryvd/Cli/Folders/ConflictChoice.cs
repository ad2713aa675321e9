using System.CommandLine;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Folders;

/// <summary>Which version wins in a file that has changed both in the checkout and in the cluster.</summary>
/// <param name="Prefer">local, cluster, or null to stop.</param>
internal sealed record ConflictChoice(string? Prefer)
{
    public static readonly ConflictChoice None = new(Prefer: null);

    public bool PrefersLocal => Prefer == "local";

    public bool PrefersCluster => Prefer == "cluster";

    public static Option<string> Option() =>
        Flags.OneOf("--prefer", "Which version wins in a mounted file that has changed on both sides", "local", "cluster");
}
