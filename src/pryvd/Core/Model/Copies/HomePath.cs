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

    /// <summary>Whether a service has a folder of the instance's data, something in it, or a folder around it.</summary>
    internal static bool IsUsedBy(PartSpec service, string folder) =>
        service
            .Folders.Values.Append($"{SpecRules.PrivateFolders}/{service.Name}")
            .Any(own =>
                $"{own}/".StartsWith($"{folder}/", StringComparison.Ordinal)
                || folder.StartsWith($"{own}/", StringComparison.Ordinal)
            );

    /// <summary>Returns the path for a container. The innermost volume wins.</summary>
    public static string ForContainer(Assignment program, string path) =>
        ForContainer(program.Spec.Folders, program.Parent is null ? null : program.Service, path);

    /// <param name="service">Null if the component has no parts.</param>
    internal static string ForContainer(IReadOnlyDictionary<string, string> folders, string? service, string path)
    {
        var names = Split(path);
        var volume = folders
            .Select(folder => (Mount: Split(folder.Key), Name: folder.Value))
            .Where(folder => names.AsSpan().StartsWith(folder.Mount))
            .OrderBy(folder => folder.Mount.Length)
            .LastOrDefault();
        if (volume.Name is not null)
        {
            return string.Join('/', names[volume.Mount.Length..].Prepend(volume.Name));
        }

        return string.Join('/', service is null ? names : [SpecRules.PrivateFolders, service, .. names]);
    }
}
