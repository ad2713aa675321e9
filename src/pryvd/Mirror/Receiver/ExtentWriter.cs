using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Receiver;

/// <summary>Copies extents into files. Neighbouring extents become one write.</summary>
/// <param name="sources">Returns the file of an <see cref="Extent.Source"/>.</param>
internal sealed class ExtentWriter(Func<int, Descriptor> sources)
{
    /// <summary>A flush of the journal would wait behind a large backlog of dirty pages.</summary>
    public const long MaxDirtyBytes = 4 << 20;

    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(256 << 10);

    /// <summary>Gives a file its size, and the content of the extents within that size. This can be repeated.</summary>
    public void Write(Descriptor file, long size, IEnumerable<Extent> extents)
    {
        var previousSize = file.Stat().Size;
        var (start, filled, dirty) = (0L, 0, 0L);
        foreach (var extent in extents.Select(extent => extent.Clip(0, size)).Where(extent => extent.Length > 0))
        {
            if (extent.Source != Extent.Hole)
            {
                Copy(extent);
            }
            else if (extent.Start < previousSize)
            {
                file.PunchHole(extent.Start, extent.Length);
            }
        }

        WriteBuffer();
        if (file.Stat().Size != size)
        {
            file.Resize(size);
        }

        void Copy(Extent rest)
        {
            while (rest.Length > 0)
            {
                if (rest.Start != start + filled || filled == _buffer.Length)
                {
                    WriteBuffer();
                    start = rest.Start;
                }

                var count = (int)Math.Min(rest.Length, _buffer.Length - filled);
                sources(rest.Source).ReadExactly(_buffer.AsSpan(filled, count), rest.SourceOffset);
                filled += count;
                rest = rest.Clip(rest.Start + count, rest.End);
            }
        }

        void WriteBuffer()
        {
            file.Write(_buffer.AsSpan(0, filled), start);
            (dirty, filled) = (dirty + filled, 0);
            if (dirty >= MaxDirtyBytes)
            {
                file.WriteBack();
                dirty = 0;
            }
        }
    }

    /// <summary>Returns the parts of a range of a file that are not holes.</summary>
    public static IEnumerable<Extent> DataIn(Descriptor file, Extent range, int source)
    {
        const long stepBytes = 256 << 10;
        for (var start = file.NextData(range.Start); start < range.End; )
        {
            var end = Math.Min(range.End, start + stepBytes);
            yield return new Extent(start, end, source, start);
            start = end < range.End ? file.NextData(end) : end;
        }
    }
}
