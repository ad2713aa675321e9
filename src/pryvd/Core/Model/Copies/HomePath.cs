using Pryvd.Model.Components;

namespace Pryvd.Model.Copies;

/// <summary>Translates a path as a program sees it into a path within its instance's data folder.</summary>
public static class HomePath
{
    /// <summary>The file that tells pryvd whose data a folder has. It belongs to that folder, and not to the data.</summary>
    internal const string MarkerName = ".pryvd-home";

    /// <summary>Splits a path into its names, without empty ones and dots.</summary>
    public static string[] Split(string path) => [.. path.Split('/').Where(name => name is not ("" or "."))];

    public static bool IsValid(string path) => !path.Contains('\0', StringComparison.Ordinal) && !Split(path).Contains("..");

    /// <summary>Returns the path for a container. The innermost volume wins.</summary>
    public static string ForContainer(Assignment program, string path)
    {
        var names = Split(path);
        var volume = program
            .Spec.Folders.Select(folder => (Mount: Split(folder.Key), Name: folder.Value))
            .Where(folder => names.AsSpan().StartsWith(folder.Mount))
            .OrderBy(folder => folder.Mount.Length)
            .LastOrDefault();
        if (volume.Name is not null)
        {
            return string.Join('/', names[volume.Mount.Length..].Prepend(volume.Name));
        }

        return string.Join('/', program.Parent is null ? names : [SpecRules.PrivateFolders, program.Service, .. names]);
    }
}
