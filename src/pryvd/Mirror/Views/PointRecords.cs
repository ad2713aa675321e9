using Pryvd.Mirror.Files;
using Pryvd.Mirror.Receiver;

namespace Pryvd.Mirror.Views;

/// <summary>The undo record of a point and all later ones, while points are added, extended and merged.</summary>
/// <param name="work">The folder that contains the history.</param>
internal sealed class PointRecords(string work, long point) : IDisposable
{
    private const string Gone = "that point of the history no longer exists";

    private List<long> _points = [];

    public History History { get; } = History.OpenIn(work);

    /// <summary>Oldest first.</summary>
    public List<RecordReader> All { get; private set; } = [];

    /// <summary>Afterwards, the records have the old state of everything that was changed before the call.</summary>
    /// <exception cref="IOException">The point was deleted.</exception>
    public void Refresh()
    {
        // Only the newest record grows. A merge leaves both of its records valid until it deletes the later one.
        while (!ListPoints().SequenceEqual(_points) || !All[^1].TryRefresh(History.Folder))
        {
            Reload();
        }
    }

    /// <summary>Yields the saved states of a file, oldest first. The oldest that has a property decides.</summary>
    public IEnumerable<(RecordReader Record, SavedFile File)> StatesOf(ulong inode)
    {
        foreach (var record in All)
        {
            if (record.Files.TryGetValue(inode, out var saved))
            {
                yield return (record, saved);
            }
        }
    }

    public void Dispose()
    {
        All.ForEach(record => record.Dispose());
        History.Dispose();
    }

    /// <summary>A folder is renamed before it is deleted, so a history that is in place has all its files, and so has its tree.</summary>
    private List<long> ListPoints()
    {
        var points = History.Points.FindAll(other => other >= point);
        return points.Contains(point) && (History.IsIn(work) || History.IsFormer()) ? points : throw new IOException(Gone);
    }

    private void Reload()
    {
        var points = ListPoints();
        var current = All.FindAll(record => points.Contains(record.Point) && record.TryRefresh(History.Folder));
        All.Except(current).ToList().ForEach(record => record.Dispose());
        (All, _points) = (current, []);
        foreach (var missing in points.Except(current.Select(record => record.Point)).ToList())
        {
            using var folder = History.Folder.TryOpen($"{missing}", Posix.Folder);
            if (folder is null)
            {
                return;
            }

            All.Add(new RecordReader(folder, missing));
        }

        All.Sort((left, right) => left.Point.CompareTo(right.Point));
        _points = points;
    }
}
