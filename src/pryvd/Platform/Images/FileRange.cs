using Microsoft.Win32.SafeHandles;

namespace Pryvd.Agent.Images;

/// <summary>A range of bytes in a file, such as one layer in an image archive.</summary>
internal sealed record FileRange(string Path, long Offset, long Length)
{
    public Stream Open() => new RangeStream(File.OpenHandle(Path), Offset, Length);

    private sealed class RangeStream(SafeFileHandle file, long start, long length) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => true;

        public override bool CanWrite => false;

        public override long Length => length;

        public override long Position { get; set; }

        public override int Read(byte[] buffer, int offset, int count)
        {
            var wanted = (int)Math.Clamp(length - Position, 0, count);
            var read = RandomAccess.Read(file, buffer.AsSpan(offset, wanted), start + Position);
            if (read == 0 && wanted > 0)
            {
                throw new EndOfStreamException("The archive is truncated.");
            }

            Position += read;
            return read;
        }

        public override long Seek(long offset, SeekOrigin origin) =>
            Position = origin switch
            {
                SeekOrigin.Begin => offset,
                SeekOrigin.Current => Position + offset,
                _ => length + offset,
            };

        public override void Flush() { }

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            file.Dispose();
            base.Dispose(disposing);
        }
    }
}
