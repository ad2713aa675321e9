namespace Pryvd.Specs.Compose;

/// <summary>The variables and the base folder that apply while one compose file is read.</summary>
/// <param name="Folder">The base folder for relative paths, relative to the project folder; empty for the project folder
/// itself.</param>
/// <param name="ValueOf">Returns a variable's value, or null if it is not set.</param>
/// <param name="PublicValueOf">Returns a variable's value with secrets replaced by placeholders.</param>
internal sealed record FileContext(string Folder, Func<string, string?> ValueOf, Func<string, string?> PublicValueOf)
{
    /// <summary>Converts a path to be relative to the project folder.</summary>
    public string Resolve(string path) =>
        Folder.Length == 0 || path.Length == 0 || path[0] is '/' or '~' || path.Contains(':', StringComparison.Ordinal)
            ? path
            : Join(Folder, path);

    /// <summary>
    /// Joins and normalizes two paths. A result within the project folder keeps a leading ./ if the input has one.
    /// </summary>
    public static string Join(string folder, string path) => folder.Length == 0 ? path : ProjectPath.Clean($"{folder}/{path}");
}

/// <summary>Path operations on strings, without accessing the disk.</summary>
internal static class ProjectPath
{
    /// <summary>
    /// Normalizes a path: ./a/../b/ becomes ./b, and a//b becomes a/b. A path that leaves the folder starts with ../
    /// </summary>
    public static string Clean(string path)
    {
        var segments = new List<string>();
        foreach (var segment in path.Split('/').Where(segment => segment is not ("" or ".")))
        {
            if (segment == ".." && segments.Count > 0 && segments[^1] != "..")
            {
                segments.RemoveAt(segments.Count - 1);
            }
            else if (segment != ".." || !path.StartsWith('/'))
            {
                segments.Add(segment);
            }
        }

        var rest = string.Join('/', segments);
        if (path.StartsWith('/'))
        {
            return $"/{rest}";
        }

        var keepsDot = path[0] == '.' && !rest.StartsWith("..", StringComparison.Ordinal);
        if (rest.Length == 0)
        {
            return ".";
        }

        return keepsDot ? $"./{rest}" : rest;
    }

    /// <summary>Returns the folders that contain a path, nearest first.</summary>
    public static IEnumerable<string> Ancestors(string path)
    {
        for (var end = path.LastIndexOf('/'); end > 0; end = path.LastIndexOf('/', end - 1))
        {
            yield return path[..end];
        }

        if (path.Length > 1 && path[0] == '/')
        {
            yield return "/";
        }
    }

    public static bool IsBelow(string path, string folder) =>
        folder switch
        {
            "." => path.StartsWith("./", StringComparison.Ordinal),
            "/" => path.Length > 1 && path[0] == '/',
            _ => path.StartsWith(folder + "/", StringComparison.Ordinal),
        };
}
