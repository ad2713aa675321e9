using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Locates system units and their drop-in files as systemd does (systemd.unit(5)).</summary>
internal static class UnitFolders
{
    private const StringComparison Exactly = StringComparison.Ordinal;
    private const string Template = "@.";

    /// <summary>A file in an earlier folder overrides one in a later folder.</summary>
    private static readonly string[] All = ["/etc/systemd/system", "/run/systemd/system", "/run/systemd/generator", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"];

    /// <summary>
    /// Returns the file of an installed unit, or of its template if it has none. Returns null if neither exists.
    /// </summary>
    /// <param name="unit">For example <c>app@blue.service</c>.</param>
    /// <param name="isFile">Tests whether a file exists.</param>
    public static string? Find(string unit, Func<string, bool> isFile) =>
        !unit.EndsWith(".service", Exactly) && !unit.EndsWith(".timer", Exactly) ? null : (from name in new[] { unit, TemplateOf(unit) }.OfType<string>() from folder in All select $"{folder}/{name}").FirstOrDefault(isFile);

    /// <summary>
    /// Returns the path of a unit that belongs to another unit: in systemd's search path if the other is installed there, or else
    /// next to it.
    /// </summary>
    /// <param name="unit">Name of the unit to find.</param>
    /// <param name="file">Path of the other unit.</param>
    public static string PlaceOf(string unit, string file, ComposeSurroundings around) =>
        (IsOfMachine(file) ? Find(unit, path => around.IsFile(path) == true) : null) ?? Paths.Beside(file, unit);

    /// <summary>
    /// Returns a unit's drop-in files in the order in which they apply: from next to the unit, or from the whole search path for
    /// an installed unit. For duplicate names, the first folder wins.
    /// </summary>
    /// <param name="unit">The unit name.</param>
    /// <param name="file">The unit's path.</param>
    public static IReadOnlyList<string> AdditionsTo(string unit, string file, ComposeSurroundings around)
    {
        var folders = IsOfMachine(file) ? All.Select(folder => folder + "/") : [Paths.Beside(file, "")];
        var found = from name in new[] { unit, TemplateOf(unit) }.OfType<string>()
                    from folder in folders
                    from path in around.FilesIn($"{folder}{name}.d")
                    where path.EndsWith(".conf", Exactly)
                    select path;
        return [.. found.DistinctBy(Paths.Last).OrderBy(Paths.Last, StringComparer.Ordinal)];
    }

    private static bool IsOfMachine(string file) => All.Contains(file[..Math.Max(0, file.LastIndexOf('/'))]);

    /// <summary>Returns the template of a unit, or null if the unit is not a template instance.</summary>
    public static string? TemplateOf(string unit) =>
        unit.IndexOf('@', Exactly) is > 0 and var sign && unit.LastIndexOf('.') is var dot && dot > sign + 1 ? unit[..sign] + Template + unit[(dot + 1)..] : null;
}
