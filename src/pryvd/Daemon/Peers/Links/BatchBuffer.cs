using System.Buffers;

namespace Pryvd.Peers.Links;

/// <summary>
/// A buffer that is reused for successive batches. The buffer shrinks only after many consecutive small batches.
/// </summary>
internal sealed class BatchBuffer
{
    private const int MaxIdleBytes = 64 * 1024;

    /// <summary>Number of batches between two checks of whether the buffer can shrink.</summary>
    private const int WindowSize = 64;

    private ArrayBufferWriter<byte> _bytes = new();
    private int _batchCount;
    private int _largest;

    /// <summary>Returns an empty buffer. The previous batch is discarded.</summary>
    public ArrayBufferWriter<byte> Next()
    {
        _largest = Math.Max(_largest, _bytes.WrittenCount);
        if (++_batchCount == WindowSize)
        {
            _bytes = _bytes.Capacity > MaxIdleBytes && _largest < _bytes.Capacity / 8 ? new() : _bytes;
            (_batchCount, _largest) = (0, 0);
        }

        _bytes.ResetWrittenCount();
        return _bytes;
    }
}
