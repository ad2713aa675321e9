using System.Globalization;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// The changes that are received but not applied, in numbered segment files. A segment is flushed before the next one exists, so
/// a power cut can tear only the last.
/// </summary>
internal sealed class Journal(Descriptor folder) : IDisposable
{
    private const long SegmentBytes = 32 << 20;

    /// <summary>Overwriting an old segment spares each flush a transaction of the file system.</summary>
    private const int MaxSpares = 8;

    /// <summary>A checksum, a position, a time and a length.</summary>
    private const int HeaderBytes = 28;

    private const int ScanBytes = 64 << 10;

    private readonly Lock _gate = new();
    private readonly ByteWriter _frame = new();
    private readonly Queue<string> _spares = [];
    private Descriptor? _file;
    private long _segment;
    private long _length;

    /// <summary>After a failed write or flush, the file's content is unknown until <see cref="Recover"/> has read it.</summary>
    private bool _hasFailed;

    public delegate void FrameReader(ReadOnlySpan<byte> changes, long offset);

    public long Received { get; private set; }

    public long Durable { get; private set; }

    /// <inheritdoc cref="Checkpoint.TimeMs"/>
    public long TimeMs { get; set; }

    public bool HasFailed
    {
        get
        {
            using var gate = _gate.EnterScope();
            return _hasFailed;
        }
    }

    /// <summary>Passes on the valid frames of a segment, and returns the place after them.</summary>
    /// <exception cref="InvalidDataException">Changes are missing before this segment, or it is unreadable.</exception>
    public static Checkpoint Read(Descriptor segment, Checkpoint start, FrameReader read)
    {
        var (end, frame) = (start with { Segment = start.Segment + 1 }, new ByteWriter());
        for (long offset = 0; ReadFrame(segment, start.Segment, offset, frame) is var (position, timeMs); offset += frame.Length)
        {
            if (position != end.Position)
            {
                throw new InvalidDataException("the journal is damaged");
            }

            read(frame.Written[HeaderBytes..], offset + HeaderBytes);
            end = end with { Position = position + frame.Length - HeaderBytes, TimeMs = Math.Max(end.TimeMs, timeMs) };
        }

        return end;
    }

    public Descriptor OpenSegment(long number) => folder.Open(NameOf(number), Posix.ReadOnly);

    /// <summary>Finds the end of the journal, and deletes the files that are not part of it.</summary>
    /// <param name="reportDamage">Called before that if flushed changes are lost. The journal then ends at the damage.</param>
    public void Recover(Checkpoint applied, Action reportDamage)
    {
        lock (_gate)
        {
            var (end, unused) = (applied, folder.Names().ToHashSet());
            for (var isIntact = true; isIntact && unused.Contains(NameOf(end.Segment)); )
            {
                var number = end.Segment;
                isIntact = TryRecoverSegment(ref end);
                if (end.Segment > number)
                {
                    unused.Remove(NameOf(number));
                }

                if (!isIntact)
                {
                    reportDamage();
                }
            }

            Restart(end, unused);
        }
    }

    /// <summary>Deletes all changes. The next one has the given place.</summary>
    public void Reset(Checkpoint start)
    {
        lock (_gate)
        {
            Restart(start, folder.Names());
        }
    }

    public void Append(long position, ReadOnlySpan<byte> changes)
    {
        lock (_gate)
        {
            if (position != Received)
            {
                throw new InvalidDataException($"the sender continued at position {position} instead of {Received}");
            }

            if (changes.IsEmpty)
            {
                return;
            }

            if (_length >= SegmentBytes)
            {
                Seal();
            }

            BeginWrite();
            _file ??= CreateSegment();
            _frame
                .Clear()
                .Write(0UL)
                .Write(position)
                .Write(MarkTime(TimeMs, followsFlush: Durable == position))
                .WriteBytes(changes);
            MemoryMarshal.Write(_frame.Written, ChecksumOf(_frame, _segment));
            _file.Write(_frame.Written, _length);
            (_length, Received, _hasFailed) = (_length + _frame.Length, position + changes.Length, false);
        }
    }

    public void Flush()
    {
        lock (_gate)
        {
            if (Durable < Received)
            {
                BeginWrite();
                _file!.FlushData();
                (Durable, _hasFailed) = (Received, false);
            }
        }
    }

    /// <summary>Ends the current segment, so that it can be applied, and returns the place after it.</summary>
    public Checkpoint Seal()
    {
        lock (_gate)
        {
            Flush();
            if (_file is not null)
            {
                _file.Dispose();
                (_file, _length, _segment) = (null, 0, _segment + 1);
            }

            return new Checkpoint(_segment, Received, TimeMs);
        }
    }

    /// <summary>Reuses or deletes a segment that was applied.</summary>
    public void Release(long segment)
    {
        lock (_gate)
        {
            if (_spares.Count < MaxSpares)
            {
                _spares.Enqueue(NameOf(segment));
                return;
            }
        }

        folder.Remove(NameOf(segment));
    }

