namespace Simulation;

/// <summary>One operation on a register, as its client observed it.</summary>
/// <param name="Key">The register.</param>
/// <param name="IsWrite">Whether <paramref name="Value"/> was written rather than read.</param>
/// <param name="Value">The value. Every write has a unique one.</param>
/// <param name="Before">The value that a write replaced, or null if its reply never arrived.</param>
/// <param name="Start">When the request was sent.</param>
/// <param name="End">When the reply arrived, or <see cref="long.MaxValue"/> if it never did. The operation may then take effect
/// at any later time.</param>
public sealed record Operation(int Key, bool IsWrite, long Value, long? Before, long Start, long End)
{
    public bool IsOpen => End == long.MaxValue;

    public override string ToString() =>
        $"{Start}..{(IsOpen ? "?" : End)} {(IsWrite ? $"writes {Value} over {Before?.ToString(System.Globalization.CultureInfo.InvariantCulture) ?? "?"}" : $"reads {Value}")}";
}
