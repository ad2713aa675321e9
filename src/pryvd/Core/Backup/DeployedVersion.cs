using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Backup;

/// <summary>The version of a project that was deployed when its data was saved. It is stored as a tag.</summary>
/// <param name="SinceMs">When the version was deployed.</param>
public sealed record DeployedVersion(long Number, long SinceMs)
{
    public const string TagPrefix = "pryvd-version:";

    public string Tag => FormattableString.Invariant($"{TagPrefix}{Number}@{SinceMs}");

    /// <summary>A database holds the data of its whole project, so the result is the project's version, not its own.</summary>
    public static DeployedVersion? Find(ComponentTables running, string component) =>
        running.Components.GetValueOrDefault(Project.NameOf(running, component)) is { } project
            ? new DeployedVersion(project.Version, running.Versions.Find(project.Name, project.Version)?.TimeMs ?? 0)
            : null;

    /// <param name="text">The tag without its prefix.</param>
    public static DeployedVersion? Parse(string? text) =>
        text?.Split('@') is [var first, var second]
        && long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var sinceMs)
            ? new DeployedVersion(number, sinceMs)
            : null;
}
