namespace Pryv.Consensus.Runner;

/// <summary>
/// Combines small writes. A thread opens a batch before it handles several messages. The handlers call <see cref="AtEnd"/>
/// instead of writing immediately, and a single write at the end of the batch sends all their data.
/// </summary>
public static class Batch
{
    [ThreadStatic]
    private static List<Action>? _atEnd;

    [ThreadStatic]
    private static bool _isOpen;

    /// <summary>Begins a batch on this thread. A nested batch becomes part of the outer batch.</summary>
    public static Scope Begin()
    {
        var begun = new Scope(isOutermost: !_isOpen);
        _isOpen = true;
        return begun;
    }

    /// <summary>Runs the action at the end of this thread's batch, or immediately if no batch is open.</summary>
    /// <param name="work">
    /// The action, which must not throw. It runs only once per batch, even if it is passed several times.
    /// </param>
    public static void AtEnd(Action work)
    {
        if (!_isOpen)
        {
            work();
        }
        else if (_atEnd?.Contains(work) != true)
        {
            (_atEnd ??= []).Add(work);
        }
    }

    public readonly ref struct Scope(bool isOutermost)
    {
        public void Dispose()
        {
            if (!isOutermost)
            {
                return;
            }

            _isOpen = false;
            for (var i = 0; i < _atEnd?.Count; i++)
            {
                _atEnd[i]();
            }

            _atEnd?.Clear();
        }
    }
}
