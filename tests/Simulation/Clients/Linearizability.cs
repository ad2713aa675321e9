namespace Simulation;

/// <summary>
/// Checks the history of one register: is there an order of the operations, each between its start and end, in which every read
/// sees the last write and every write replaces the value it reported? The search is Wing and Gong's with Lowe's memoization
/// ("Testing for linearizability", 2017), keyed by the placed operations and the current value.
/// </summary>
public static class Linearizability
{
    public static bool IsLinearizable(IEnumerable<Operation> history)
    {
        var all = history.ToList();
        var observedValues = all.Where(o => !o.IsWrite || o.Before is not null)
            .Select(o => o.IsWrite ? o.Before!.Value : o.Value)
            .ToHashSet();

        // An unanswered write whose value was never observed constrains nothing, because it may never have happened.
        var operations = all.Where(o => !o.IsOpen || (o.IsWrite && observedValues.Contains(o.Value)))
            .OrderBy(o => o.Start)
            .ToArray();
        return new Search(operations).Run();
    }

    /// <summary>A depth-first search with an explicit stack, because long histories would overflow the call stack.</summary>
    private sealed class Search(Operation[] operations)
    {
        private readonly HashSet<(UInt128 Placed, int First, long Value)> _tried = [];
        private readonly Stack<State> _states = new();

        public bool Run()
        {
            _states.Push(new State(0, UInt128.Zero, 0));
            while (_states.TryPop(out var state))
            {
                if (state.First == operations.Length)
                {
                    return true;
                }

                if (_tried.Add((state.Placed, state.First, state.Value)))
                {
                    PushNext(state);
                }
            }

            return false;
        }

        /// <summary>Any operation that started before the earliest end among the unplaced operations may come next.</summary>
        private void PushNext(State state)
        {
            var deadline = long.MaxValue;
            for (var i = state.First; i < operations.Length && operations[i].Start <= deadline; i++)
            {
                if (state.Has(i))
                {
                    continue;
                }

                deadline = Math.Min(deadline, operations[i].End);
                if (Fits(operations[i], state.Value))
                {
                    _states.Push(state.Place(i, operations[i]));
                }
            }
        }

        private static bool Fits(Operation operation, long value) =>
            operation.IsWrite ? operation.Before is null || operation.Before == value : operation.Value == value;
    }

    /// <param name="First">The first unplaced operation. All earlier ones are placed.</param>
    /// <param name="Placed">Bit mask of the placed operations among the 128 starting at <paramref name="First"/>.</param>
    private readonly record struct State(int First, UInt128 Placed, long Value)
    {
        private const int Window = 128;

        public bool Has(int operation) => operation - First < Window && (Placed >> (operation - First) & 1) == 1;

        public State Place(int operation, Operation placed)
        {
            SimulationException.Require(operation - First < Window, "more operations overlap than the checker can hold");
            var next = Placed | (UInt128.One << (operation - First));
            var first = First;
            while ((next & 1) == 1)
            {
                next >>= 1;
                first++;
            }

            return new State(first, next, placed.IsWrite ? placed.Value : Value);
        }
    }
}
