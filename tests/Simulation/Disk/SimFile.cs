namespace Simulation.Disk;

/// <summary>
/// A simulated file with its visible and its durable content. A write becomes durable when it is flushed. In a crash, each
/// 512-byte sector keeps a random prefix of its unflushed writes.
/// </summary>
internal sealed class SimFile(long length)
{
    private const int SectorSize = 512;

    private readonly List<(long Offset, byte[] Bytes)> _pending = [];
    private byte[] _visible = [];
    private byte[] _durable = [];
    private long _durableLength;

    public long Length { get; private set; } = length;

    public int Read(long offset, Span<byte> buffer)
    {
        var count = (int)Math.Clamp(Length - offset, 0, buffer.Length);
        var known = (int)Math.Clamp(_visible.Length - offset, 0, count);
        _visible.AsSpan(known == 0 ? 0 : (int)offset, known).CopyTo(buffer);
        buffer[known..count].Clear();
        return count;
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        Put(ref _visible, offset, bytes);
        _pending.Add((offset, bytes.ToArray()));
        Length = Math.Max(Length, offset + bytes.Length);
    }

    public void Flush()
    {
        foreach (var (offset, bytes) in _pending)
        {
            Put(ref _durable, offset, bytes);
        }

        _pending.Clear();
        _durableLength = Length;
    }

    /// <summary>
    /// Mimics Linux after a failed flush: the pages stay readable and count as clean, but never reach the disk.
    /// </summary>
    public void ForgetPending() => _pending.Clear();

    public void FlipBit(long offset, int bit)
    {
        Flip(ref _visible, offset, bit);
        Flip(ref _durable, offset, bit);
    }

    public void Crash(Random random)
    {
        if (Length != _durableLength && random.Next(2) == 0)
        {
            _durableLength = Length;
        }

        foreach (var sector in _pending.SelectMany(SectorsOf).Distinct().Order().ToArray())
        {
            KeepSome(sector, random);
        }

        _pending.Clear();
        Length = _durableLength;
        _visible = _durable.AsSpan(0, (int)Math.Min(Length, _durable.Length)).ToArray();
        _durable = [.. _visible];
    }

    private static IEnumerable<long> SectorsOf((long Offset, byte[] Bytes) write)
    {
        for (var sector = write.Offset / SectorSize; sector * SectorSize < write.Offset + write.Bytes.Length; sector++)
        {
            yield return sector;
        }
    }

    private static void Flip(ref byte[] bytes, long offset, int bit)
    {
        Grow(ref bytes, offset + 1);
        bytes[offset] ^= (byte)(1 << bit);
    }

    private static void Put(ref byte[] target, long offset, ReadOnlySpan<byte> bytes)
    {
        Grow(ref target, offset + bytes.Length);
        bytes.CopyTo(target.AsSpan((int)offset));
    }

    private static void Grow(ref byte[] bytes, long length)
    {
        if (bytes.Length < length)
        {
            Array.Resize(ref bytes, (int)Math.Max(length, bytes.Length * 2L));
        }
    }

    private void KeepSome(long sector, Random random)
    {
        var (start, end) = (sector * SectorSize, (sector + 1) * SectorSize);
        var writes = _pending.FindAll(write => write.Offset < end && write.Offset + write.Bytes.Length > start);
        foreach (var (offset, bytes) in writes.Take(random.Next(writes.Count + 1)))
        {
            var from = Math.Max(offset, start);
            var to = Math.Min(offset + bytes.Length, end);
            Put(ref _durable, from, bytes.AsSpan((int)(from - offset), (int)(to - from)));
        }
    }
}
