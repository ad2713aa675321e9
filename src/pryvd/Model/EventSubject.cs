namespace Pryvd.Model;

/// <summary>
/// The subject of an event, for example <c>var/cluster/KEY</c> or <c>node/NAME</c>. For a variable the string is built on demand,
/// because every write creates an event on every node and few are ever read.
/// </summary>
public readonly struct EventSubject : IEquatable<EventSubject>
{
    private const string OfVariables = "var/";

    private readonly string? _text;
    private readonly VarName _variable;

    public EventSubject(string text) => _text = text;

    public EventSubject(VarName variable) => _variable = variable;

    /// <summary>The variable, or null if the subject is not a variable.</summary>
    public VarName? Variable => _text is null ? _variable : null;

    /// <summary>Does not allocate the string, because every watcher calls this for every event.</summary>
    public bool StartsWith(string prefix)
    {
        if (_text is not null)
        {
            return _text.StartsWith(prefix, StringComparison.Ordinal);
        }

        var left = prefix.AsSpan();
        return Passes(OfVariables, ref left) && Passes(_variable.Scope.Prefix, ref left) && Passes(_variable.Scope.Name, ref left)
            && Passes("/", ref left) && Passes(_variable.Key, ref left) && left.IsEmpty;
    }

    public bool Equals(EventSubject other) => ToString() == other.ToString();

    public override bool Equals(object? obj) => obj is EventSubject other && Equals(other);

    public override int GetHashCode() => ToString().GetHashCode(StringComparison.Ordinal);

    public override string ToString() => _text ?? $"{OfVariables}{_variable.Scope}/{_variable.Key}";

    /// <summary>
    /// Compares a segment of the subject with the start of the remaining prefix, and advances past the compared characters.
    /// </summary>
    private static bool Passes(string piece, ref ReadOnlySpan<char> left)
    {
        var common = Math.Min(piece.Length, left.Length);
        var isSame = left[..common].SequenceEqual(piece.AsSpan(0, common));
        left = left[common..];
        return isSame;
    }
}
