namespace Pryvd.Model;

/// <summary>
/// Identifies who made a change: a client of a node's local socket (by uid and pid), or the daemon itself (uid -1).
/// </summary>
public sealed record Actor(string Node, int Uid, int Pid)
{
    /// <summary>
    /// Name and address of the HTTP client, or empty for other clients. This value has no stored field; it is saved only within
    /// the text that gives the reason for a change.
    /// </summary>
    public string Remote { get; init; } = "";

    public override string ToString() =>
        Uid < 0 ? $"pryvd@{Node}" : string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{Uid}@{Node}");
}
