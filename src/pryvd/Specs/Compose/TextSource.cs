namespace Pryvd.Specs.Compose;

/// <summary>The variables and the base folder that apply to the values of one compose file.</summary>
/// <param name="Folder">The base of relative paths, itself relative to the project folder; empty for the project folder.</param>
/// <param name="ValueOf">Returns a variable's value, or null if it is not set.</param>
/// <param name="ShownOf">Returns the value that an instance gets for a variable, with secrets replaced.</param>
internal sealed record TextSource(string Folder, Func<string, string?> ValueOf, Func<string, string?> ShownOf)
{
    /// <summary>Converts a path to be relative to the project folder.</summary>
    public string Resolve(string path) => Folder.Length == 0 || path.Length == 0 || path[0] is '/' or '~' || path.Contains(':', StringComparison.Ordinal) ? path : Join(Folder, path);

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
        var kept = new List<string>();
        foreach (var part in path.Split('/').Where(part => part is not ("" or ".")))
        {
            if (part == ".." && kept.Count > 0 && kept[^1] != "..")
            {
                kept.RemoveAt(kept.Count - 1);
            }
            else if (part != ".." || !path.StartsWith('/'))
            {
                kept.Add(part);
            }
        }

        var rest = string.Join('/', kept);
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
    public static IEnumerable<string> Above(string path)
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

    public static bool IsBelow(string path, string folder) => folder switch
    {
        "." => path.StartsWith("./", StringComparison.Ordinal),
        "/" => path.Length > 1 && path[0] == '/',
        _ => path.StartsWith(folder + "/", StringComparison.Ordinal),
    };
}
