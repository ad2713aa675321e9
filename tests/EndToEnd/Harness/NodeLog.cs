namespace EndToEnd.Harness;

/// <summary>The most recent output lines of a daemon, across restarts.</summary>
public sealed class NodeLog
{
    private const int MaxLines = 20_000;

    private readonly Lock _gate = new();
    private readonly Queue<string> _lines = new();

    public void Add(string? line)
    {
        lock (_gate)
        {
            if (line is not null)
            {
                _lines.Enqueue(line);
            }

            if (_lines.Count > MaxLines)
            {
                _lines.Dequeue();
            }
        }
    }

    public IReadOnlyList<string> Read()
    {
        lock (_gate)
        {
            return [.. _lines];
        }
    }

    /// <summary>
    /// Returns the newest lines, without the audit entries of successful calls, of which a test produces thousands.
    /// </summary>
    public IEnumerable<string> Tail(int count) =>
        Read()
            .Where(line =>
                !(line.Contains("[audit]", StringComparison.Ordinal) && line.Contains(": OK in ", StringComparison.Ordinal))
            )
            .TakeLast(count);

    public bool Contains(string text) => Read().Any(line => line.Contains(text, StringComparison.Ordinal));
}
