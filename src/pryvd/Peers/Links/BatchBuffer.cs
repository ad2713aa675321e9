using System.Buffers;

namespace Pryvd.Peers.Links;

/// <summary>
/// A buffer that is reused for successive batches. Memory from a busy period is released during a quiet one, not between a large
/// batch and a small one.
/// </summary>
internal sealed class BatchBuffer
{
    private const int KeptBytes = 64 * 1024;

    /// <summary>Number of batches after which the buffer's size is reconsidered.</summary>
    private const int Batches = 64;

    private ArrayBufferWriter<byte> _bytes = new();
    private int _begun;
    private int _largest;

    /// <summary>Returns an empty buffer. The previous batch is discarded.</summary>
    public ArrayBufferWriter<byte> Begin()
    {
        _largest = Math.Max(_largest, _bytes.WrittenCount);
        if (++_begun == Batches)
        {
            _bytes = _bytes.Capacity > KeptBytes && _largest < _bytes.Capacity / 8 ? new() : _bytes;
            (_begun, _largest) = (0, 0);
        }

        _bytes.ResetWrittenCount();
        return _bytes;
    }
}
