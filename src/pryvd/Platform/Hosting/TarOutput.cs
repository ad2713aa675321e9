using System.Formats.Tar;

namespace Pryvd.Hosting;

/// <summary>
/// Writes a tar archive whose reader notices every failure. A disposed <see cref="TarWriter"/> would end the archive properly even
/// after an exception, and it writes more or less than a header announces if a file changes meanwhile.
/// </summary>
internal sealed class TarOutput(Stream output)
{
    /// <summary>The user name of an entry that gets the owner of its folder. No account can have it.</summary>
    public const string InheritedOwner = ":folder";

    private const int EndBytes = 1_024;

    private TarWriter Writer => new(output, TarEntryFormat.Gnu, leaveOpen: true);

    /// <summary>.NET replaces the bytes of a name that is not UTF-8, after which two files may have the same name.</summary>
    /// <exception cref="InvalidDataException">The name has been changed in that way.</exception>
    public static string RequireText(string name) =>
        name.Contains('\ufffd', StringComparison.Ordinal)
            ? throw new InvalidDataException(
                $"the name '{name}' is not UTF-8. Rename the file, or run tar with 'pryvd exec' to keep such names"
            )
            : name;

    public void Add(TarEntry entry)
    {
        RequireText(entry.Name);
        RequireText(entry.LinkName);
        Writer.WriteEntry(entry);
    }

    /// <exception cref="IOException">The content is shorter than the length.</exception>
    public void Add(TarEntry entry, Stream content, long length)
    {
        entry.DataStream = new Content(entry.Name, content, length);
        Add(entry);
    }

    /// <summary>Adds a local folder without its content, a link, or an entry of length zero.</summary>
    public void Add(string path, string name) => Writer.WriteEntry(path, RequireText(name));

    public void Complete() => output.Write(new byte[EndBytes]);

    /// <summary>Claims to be seekable, because the writer asks only such a stream for its length.</summary>
    private sealed class Content(string name, Stream source, long length) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => true;

        public override bool CanWrite => false;

        public override long Length => length;

        public override long Position { get; set; }

        public override int Read(byte[] buffer, int offset, int count)
        {
            var wanted = (int)Math.Min(count, length - Position);
            var read = wanted == 0 ? 0 : source.Read(buffer, offset, wanted);
            Position += read;
            return read == 0 && wanted > 0 ? throw new IOException($"{name} became shorter while it was read") : read;
        }

        public override void Flush() { }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
