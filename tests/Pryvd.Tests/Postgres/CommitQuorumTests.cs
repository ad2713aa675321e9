using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Postgres;

/// <summary>
/// Runs the planner against a model of a database that applies decisions late, and whose followers lag and die.
/// </summary>
[Trait("Length", "Slow")]
public sealed class CommitQuorumTests
{
    private const int Seeds = 20;
    private const int Steps = 1_500;

    [Fact]
    public void A_promoted_follower_has_every_acknowledged_commit() =>
        Assert.InRange(Enumerable.Range(0, Seeds).Sum(seed => new Database(seed).Run()), Seeds, int.MaxValue);

    private sealed class Database(int seed)
    {
        private readonly Random _random = new(seed);
        private readonly ShopCluster _cluster = new();

        // A follower has no position until it has streamed from the current primary.
        private readonly long?[] _positions = [0, null, null];
        private long _acknowledged;
        private int? _appliedQuorum;
        private int _promotions;

        private Assignment Primary => _cluster.Primary;

        /// <returns>The number of promotions.</returns>
        public int Run()
        {
            _cluster.Deploy(ShopCluster.File);
            for (var step = 0; step < Steps; step++)
            {
                var copy = _cluster.Replicas[_random.Next(3)];
                var choice = _random.Next(100);
                if (choice < (IsUp(copy) ? 2 : 8))
                {
                    TogglePower(copy);
                }
                else if (choice < 20)
                {
                    Plan();
                }
                else if (IsUp(copy) && choice < 55)
                {
                    ReportPosition(copy);
                }
                else if (IsUp(copy) && IsUp(Primary))
                {
                    WriteOrReceive(copy);
                }

                var holders = CommitQuorum.HoldersOf(_cluster.State.Running, Primary);
                Assert.True(holders.Count == 0 || holders.Exists(HasAllCommits), $"seed {seed}: the holders lack a commit");
            }

            return _promotions;
        }

        private bool HasAllCommits(Assignment copy) => _positions[copy.Instance.Copy] >= _acknowledged;

        private bool IsUp(Assignment copy) => _cluster.State.Nodes.Find(copy.Node)!.State == NodeState.Ready;

        private void TogglePower(Assignment copy)
        {
            string[] states = IsUp(copy) ? ["ready", "unreachable", "dead"] : ["dead", "ready"];
            foreach (var (from, to) in states.Zip(states.Skip(1)))
            {
                Assert.Equal("ok", _cluster.Apply(Make.State(_cluster.State.Nodes.Find(copy.Node)!.Name, from, to)).Code);
            }
        }

        private void WriteOrReceive(Assignment copy)
        {
            var position = _positions[Primary.Instance.Copy]!.Value + (copy == Primary ? 1 : 0);
            _positions[copy.Instance.Copy] = position;
            if (_appliedQuorum is { } awaited && (awaited == 0 || CommitQuorum.Contains(awaited, copy)))
            {
                _acknowledged = position;
            }
        }

        private void ReportPosition(Assignment copy)
        {
            _appliedQuorum = copy == Primary ? copy.Quorum.Awaited : _appliedQuorum;
            _cluster.Positions[copy.Instance] = new ReplicaPosition(
                copy.Generation,
                _cluster.Index,
                _positions[copy.Instance.Copy]
            );
            if (!_cluster.State.Running.IsServing(copy))
            {
                _cluster.Report(copy, "healthy");
            }
        }

        private void Plan()
        {
            var (before, quorum) = (Primary.Instance, Primary.Quorum);
            _cluster.Plan();
            if (Primary.Wanted && Primary.Quorum == quorum && quorum.Holders != quorum.Awaited)
            {
                Assert.True(_cluster.IsWatching, $"seed {seed}: the planner rests while the holders are not confirmed");
            }

            if (Primary.Instance != before)
            {
                Assert.True(HasAllCommits(Primary), $"seed {seed}: {Primary.Instance} was promoted without all commits");
                CommitQuorum.FollowersOf(_cluster.State.Running, Primary).ForEach(copy => _positions[copy.Instance.Copy] = null);
                _appliedQuorum = null;
                _promotions++;
            }
        }
    }
}
