using System.Globalization;

namespace Pryv.Consensus;

/// <summary>
/// Identifies a Raft member. The id is random, is stored in the log's header and is never reused. A node that has lost its log
/// rejoins with a new id, because it has forgotten the votes and acknowledgements that it gave under the old id.
/// </summary>
public readonly record struct MemberId(ulong Value) : IComparable<MemberId>
{
    public static readonly MemberId None = new(0);

    public bool IsNone => Value == 0;

    public int CompareTo(MemberId other) => Value.CompareTo(other.Value);

    /// <summary>Reads the form that <see cref="ToString"/> writes (1 to 16 hexadecimal digits).</summary>
    public static bool TryParse(string? text, out MemberId id)
    {
        var parsed = ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value);
        id = new MemberId(value);
        return parsed && value != 0;
    }

    public override string ToString() => Value.ToString("x", CultureInfo.InvariantCulture);
}