    /// <summary>Spare segments contain old data of the service.</summary>
    public void DeleteSpares()
    {
        List<string> spares;
        lock (_gate)
        {
            spares = [.. _spares];
            _spares.Clear();
        }

        spares.ForEach(name => folder.Remove(name));
    }

    public void Dispose()
    {
        _file?.Dispose();
        folder.Dispose();
    }

    private static string NameOf(long segment) => segment.ToString(CultureInfo.InvariantCulture);

    /// <summary>The segment's number is the seed, so the frames from an earlier use of the file are invalid.</summary>
    private static ulong ChecksumOf(ByteWriter frame, long segment) =>
        XxHash3.HashToUInt64(frame.Written[sizeof(ulong)..], segment);

    /// <summary>An odd time says that all earlier frames were flushed. The time is rounded down for that.</summary>
    private static long MarkTime(long timeMs, bool followsFlush) => followsFlush ? (timeMs - 1) | 1 : timeMs & ~1;

    /// <summary>Returns null if no valid frame begins at the offset.</summary>
    private static (long Position, long TimeMs)? ReadFrame(Descriptor segment, long number, long offset, ByteWriter frame)
    {
        if (ReadBytes(segment, frame.Clear().Extend(HeaderBytes), offset) != HeaderBytes)
        {
            return null;
        }

        var header = new ByteReader(frame.Written);
        var (checksum, position, timeMs, length) = (
            header.Read<ulong>(),
            header.Read<long>(),
            header.Read<long>(),
            header.Read<int>()
        );
        var isValid =
            length is > 0 and <= Link.MaxMessageBytes
            && ReadBytes(segment, frame.Extend(length), offset + HeaderBytes) == length
            && checksum == ChecksumOf(frame, number);
        return isValid ? (position, timeMs) : null;
    }

    private static int ReadBytes(Descriptor segment, Span<byte> buffer, long offset) =>
        BlockHashes.TryRead(segment, buffer, offset) is >= 0 and var count
            ? count
            : throw new InvalidDataException("the journal is unreadable");

    /// <summary>
    /// Whether a frame beyond the valid ones proves that the next one had been flushed. Other frames prove nothing, because a power
    /// cut can keep a later write and lose an earlier one.
    /// </summary>
    /// <param name="from">The offset at which the valid frames end.</param>
    /// <param name="end">The position at which they end.</param>
    private static bool HasLostFlushedFrame(Descriptor segment, long number, long from, long end)
    {
        var (chunk, frame) = (new byte[ScanBytes + HeaderBytes], new ByteWriter());
        for (var start = from; ReadBytes(segment, chunk, start) is var count && count > HeaderBytes; start += ScanBytes)
        {
            for (var index = 0; index < count - HeaderBytes; index++)
            {
                // The bytes between two frames are their difference in position, and a header for each frame.
                var ahead = MemoryMarshal.Read<long>(chunk.AsSpan(index + sizeof(ulong))) - end;
                var headers = start + index - from - ahead;
                var isPlausible = ahead > 0 && headers > 0 && headers % HeaderBytes == 0 && headers <= ahead;
                if (isPlausible && ReadFrame(segment, number, start + index, frame) is var (_, timeMs) && (timeMs & 1) == 1)
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>Advances over the valid frames of the next segment, and returns whether the segment is free of damage.</summary>
    private bool TryRecoverSegment(ref Checkpoint end)
    {
        // After a crash of the process or a failed flush, the cache can have frames that the disk lacks.
        using var segment = OpenSegment(end.Segment);
        segment.Flush();
        segment.DropCache(0, 0);
        try
        {
            var (number, length) = (end.Segment, 0L);
            end = Read(segment, end, (changes, offset) => length = offset + changes.Length);
            return !HasLostFlushedFrame(segment, number, length, end.Position);
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    private void BeginWrite() => _hasFailed = _hasFailed ? throw new IOException("a write to the journal has failed") : true;

    private void Restart(Checkpoint end, IEnumerable<string> unused)
    {
        _file?.Dispose();
        (_file, _hasFailed) = (null, true);
        _spares.Clear();
        foreach (var name in unused)
        {
            folder.Remove(name);
        }

        folder.Flush();
        (_segment, _length, Received, Durable, TimeMs, _hasFailed) = (
            end.Segment,
            0,
            end.Position,
            end.Position,
            end.TimeMs,
            false
        );
    }

    private Descriptor CreateSegment()
    {
        if (_spares.TryDequeue(out var spare))
        {
            folder.Rename(spare, folder, NameOf(_segment));
        }

        using var file = folder.Open(NameOf(_segment), Posix.ReadWrite | Posix.Create);
        folder.Flush();
        return file.Share();
    }
}
