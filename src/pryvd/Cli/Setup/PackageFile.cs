using System.Text.RegularExpressions;

namespace Pryvd.Cli.Setup;

/// <summary>A pryvd package file (deb or rpm) on the local machine.</summary>
internal sealed partial record PackageFile(string Path)
{
    private const string BuildFolder = "out";

    public string Name => System.IO.Path.GetFileName(Path);

    public bool IsDeb => Name.EndsWith(".deb", StringComparison.Ordinal);

    /// <summary>
    /// The architecture from the file name, as uname prints it. Null if the file name contains no architecture.
    /// </summary>
    private string? Architecture =>
        ArchitectureInName().Match(Name).Groups[1].Value switch
        {
            "amd64" or "x86_64" => "x86_64",
            "arm64" or "aarch64" => "aarch64",
            _ => null,
        };

    /// <summary>
    /// Returns the given package files. If none are given, returns in order of preference: those in the current folder or built
    /// by make, the saved ones, and those that came with this client. The saved ones have the version of the cluster, which can
    /// be older than the client.
    /// </summary>
    /// <exception cref="CliException">A given file does not exist or is not a package.</exception>
    public static IReadOnlyList<PackageFile> Find(IReadOnlyList<string> named, SavedPackages? saved = null)
    {
        foreach (var path in named)
        {
            if (!IsPackageName(path) || !File.Exists(path))
            {
                throw CliException.Usage($"{path} is not an existing .deb or .rpm file.", "'make deb rpm' builds the packages");
            }
        }

        if (named.Count > 0)
        {
            return [.. named.Select(path => new PackageFile(path))];
        }

        var bundled = In(System.IO.Path.Combine(AppContext.BaseDirectory, "packages"));
        return [.. In(".", BuildFolder, OwnBuildFolder()), .. saved?.List() ?? [], .. bundled];
    }

    /// <summary>Returns the packages in those of the folders that exist, newest first.</summary>
    public static IReadOnlyList<PackageFile> In(params string?[] folders) =>
        [
            .. folders
                .Where(Directory.Exists)
                .SelectMany(folder => Directory.EnumerateFiles(folder!, "pryvd*"))
                .Where(IsPackageName)
                .OrderByDescending(File.GetLastWriteTimeUtc)
                .Select(path => new PackageFile(path)),
        ];

    public bool Fits(MachineSurvey machine) =>
        IsDeb == (machine.PackageManager == "apt-get") && (Architecture ?? machine.Architecture) == machine.Architecture;

    private static bool IsPackageName(string path) => System.IO.Path.GetExtension(path) is ".deb" or ".rpm";

    private static string? OwnBuildFolder()
    {
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (File.Exists(System.IO.Path.Combine(folder.FullName, "Pryvd.sln")))
            {
                return System.IO.Path.Combine(folder.FullName, BuildFolder);
            }
        }

        return null;
    }

    [GeneratedRegex(@"[_.](amd64|x86_64|arm64|aarch64)\.(deb|rpm)\z")]
    private static partial Regex ArchitectureInName();
}
