namespace Pryvd.Tests.Operations;

/// <summary>S4: writes, moves, restores, removals, outages and takeovers in a random order.</summary>
public sealed class UserReplicaRunTests
{
    private const int Seeds = 60;
    private const int Steps = 150;

    [Fact]
    public void Each_replica_ends_equal_to_its_source_and_a_removed_user_is_in_none()
    {
        var done = new HashSet<string>();
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var run = new UserReplicaRun(seed);
            try
            {
                for (var step = 0; step < Steps; step++)
                {
                    run.Step();
                }

                run.Heal();
            }
            catch (Exception failure)
            {
                throw new InvalidOperationException(
                    $"{failure.Message}\nSEED={seed}\n{string.Join('\n', run.Log.TakeLast(30))}",
                    failure
                );
            }

            done.UnionWith(run.Log.Select(line => line.Split(' ')[0]));
        }

        Assert.Superset(
            new HashSet<string> { "moved", "kept", "restored", "returned", "removed", "promoted", "continued" },
            done
        );
    }
}
