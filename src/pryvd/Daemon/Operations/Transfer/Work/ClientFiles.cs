using Microsoft.Win32.SafeHandles;
using Pryvd.Agent.Images;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>The files that the client of a pull already has. They are neither copied into its snapshot nor sent.</summary>
/// <param name="folders">The pulled folders.</param>
/// <param name="known">The client's files, each with the index of its folder before its path.</param>
internal sealed class ClientFiles(string home, string[] folders, Dictionary<string, ListedFile> known)
{
    private readonly LiveListing[] _listings = Array.ConvertAll(folders, folder => new LiveListing(home, $"/{folder}"));

    /// <summary>A file that keeps changing is read only once, because a second time could be during the pause.</summary>
    private readonly HashSet<string> _read = new(StringComparer.Ordinal);

    /// <summary>The files that were left out, named like the client's.</summary>
    public Dictionary<string, ListedFile> Unchanged { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether no pulled folder needs the content of a file.</summary>
    /// <param name="homePath">The path within the data folder, without a leading slash.</param>
    public bool IsUnneeded(string homePath, SafeFileHandle file, DiskEntry stat) =>
        NamesOf(homePath).All(name => Has(name.Index, name.Path, file, stat));

    /// <summary>Records a file that the snapshot lacks.</summary>
    public void AddUnneeded(string homePath, DiskEntry stat)
    {
        foreach (var (index, path) in NamesOf(homePath))
        {
            Unchanged[$"{index}{path}"] = LiveListing.Describe("", stat);
        }
    }

    /// <summary>Records a file and returns true if the client has it.</summary>
    public bool TryLeaveOut(int index, string path, SafeFileHandle file, DiskEntry stat)
    {
        var isKnown = Has(index, path, file, stat);
        if (isKnown)
        {
            Unchanged[$"{index}{path}"] = LiveListing.Describe("", stat);
        }

        return isKnown;
    }

    /// <summary>A client without files has compared nothing, so the stored hashes are still of use.</summary>
    public void SaveHashes()
    {
        if (known.Count > 0)
        {
            Array.ForEach(_listings, listing => listing.Hashes.Save());
        }
    }

    private IEnumerable<(int Index, string Path)> NamesOf(string homePath) =>
        from folder in folders.Index()
        where FileListing.IsWithin(homePath, folder.Item)
        select (folder.Index, homePath[folder.Item.Length..]);

    private bool Has(int index, string path, SafeFileHandle file, DiskEntry stat)
    {
        var name = $"{index}{path}";
        if (!known.TryGetValue(name, out var local) || local.Length != stat.Length)
        {
            return false;
        }

        var live = _listings[index].Find(path, stat) ?? (_read.Add(name) ? _listings[index].Read(path, stat, file) : null);
        return live == local.Fingerprint;
    }
}
