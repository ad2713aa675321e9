using Pryvd.Cli.Contexts;
using Pryvd.Hosting;

namespace Pryvd.Cli.Setup;

/// <summary>
/// Copies of the packages that were installed through a context. A path would not do, because the next build replaces the file.
/// </summary>
internal sealed class SavedPackages(ContextFile contexts, string context)
{
    private readonly string _folder = Path.Combine(contexts.Folder, $"{context}.packages");

    /// <summary>Returns the packages, beginning with the one that was saved last.</summary>
    public IReadOnlyList<PackageFile> List() => PackageFile.In(_folder);

    public void Add(IEnumerable<PackageFile> packages)
    {
        foreach (var package in packages.Distinct())
        {
            DurableFile.CreateFolder(_folder);
            DurableFile.Write(PathOf(package), File.ReadAllBytes(package.Path), PrivateFile.Owner);
        }
    }

    /// <summary>Saves these packages, and deletes all others.</summary>
    public void Replace(IReadOnlyCollection<PackageFile> packages)
    {
        Add(packages);
        foreach (var outdated in List().Select(package => package.Path).Except(packages.Select(PathOf)))
        {
            File.Delete(outdated);
        }
    }

    public void Clear()
    {
        if (Directory.Exists(_folder))
        {
            Array.ForEach(Directory.GetFiles(_folder), File.Delete);
            Directory.Delete(_folder);
        }
    }

    /// <summary>Packages are found by their prefix, which a file that the user has named may lack.</summary>
    private string PathOf(PackageFile package) =>
        Path.Combine(
            _folder,
            package.Name.StartsWith("pryvd", StringComparison.Ordinal) ? package.Name : $"pryvd_{package.Name}"
        );
}
