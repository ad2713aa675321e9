namespace Pryvd.Mirror.Files;

/// <summary>Paths within a mirrored folder, such as "a/b". The empty path is the folder itself.</summary>
internal static class TreePath
{
    /// <summary>A scrub leaves out every name with this start, because old standbys have unnamed files without the random part.</summary>
    public const string ReservedPrefix = ".pryvd-unnamed-";

    /// <summary>
    /// Files that were opened with O_TMPFILE have such a name on the standby, until they are linked or closed. The random part keeps
    /// it apart from the names of services.
    /// </summary>
    public const string UnnamedPrefix = ReservedPrefix + "9c41e7b2d05a4f68b3d7-";

    public static string Join(string folder, string name) => folder.Length == 0 ? name : $"{folder}/{name}";

    public static bool IsUnnamed(string path) => path.StartsWith(UnnamedPrefix, StringComparison.Ordinal);

    /// <exception cref="InvalidDataException">The path could lead out of the folder.</exception>
    public static string[] Names(string path) => path.Length == 0 ? [] : Array.ConvertAll(path.Split('/'), RequireName);

    public static (string Folder, string Name) Split(string path)
    {
        var slash = path.LastIndexOf('/');
        return slash <= 0 ? ("", RequireName(path)) : (path[..slash], RequireName(path[(slash + 1)..]));
    }

    private static string RequireName(string name) =>
        name is "" or "." or ".." || name.Length > 255 || name.AsSpan().ContainsAny('\0', '/')
            ? throw new InvalidDataException("a path contains an invalid name")
            : name;
}
