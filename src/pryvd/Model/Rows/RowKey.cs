using System.Runtime.CompilerServices;

namespace Pryvd.Model.Rows;

/// <summary>Formats short-lived row keys into a caller's buffer, without allocating.</summary>
public static class RowKey
{
    /// <summary>Large enough for any key. The longest consists of a scope, a variable key and a version.</summary>
    public const int Room = 512;

    /// <summary>Formats a key and returns the used part of the buffer.</summary>
    /// <param name="room">A buffer of <see cref="Room"/> characters.</param>
    public static ReadOnlySpan<char> Write(
        Span<char> room, [InterpolatedStringHandlerArgument(nameof(room))] scoped ref MemoryExtensions.TryWriteInterpolatedStringHandler key) =>
        room.TryWrite(ref key, out var length) ? room[..length] : throw new ArgumentException($"a key has more than {room.Length} characters", nameof(key));
}
