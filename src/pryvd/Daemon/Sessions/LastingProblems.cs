using System.Collections.Concurrent;
using Pryvd.Model;

namespace Pryvd.Sessions;

/// <summary>
/// Reports a background task as a node warning once the task has been failing for 15 seconds. The text of a warning is not
/// updated afterwards, because every change would be written to the replicated log.
/// </summary>
public sealed class LastingProblems(TimeProvider clock)
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(15);

    private readonly ConcurrentDictionary<string, (NodeWarning Warning, long Since)> _all = new(StringComparer.Ordinal);

    public IEnumerable<NodeWarning> Warnings =>
        _all.Where(item => clock.GetElapsedTime(item.Value.Since) >= Grace)
            .OrderBy(item => item.Key, StringComparer.Ordinal)
            .Select(item => item.Value.Warning)
            .Distinct();

    /// <summary>Records the result of a background task's latest attempt.</summary>
    /// <param name="task">Identifies the task.</param>
    /// <param name="warning">Null if the attempt succeeded, or if the task is no longer needed.</param>
    public void Set(string task, NodeWarning? warning)
    {
        if (warning is null)
        {
            _all.TryRemove(task, out _);
        }
        else if (!_all.TryGetValue(task, out var known) || known.Warning.Subject != warning.Subject)
        {
            _all[task] = (warning, clock.GetTimestamp());
        }
    }

    public void RemoveWhere(Func<NodeWarning, bool> isObsolete)
    {
        foreach (var item in _all.Where(item => isObsolete(item.Value.Warning)))
        {
            _all.TryRemove(item);
        }
    }
}
