using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Allows one hook at a time per user and instance. A cancelled hook therefore finishes before it is rolled back; a freeze that
/// ran after its thaw would last forever.
/// </summary>
internal sealed class UserTurns
{
    private readonly Dictionary<(InstanceId Side, string User), Turn> _turns = [];

    /// <returns>A handle that releases the lock when disposed.</returns>
    public async Task<IDisposable> EnterAsync(InstanceId side, string user, CancellationToken cancel)
    {
        Turn turn;
        lock (_turns)
        {
            turn = _turns.TryGetValue((side, user), out var known) ? known : _turns[(side, user)] = new Turn(this, side, user);
            turn.Wanted++;
        }

        try
        {
            await turn.Taken.WaitAsync(cancel);
            return turn;
        }
        catch (OperationCanceledException)
        {
            turn.Leave();
            throw;
        }
    }

    private sealed class Turn(UserTurns turns, InstanceId side, string user) : IDisposable
    {
        public SemaphoreSlim Taken { get; } = new(1);

        /// <summary>Number of holders and waiters. The entry is removed when it reaches zero.</summary>
        public int Wanted { get; set; }

        public void Dispose()
        {
            Taken.Release();
            Leave();
        }

        public void Leave()
        {
            lock (turns._turns)
            {
                if (--Wanted == 0)
                {
                    turns._turns.Remove((side, user));
                }
            }
        }
    }
}
