namespace Pryvd.Model;

/// <summary>A record of one change to the cluster state.</summary>
/// <param name="Kind">For example var.set, node.state or token.created.</param>
/// <param name="About">The object that changed. <see cref="Subject"/> returns its name as a string.</param>
/// <param name="OldValue">JSON text, or empty if there was no value. Secrets are masked, and long values are replaced by their
/// size and hash.</param>
public sealed record Event(
    EventPosition Position,
    long TimeMs,
    Actor Actor,
    string Kind,
    EventSubject About,
    Utf8Text OldValue,
    Utf8Text NewValue,
    string Cause
)
{
    public string Subject => About.ToString();

    public string Old => OldValue.ToString();

    public string New => NewValue.ToString();
}
