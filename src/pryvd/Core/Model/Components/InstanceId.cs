using System.Globalization;

namespace Pryvd.Model.Components;

/// <summary>
/// Identifies a numbered instance of a component (<c>core/0</c>) or an additional replica of the instance (<c>core/0.1</c>).
/// Sorts by component, instance number and replica number.
/// </summary>
/// <param name="Copy">The replica number. 0 for the first replica and for instances that are not replicated.</param>
public readonly record struct InstanceId(string Component, int Ordinal, int Copy = 0) : IComparable<InstanceId>
{
    // The name of one program (part) within the instance. An empty name is stored as null, so that the struct's default value
    // equals an id without such a name.
    private readonly string? _part;

    /// <summary>
    /// The service name in an id such as <c>core/0/db</c>, or empty if the id means the whole instance. Only the instance's own
    /// node deals with single services.
    /// </summary>
    public string Part
    {
        get => _part ?? "";
        init => _part = value.Length == 0 ? null : value;
    }

    /// <summary>The instance id without the program name: <c>wiki/0/db</c> becomes <c>wiki/0</c>.</summary>
    public InstanceId Parent => this with { Part = "" };

    /// <summary>
    /// The instance number and replica number combined into one integer, for use in messages. For the first replica it equals the
    /// instance number.
    /// </summary>
    public int Number => Ordinal + (Copy * ComponentSpec.MaxCount);

    /// <summary>The id of the instance's first replica.</summary>
    public InstanceId First => this with { Copy = 0 };

    /// <summary>The text after the component name, such as <c>0</c> or <c>0.1</c>.</summary>
    public string Suffix => Copy == 0 ? Text(Ordinal) : $"{Text(Ordinal)}.{Text(Copy)}";

    /// <summary>Creates an id from one number that encodes both the instance and its replica.</summary>
    /// <param name="component">Name of the component.</param>
    /// <param name="number">A value of <see cref="Number"/>. It is external input and may be invalid.</param>
    public static InstanceId FromNumber(string component, int number) =>
        number < ComponentSpec.MaxCount
            ? new InstanceId(component, number)
            : new InstanceId(component, number % ComponentSpec.MaxCount, number / ComponentSpec.MaxCount);

    public static bool TryParse(string text, out InstanceId id)
    {
        var slash = text.LastIndexOf('/');
        var dot = text.IndexOf('.', slash + 1);
        var (ordinal, copy) = (
            ParseNumber(text.AsSpan(slash + 1, (dot < 0 ? text.Length : dot) - slash - 1)),
            dot < 0 ? 0 : ParseNumber(text.AsSpan(dot + 1))
        );
        var isId =
            slash > 0
            && Names.IsName(text[..slash])
            && ordinal is >= 0 and < ComponentSpec.MaxCount
            && copy < ComponentSpec.MaxReplicas
            && (dot < 0 || copy > 0);
        id = isId ? new InstanceId(text[..slash], ordinal, copy) : default;
        return isId;
    }

    /// <summary>
    /// Like <see cref="TryParse"/>, but also accepts the name of a service (part) at the end, as in <c>core/0/db</c>.
    /// </summary>
    public static bool TryParseWithPart(string text, out InstanceId id)
    {
        var end = text.LastIndexOf('/');
        if (
            end > 0
            && text.IndexOf('/', StringComparison.Ordinal) < end
            && Names.IsName(text[(end + 1)..])
            && TryParse(text[..end], out var parent)
        )
        {
            id = parent with { Part = text[(end + 1)..] };
            return true;
        }

        return TryParse(text, out id);
    }

    /// <summary>Returns the ids among the texts.</summary>
    public static IReadOnlyList<InstanceId> ParseValid(IEnumerable<string> texts) =>
        [.. texts.SelectMany<string, InstanceId>(text => TryParse(text, out var id) ? [id] : [])];

    public int CompareTo(InstanceId other)
    {
        var byComponent = string.CompareOrdinal(Component, other.Component);
        if (byComponent != 0)
        {
            return byComponent;
        }

        var byOrdinal = Ordinal.CompareTo(other.Ordinal);
        if (byOrdinal != 0)
        {
            return byOrdinal;
        }

        var byCopy = Copy.CompareTo(other.Copy);
        return byCopy != 0 ? byCopy : string.CompareOrdinal(Part, other.Part);
    }

    public override string ToString() => _part is null ? $"{Component}/{Suffix}" : $"{Component}/{Suffix}/{_part}";

    /// <summary>Parses a number in canonical form, without leading zeros. Returns -1 for any other text.</summary>
    private static int ParseNumber(ReadOnlySpan<char> text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && Text(number).AsSpan().SequenceEqual(text)
            ? number
            : -1;

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
