namespace Pryvd.Model;

/// <summary>
/// The name of the object that an event is about, such as <c>var/cluster/KEY</c> or <c>node/NAME</c>. For a variable, the string
/// is built lazily, because every variable write creates an event on every node and few events are ever read.
/// </summary>
public readonly struct EventSubject : IEquatable<EventSubject>
{
    private const string VariablePrefix = "var/";

    private readonly string? _text;
    private readonly VarName _variable;

    public EventSubject(string text) => _text = text;

    public EventSubject(VarName variable) => _variable = variable;

    /// <summary>The variable that the event is about, or null for other events.</summary>
    public VarName? Variable => _text is null ? _variable : null;

    /// <summary>
    /// Tests whether the name starts with the prefix, without allocating a string. Every watcher calls this for every event.
    /// </summary>
    public bool StartsWith(string prefix)
    {
        if (_text is not null)
        {
            return _text.StartsWith(prefix, StringComparison.Ordinal);
        }

        var remaining = prefix.AsSpan();
        return ConsumeSegment(VariablePrefix, ref remaining)
            && ConsumeSegment(_variable.Scope.Prefix, ref remaining)
            && ConsumeSegment(_variable.Scope.Name, ref remaining)
            && ConsumeSegment("/", ref remaining)
            && ConsumeSegment(_variable.Key, ref remaining)
            && remaining.IsEmpty;
    }

    public bool Equals(EventSubject other) => ToString() == other.ToString();

    public override bool Equals(object? obj) => obj is EventSubject other && Equals(other);

    public override int GetHashCode() => ToString().GetHashCode(StringComparison.Ordinal);

    public override string ToString() => _text ?? $"{VariablePrefix}{_variable.Scope}/{_variable.Key}";

    /// <summary>
    /// Returns whether the segment and the remaining prefix match for as far as both go. Removes the compared characters from the
    /// prefix.
    /// </summary>
    private static bool ConsumeSegment(string segment, ref ReadOnlySpan<char> remaining)
    {
        var common = Math.Min(segment.Length, remaining.Length);
        var isSame = remaining[..common].SequenceEqual(segment.AsSpan(0, common));
        remaining = remaining[common..];
        return isSame;
    }
}
