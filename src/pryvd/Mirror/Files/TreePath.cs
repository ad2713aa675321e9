namespace Pryvd.Mirror.Files;

/// <summary>Paths within a mirrored folder, such as "a/b". The empty path is the folder itself.</summary>
internal static class TreePath
{
    /// <summary>Files that were opened with O_TMPFILE have such a name on the standby, until they are linked or closed.</summary>
    public const string UnnamedPrefix = ".pryvd-unnamed-";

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
