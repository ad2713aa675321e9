using System.Globalization;

namespace Simulation;

/// <summary>
/// A readable log of a run. Lines are recorded only if tracing is on, but every event updates the fingerprint, which shows
/// whether two runs were identical.
/// </summary>
public sealed class Trace(EventScheduler scheduler, bool isOn)
{
    private const int MaxLines = 200_000;

    private readonly Queue<string> _lines = new();

    public bool IsOn => isOn;

    public ulong Fingerprint { get; private set; } = 14695981039346656037UL;

    public IReadOnlyCollection<string> Lines => _lines;

    /// <summary>Adds a line with the time in ticks, the actor and the event.</summary>
    public void Add(string who, string what)
    {
        if (!isOn)
        {
            return;
        }

        var time = (scheduler.Now / (double)SimOptions.Tick).ToString("F3", CultureInfo.InvariantCulture);
        _lines.Enqueue($"{time, 10} {who, -4} {what}");
        if (_lines.Count > MaxLines)
        {
            _lines.Dequeue();
        }
    }

    public void AddToFingerprint(ulong eventHash) =>
        Fingerprint = (Fingerprint ^ eventHash ^ (ulong)scheduler.Now) * 1099511628211UL;
}
