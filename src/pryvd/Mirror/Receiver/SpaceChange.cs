using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>The effect of a batch on the space that a file has reserved. Applying it can be repeated.</summary>
internal sealed class SpaceChange
{
    private const long NotTruncated = long.MaxValue;
    private const long StepBytes = 256 << 20;
    private const int Reserved = 0;

    private readonly ExtentMap _ranges = new();
    private long _truncatedAt = NotTruncated;

    public static SpaceChange Decode(ref ByteReader reader)
    {
        var change = new SpaceChange { _truncatedAt = reader.Read<long>() };
        reader.ReadExtents().ForEach(change._ranges.Put);
        return change;
    }

    public ByteWriter Encode(ByteWriter writer) => writer.Write(_truncatedAt).WriteExtents(_ranges.All);

    public void Reserve(long start, long end) => _ranges.Put(new Extent(start, end, Reserved));

    public void Free(long start, long end) => _ranges.Put(new Extent(start, end));

    public void Truncate(long size)
    {
        _truncatedAt = Math.Min(_truncatedAt, size);
        Free(size, long.MaxValue);
    }

    /// <summary>Only a truncation frees the space beyond the end of a file. The batch has all content after that point.</summary>
    public void ApplyBeforeWrites(Descriptor file)
    {
        if (_truncatedAt != NotTruncated)
        {
            // The first call may grow the file, which frees nothing.
            file.Resize(_truncatedAt);
            file.Resize(_truncatedAt);
        }
    }

    /// <summary>A reservation holds no data, so it is left out if it would block the batch or displace the history.</summary>
    public void ApplyAfterWrites(Descriptor file)
    {
        try
        {
            foreach (var range in _ranges.All.Where(range => range.Source == Reserved))
            {
                for (var start = range.Start; start < range.End; start += StepBytes)
                {
                    var length = Math.Min(StepBytes, range.End - start);
                    if (DiskSpace.IsShort(file, reserves: 2, bytes: length))
                    {
                        throw new PosixException(Errno.NoSpace, "fallocate");
                    }

                    file.Reserve(start, length);
                }
            }
        }
        catch (PosixException failure)
            when (failure.Error is Errno.NoSpace or Errno.QuotaExceeded or Errno.NotSupported or Errno.FileTooLarge)
        {
            MirrorLog.Write($"Space that a file has reserved is not reserved on the standby: {failure.Message}.");
        }
    }
}
