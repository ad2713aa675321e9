using System.Diagnostics;
using FsCheck;
using FsCheck.Fluent;
using Pryv.Consensus;
using Pryvd.Sessions;

namespace Pryvd.Tests.Sessions;

/// <summary>
/// Invariant 6: a stale answer reports its age, which is the time since the state last contained everything that was committed.
/// </summary>
public sealed class StateAgeTests
{
    private readonly StateAge _age = new();

    [Fact]
    public void The_age_is_unknown_until_a_commit_index_from_the_leader_has_been_applied()
    {
        Assert.Null(_age.GetAge(I(5), Second(1)));
        _age.RecordCommit(I(7), I(5), Second(1));
        Assert.Null(_age.GetAge(I(6), Second(2)));
        Assert.Equal(TimeSpan.FromSeconds(2), _age.GetAge(I(7), Second(3)));
    }

    [Fact]
    public void The_age_of_a_lagging_node_grows_despite_heartbeats()
    {
        _age.RecordCommit(I(10), I(10), Second(1));
        for (var second = 2; second <= 20; second++)
        {
            _age.RecordCommit(I(100), I(50), Second(second));
        }

        Assert.Equal(TimeSpan.FromSeconds(19), _age.GetAge(I(50), Second(20)));
        Assert.Equal(TimeSpan.FromSeconds(0), _age.GetAge(I(100), Second(20)));
    }

    /// <summary>The commit index in a heartbeat is capped at what that follower already has.</summary>
    [Fact]
    public void A_lower_commit_index_than_before_does_not_reduce_the_age()
    {
        _age.RecordCommit(I(10), I(10), Second(1));
        _age.RecordCommit(I(100), I(10), Second(2));
        _age.RecordCommit(I(10), I(10), Second(9));
        Assert.Equal(TimeSpan.FromSeconds(8), _age.GetAge(I(10), Second(9)));
    }

    /// <summary>
    /// Compares with a list of all heartbeats. Because memory is bounded, the age may be overestimated, but never underestimated.
    /// </summary>
    [Fact]
    public void The_age_is_never_underestimated() =>
        Check.QuickThrowOnFailure(Prop.ForAll<(byte Commit, byte Applied)[]>(IsTrue));

    private static bool IsTrue((byte Commit, byte Applied)[] heartbeats)
    {
        var age = new StateAge();
        var (all, commit, applied) = (new List<(long Commit, long At)>(), 0L, 0L);
        for (var i = 0; i < heartbeats.Length; i++)
        {
            commit += heartbeats[i].Commit % 3;
            applied = Math.Min(commit, applied + (heartbeats[i].Applied % 3));
            all.Add((commit, Second(i)));
            age.RecordCommit(I(commit), I(applied), Second(i));
            var truth = all.Where(t => t.Commit <= applied).Select(t => (long?)t.At).Max();
            var reported = age.GetAge(I(applied), Second(i));
            var exact = truth is { } at ? Stopwatch.GetElapsedTime(at, Second(i)) : (TimeSpan?)null;
            if (
                reported < exact
                || (reported is null != exact is null && heartbeats.Length <= 60)
                || (heartbeats.Length <= 60 && reported != exact)
            )
            {
                return false;
            }
        }

        return true;
    }

    private static LogIndex I(long index) => new(index);

    private static long Second(int second) => (second + 1) * Stopwatch.Frequency;
}
