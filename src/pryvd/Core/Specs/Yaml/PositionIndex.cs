using System.Globalization;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Yaml;

/// <summary>
/// Maps each key path of a document to its source position. A missing path gets the position of its nearest parent.
/// </summary>
internal sealed class PositionIndex
{
    private readonly Dictionary<string, SourcePosition> _positions = new(StringComparer.Ordinal);

    public PositionIndex(YamlNode document) => Walk("", document, document.At);

    public SourcePosition Find(string path)
    {
        for (var at = path; at.Length > 0; at = Parent(at))
        {
            if (_positions.TryGetValue(at, out var found))
            {
                return found;
            }
        }

        return _positions[""];
    }

    private static string Parent(string path) => path[..Math.Max(0, path.LastIndexOfAny(['.', '[']))];

    private void Walk(string path, YamlNode node, SourcePosition at)
    {
        _positions[path] = at;
        foreach (var (key, value) in (node as YamlMap)?.Entries ?? [])
        {
            Walk(path.Length == 0 ? key.Value : $"{path}.{key.Value}", value, key.At);
        }

        foreach (var (item, index) in ((node as YamlList)?.Items ?? []).Select((item, index) => (item, index)))
        {
            Walk(string.Create(CultureInfo.InvariantCulture, $"{path}[{index}]"), item, item.At);
        }
    }
}
