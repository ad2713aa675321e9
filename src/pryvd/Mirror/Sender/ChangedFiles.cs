using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Sender;

/// <summary>
/// Remembers which files changed after the standby's position, so that a catch-up reads only those. A folder counts as changed
/// when it was created or moved.
/// </summary>
internal sealed class ChangedFiles
{
    private const int MaxFiles = 500_000;
    private const int MinFilesToPrune = 1_024;

    private Dictionary<FileId, long> _positions = [];
    private long _knownFrom;
    private int _pruneAt = MinFilesToPrune;

    public void Add(FileId file, long position)
    {
        _positions[file] = position;
        if (_positions.Count > MaxFiles)
        {
            (_positions, _knownFrom) = ([], position);
        }
    }

    /// <summary>Returns null if the changes since that position are not all known.</summary>
    public HashSet<FileId>? Since(long position) =>
        position < _knownFrom ? null : [.. _positions.Where(item => item.Value > position).Select(item => item.Key)];

    /// <summary>Allows changes up to a position to be forgotten.</summary>
    public void Prune(long position)
    {
        if (_positions.Count >= _pruneAt)
        {
            _positions = _positions.Where(item => item.Value > position).ToDictionary();
            (_knownFrom, _pruneAt) = (Math.Max(_knownFrom, position), MinFilesToPrune + (2 * _positions.Count));
        }
    }
}
