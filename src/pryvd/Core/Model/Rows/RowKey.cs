using System.Runtime.CompilerServices;

namespace Pryvd.Model.Rows;

/// <summary>Formats short-lived row keys into a caller's buffer, without allocating.</summary>
public static class RowKey
{
    /// <summary>
    /// A buffer length that is large enough for any row key. The longest key consists of a scope, a variable key and a version.
    /// </summary>
    public const int BufferLength = 512;

    /// <summary>Formats a key and returns the used part of the buffer.</summary>
    /// <param name="buffer">A buffer of <see cref="BufferLength"/> characters.</param>
    public static ReadOnlySpan<char> Write(
        Span<char> buffer,
        [InterpolatedStringHandlerArgument(nameof(buffer))] scoped ref MemoryExtensions.TryWriteInterpolatedStringHandler key
    ) =>
        buffer.TryWrite(ref key, out var length)
            ? buffer[..length]
            : throw new ArgumentException($"a key has more than {buffer.Length} characters", nameof(key));
}
