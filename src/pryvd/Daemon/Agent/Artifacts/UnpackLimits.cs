namespace Pryvd.Agent.Artifacts;

/// <summary>Limits for unpacking an archive.</summary>
/// <param name="Entries">Maximum number of files, folders and links.</param>
/// <param name="Bytes">Maximum unpacked size.</param>
/// <param name="Ratio">
/// Maximum ratio of unpacked to packed size. Applies only once the unpacked size exceeds <paramref name="FreeBytes"/>.
/// </param>
/// <param name="FreeBytes">Unpacked size that is allowed regardless of the ratio.</param>
public sealed record UnpackLimits(int Entries, long Bytes, int Ratio, long FreeBytes)
{
    public static readonly UnpackLimits Default = new(100_000, 16L << 30, 200, 64L << 20);

    public long BytesFor(long packed) => Math.Min(Bytes, Math.Max(FreeBytes, packed > Bytes / Ratio ? Bytes : packed * Ratio));
}
