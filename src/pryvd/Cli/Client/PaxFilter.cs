using System.Buffers.Binary;
using System.Formats.Tar;
using System.Globalization;
using System.Text;

namespace Pryvd.Cli.Client;

/// <summary>
/// Makes the extended headers of a tar archive readable for <see cref="TarReader"/>, which fails at any value with a line break.
/// Attributes and ACLs are dropped, as everywhere in a copy, and names are passed on separately.
/// </summary>
internal sealed class PaxFilter(Stream source) : Stream
{
    private const int BlockBytes = 512;
    private const int MaxHeaderBytes = 16 << 20;
    private const int TypeOffset = 156;

    private static readonly Range SizeField = 124..136;
    private static readonly Range ChecksumField = 148..156;
    private static readonly string[] NumberKeys = ["size", "uid", "gid", "mtime"];

    private ReadOnlyMemory<byte> _header;
    private long _contentLeft;
    private Dictionary<string, string> _records = [];

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Gives the entry that was read last its full names.</summary>
    public TarEntry? Complete(TarEntry? entry)
    {
        if (_records.Remove("path", out var name))
        {
            entry?.Name = name;
        }

        if (_records.Remove("linkpath", out var link) && entry?.EntryType is TarEntryType.SymbolicLink or TarEntryType.HardLink)
        {
            entry.LinkName = link;
        }

        return entry;
    }

    public override int Read(byte[] buffer, int offset, int count)
    {
        if (_header.IsEmpty && _contentLeft == 0)
        {
            ReadHeader();
        }

        if (_header.IsEmpty)
        {
            var read = source.Read(buffer, offset, (int)Math.Min(count, _contentLeft));
            _contentLeft -= read;
            return read;
        }

        var length = Math.Min(count, _header.Length);
        _header[..length].CopyTo(buffer.AsMemory(offset));
        _header = _header[length..];
        return length;
    }

    public override void Flush() { }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private static long Padded(long size) => (size + BlockBytes - 1) / BlockBytes * BlockBytes;

    private static InvalidDataException Invalid() => new("a header of the archive is invalid");

    /// <summary>A size is octal, or binary if the first bit is set.</summary>
    private static long SizeOf(byte[] block)
    {
        var field = block.AsSpan(SizeField);
        var digits = field.Trim(" \0"u8);
        var size = field[0] switch
        {
            0x80 => BinaryPrimitives.ReadInt64BigEndian(field[^sizeof(long)..]),
            _ when digits.ContainsAnyExceptInRange((byte)'0', (byte)'7') => -1,
            _ => digits.IsEmpty ? 0 : Convert.ToInt64(Encoding.ASCII.GetString(digits), 8),
        };
        return size is >= 0 and < long.MaxValue - BlockBytes ? size : throw Invalid();
    }

    /// <summary>Each record is "LENGTH KEY=VALUE\n", and the length counts all of it.</summary>
    private void ReadRecords(ReadOnlySpan<byte> content, MemoryStream kept)
    {
        _records = [];
        while (!content.IsEmpty)
        {
            var space = content.IndexOf((byte)' ');
            if (space < 0 || !int.TryParse(content[..space], out var length) || length < space + 2 || length > content.Length)
            {
                throw Invalid();
            }

            var pair = Encoding.UTF8.GetString(content[(space + 1)..(length - 1)]).Split('=', 2);
            _records[pair[0]] = pair[^1];
            if (NumberKeys.Contains(pair[0]))
            {
                kept.Write(content[..length]);
            }

            content = content[length..];
        }
    }

    private void ReadHeader()
    {
        var block = new byte[BlockBytes];
        var read = source.ReadAtLeast(block, BlockBytes, throwOnEndOfStream: false);
        _header = block.AsMemory(0, read);
        if (read < BlockBytes)
        {
            return;
        }

        var size = SizeOf(block);
        if (block[TypeOffset] != (byte)TarEntryType.ExtendedAttributes)
        {
            var isLong = _records.Remove("size", out var text);
            _contentLeft = Padded(
                isLong && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var real) ? real : size
            );
            return;
        }

        var content = new byte[size <= MaxHeaderBytes ? Padded(size) : throw Invalid()];
        source.ReadExactly(content);
        using var kept = new MemoryStream();
        ReadRecords(content.AsSpan(0, (int)size), kept);
        Encoding.ASCII.GetBytes(Convert.ToString(kept.Length, 8).PadLeft(11, '0') + '\0', block.AsSpan(SizeField));
        block.AsSpan(ChecksumField).Fill((byte)' ');
        Encoding.ASCII.GetBytes(
            Convert.ToString(block.Sum(value => value), 8).PadLeft(6, '0') + '\0',
            block.AsSpan(ChecksumField)
        );
        kept.SetLength(Padded(kept.Length));
        _header = (byte[])[.. block, .. kept.ToArray()];
    }
}
