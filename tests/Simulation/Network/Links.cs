namespace Simulation;

/// <summary>Tracks which machine can reach which, separately for each direction.</summary>
public sealed class Links
{
    private readonly HashSet<(int From, int To)> _cut = [];

    public bool AreAllUp => _cut.Count == 0;

    public bool Reaches(int from, int to) => !_cut.Contains((from, to));

    public void Heal() => _cut.Clear();

    public void CutOneWay(int from, int to) => _cut.Add((from, to));

    /// <summary>Cuts the links between the two sets of machines in both directions.</summary>
    public void Partition(IReadOnlyCollection<int> left, IReadOnlyCollection<int> right)
    {
        foreach (var (one, other) in left.SelectMany(_ => right, (one, other) => (one, other)))
        {
            _cut.Add((one, other));
            _cut.Add((other, one));
        }
    }
}
