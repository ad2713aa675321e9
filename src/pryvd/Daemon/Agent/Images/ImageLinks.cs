using System.Formats.Tar;

namespace Pryvd.Agent.Images;

/// <summary>
/// Resolves the symbolic links in an image. Container engines follow links when they mount a folder, so a new data folder must be
/// populated from the link's target.
/// </summary>
internal sealed class ImageLinks
{
    // Matches the Linux kernel's limit for resolving symbolic links.
    private const int MaxLinkDepth = 40;

    // The symbolic links of each layer, sorted by layer index because an archive may store the layers in any order.
    private readonly SortedDictionary<int, Dictionary<string, string?>> _layers = [];

    /// <summary>Records one file, folder or link of an image layer.</summary>
    /// <param name="layer">Index of the layer, lowest first.</param>
    public void Add(int layer, TarEntry entry)
    {
        var path = LayeredFolder.PathOf(entry.Name);
        if (!_layers.TryGetValue(layer, out var links))
        {
            _layers[layer] = links = new Dictionary<string, string?>(StringComparer.Ordinal);
        }

        if (entry.EntryType == TarEntryType.SymbolicLink)
        {
            links[path] = entry.LinkName;
        }
        else if (LayeredFolder.WhiteoutTarget(path) is { } deleted)
        {
            links[deleted] = null;
        }
        else if (entry.EntryType == TarEntryType.Directory)
        {
            // A directory in this layer replaces any symbolic link at the same path in a lower layer.
            links[path] = null;
        }
    }

    /// <summary>Returns the real path in the image, with all links resolved.</summary>
    public string Resolve(string path)
    {
        var (resolved, remaining) = ("", new Stack<string>(ReversedSegments(path)));
        for (var steps = 0; remaining.TryPop(out var segment); )
        {
            var next = segment == ".." ? Path.GetDirectoryName(resolved) ?? "" : $"{resolved}/{segment}";
            if (Find(next) is not { } target || ++steps > MaxLinkDepth)
            {
                resolved = next == "/" ? "" : next;
                continue;
            }

            resolved = target.StartsWith('/') ? "" : resolved;
            ReversedSegments(target).ToList().ForEach(remaining.Push);
        }

        return resolved.Length == 0 ? "/" : resolved;
    }

    private string? Find(string path) =>
        _layers
            .Values.Reverse()
            .Select(layer => (IsThere: layer.TryGetValue(path, out var target), target))
            .FirstOrDefault(found => found.IsThere)
            .target;

    private static IEnumerable<string> ReversedSegments(string path) =>
        path.Split('/', StringSplitOptions.RemoveEmptyEntries).Where(segment => segment != ".").Reverse();
}
