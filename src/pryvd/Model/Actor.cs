namespace Pryvd.Model;

/// <summary>
/// The originator of a change: the uid and pid of a client of a node's local socket, or the daemon itself (uid -1).
/// </summary>
public sealed record Actor(string Node, int Uid, int Pid)
{
    /// <summary>
    /// Name and address of the HTTP client, or empty for other clients. It is persisted only as part of the text that describes
    /// why a change was made.
    /// </summary>
    public string Remote { get; init; } = "";

    public override string ToString() =>
        Uid < 0 ? $"pryvd@{Node}" : string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{Uid}@{Node}");
}
