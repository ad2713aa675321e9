namespace Pryvd.Mirror.Wire;

/// <summary>A set of kinds of change, with one bit for each. Both ends exchange theirs before the first change.</summary>
internal readonly record struct ChangeKinds(ulong Bits)
{
    private const int Capacity = 64;

    /// <summary>The kinds that this program sends and applies.</summary>
    public static readonly ChangeKinds Known = Create(Enum.GetValues<ChangeKind>());

    public static ChangeKinds Decode(ref ByteReader reader) => new(reader.Read<ulong>());

    /// <summary>Returns why a sender with these kinds cannot stream to a receiver, or null if it can.</summary>
    public string? FindMismatch(ChangeKinds receiver) =>
        (Bits & ~receiver.Bits) == 0
            ? null
            : "the standby's mirror process is too old for the instance's. Upgrade pryvd on the standby's machine";

    public bool Contains(ChangeKind kind) => (int)kind < Capacity && (Bits & (1UL << (int)kind)) != 0;

    private static ChangeKinds Create(IEnumerable<ChangeKind> kinds) =>
        new(kinds.Aggregate(0UL, (bits, kind) => bits | (1UL << (int)kind)));
}
