using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Locates system units and their drop-in files as systemd does (systemd.unit(5)).</summary>
internal static class UnitFolders
{
    private const StringComparison Ordinal = StringComparison.Ordinal;
    private const string Template = "@.";

    /// <summary>
    /// The folders in which systemd looks for units. A file in an earlier folder overrides one in a later folder.
    /// </summary>
    private static readonly string[] SearchPath =
    [
        "/etc/systemd/system",
        "/run/systemd/system",
        "/run/systemd/generator",
        "/usr/local/lib/systemd/system",
        "/usr/lib/systemd/system",
        "/lib/systemd/system",
    ];

    /// <summary>
    /// Returns the path of an installed unit file, falling back to the unit's template. Returns null if neither exists.
    /// </summary>
    /// <param name="unit">For example <c>app@blue.service</c>.</param>
    /// <param name="isFile">Tests whether a file exists.</param>
    public static string? Find(string unit, Func<string, bool> isFile) =>
        !unit.EndsWith(".service", Ordinal) && !unit.EndsWith(".timer", Ordinal)
            ? null
            : (
                from name in new[] { unit, TemplateOf(unit) }.OfType<string>()
                from folder in SearchPath
                select $"{folder}/{name}"
            ).FirstOrDefault(isFile);

    /// <summary>
    /// Returns the path of a related unit, such as a service's timer. If the given unit file is installed, systemd's search path
    /// is searched. Otherwise only the file's own folder is searched.
    /// </summary>
    /// <param name="unit">Name of the companion unit.</param>
    /// <param name="file">Path of the unit being imported.</param>
    public static string FindCompanion(string unit, string file, ComposeEnvironment environment) =>
        (IsInSearchPath(file) ? Find(unit, path => environment.IsFile(path) == true) : null) ?? Paths.Sibling(file, unit);

    /// <summary>
    /// Returns a unit's drop-in files in the order in which they apply. For an installed unit, the whole search path is scanned;
    /// otherwise only the unit's folder. For duplicate names, the first folder wins.
    /// </summary>
    /// <param name="unit">The unit name.</param>
    /// <param name="file">The unit's path.</param>
    public static IReadOnlyList<string> DropInsOf(string unit, string file, ComposeEnvironment environment)
    {
        var folders = IsInSearchPath(file) ? SearchPath.Select(folder => folder + "/") : [Paths.Sibling(file, "")];
        var found =
            from name in new[] { unit, TemplateOf(unit) }.OfType<string>()
            from folder in folders
            from path in environment.FilesIn($"{folder}{name}.d")
            where path.EndsWith(".conf", Ordinal)
            select path;
        return [.. found.DistinctBy(Paths.FileName).OrderBy(Paths.FileName, StringComparer.Ordinal)];
    }

    private static bool IsInSearchPath(string file) => SearchPath.Contains(file[..Math.Max(0, file.LastIndexOf('/'))]);

    /// <summary>Returns the template of a unit, or null if the unit is not a template instance.</summary>
    public static string? TemplateOf(string unit) =>
        unit.IndexOf('@', Ordinal) is > 0 and var sign && unit.LastIndexOf('.') is var dot && dot > sign + 1
            ? unit[..sign] + Template + unit[(dot + 1)..]
            : null;
}
