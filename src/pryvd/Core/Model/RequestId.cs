using Pryv.Consensus;

namespace Pryvd.Model;

/// <summary>
/// Identifies a request across retries. The id consists of 32 hexadecimal digits and the Raft log index that was last applied
/// when the id was created.
/// </summary>
public readonly record struct RequestId(string Digits, LogIndex CreatedAt) : IComparable<RequestId>
{
    public const int Length = 32;

    public bool IsNone => Digits.Length == 0;

    public bool IsValid => Names.IsHex(Digits, Length, Length) && CreatedAt >= LogIndex.Zero;

    /// <summary>Parses the format of <see cref="ToString"/>, which the API also uses.</summary>
    public static bool TryParse(string text, out RequestId id)
    {
        id = new RequestId("", LogIndex.Zero);
        var dash = text.IndexOf('-');
        if (
            dash < 0
            || !long.TryParse(
                text.AsSpan(dash + 1),
                System.Globalization.NumberStyles.None,
                System.Globalization.CultureInfo.InvariantCulture,
                out var index
            )
        )
        {
            return false;
        }

        id = new RequestId(text[..dash], new LogIndex(index));
        return id.IsValid;
    }

    /// <summary>Orders request ids by creation log index, then by their digits.</summary>
    public int CompareTo(RequestId other)
    {
        var byIndex = CreatedAt.CompareTo(other.CreatedAt);
        return byIndex != 0 ? byIndex : string.CompareOrdinal(Digits, other.Digits);
    }

    /// <summary>Formats the id as 32 digits, a dash and the index.</summary>
    public override string ToString() => $"{Digits}-{CreatedAt}";
}
