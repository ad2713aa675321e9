namespace Pryv.Consensus.Log;

/// <summary>
/// A preallocated file that becomes the next log segment when the disk is full. The next segment that the log no longer needs
/// then becomes the new spare file. As long as the log is compacted, it can therefore continue without free disk space.
/// </summary>
internal sealed class SpareSegment(IDisk disk, long size)
{
    private const string Name = "spare";
    private const int ZeroesAtOnce = 1024 * 1024;

    private bool _isThere = IsWhole(disk, size);

    /// <summary>Creates the spare file if it is missing. If the disk is full, the spare file is obtained later.</summary>
    public void Keep()
    {
        if (_isThere)
        {
            return;
        }

        try
        {
            disk.Create(Name, size).Dispose();
            _isThere = true;
        }
        catch (NoRoomException)
        {
            // The disk is full, so the spare file cannot be created now. The next obsolete log segment will be reused as the
            // spare file.
        }
    }

    /// <summary>
    /// Takes the preallocated spare file for use as a log file: renames it and fills it with zeros. Returns null if there is no
    /// spare file of this size.
    /// </summary>
    public IDiskFile? Use(string name, long bytes)
    {
        if (!_isThere || bytes != size)
        {
            return null;
        }

        disk.Rename(Name, name);
        _isThere = false;
        var file = disk.Open(name);
        var zeroes = new byte[Math.Min(size, ZeroesAtOnce)];
        try
        {
            for (long offset = 0; offset < size; offset += zeroes.Length)
            {
                file.Write(offset, zeroes.AsSpan(0, (int)Math.Min(zeroes.Length, size - offset)));
            }
        }
        catch (DiskException failure) when (failure.IsFull)
        {
            // Some file systems need free space even to overwrite existing data. Delete the spare file to free its space. The
            // file holds no log data, so nothing is lost.
            file.Dispose();
            disk.Delete(name);
            throw new NoRoomException(failure.Message);
        }

        return file;
    }

    /// <summary>
    /// Turns an unused segment into the spare file. Fails if a spare file already exists or the segment has a different size.
    /// </summary>
    public bool TryReplaceBy(string segment)
    {
        if (_isThere || !IsOfSize(segment))
        {
            return false;
        }

        disk.Rename(segment, Name);
        return _isThere = true;
    }

    /// <summary>
    /// Whether the spare file is fully allocated. A power failure can leave it partly allocated, and it must then be deleted and
    /// created again.
    /// </summary>
    private static bool IsWhole(IDisk disk, long size)
    {
        if (!disk.List().Contains(Name))
        {
            return false;
        }

        using (var file = disk.Open(Name))
        {
            if (file.Length == size)
            {
                return true;
            }
        }

        disk.Delete(Name);
        return false;
    }

    private bool IsOfSize(string segment)
    {
        using var file = disk.Open(segment);
        return file.Length == size;
    }
}
