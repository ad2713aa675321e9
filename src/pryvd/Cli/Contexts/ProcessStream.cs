using System.Diagnostics;

namespace Pryvd.Cli.Contexts;

/// <summary>Exposes the standard input and output of a process as one stream. Disposing the stream kills the process.</summary>
internal sealed class ProcessStream(Process process) : Stream
{
    private readonly Stream _from = process.StandardOutput.BaseStream;
    private readonly Stream _to = process.StandardInput.BaseStream;
    private int _isClosed;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override int Read(byte[] buffer, int offset, int count) => _from.Read(buffer, offset, count);

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _from.ReadAsync(buffer, cancellationToken);

    public override void Write(byte[] buffer, int offset, int count)
    {
        _to.Write(buffer, offset, count);
        _to.Flush();
    }

    /// <summary>
    /// Writes and flushes the data, because process streams are buffered on Windows and the HTTP client expects an unbuffered
    /// stream.
    /// </summary>
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await _to.WriteAsync(buffer, cancellationToken);
        await _to.FlushAsync(cancellationToken);
    }

    public override void Flush() => _to.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => _to.FlushAsync(cancellationToken);

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing && Interlocked.Exchange(ref _isClosed, 1) == 0)
        {
            process.Kill();
            process.Dispose();
        }

        base.Dispose(disposing);
    }
}
