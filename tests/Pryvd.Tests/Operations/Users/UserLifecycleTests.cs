namespace Pryvd.Tests.Operations;

/// <summary>
/// S9: users are added, write, move and are erased, and their names are reused, while instances stop and are restored from old
/// backups.
/// </summary>
public sealed class UserLifecycleTests
{
    private const int Steps = 150;

    [Theory]
    [Trait("Length", "Slow")]
    [InlineData(6)]
    [InlineData(11)]
    [InlineData(22)]
    [InlineData(45)]
    public async Task S9_active_users_lose_nothing_and_the_data_of_erased_users_cannot_be_read(int seed)
    {
        using var world = new UserLifecycleWorld();
        var random = new Random(seed);
        var history = new List<string>();
        try
        {
            for (var step = 0; step < Steps; step++)
            {
                var (name, instance) = (
                    UserLifecycleWorld.Names[random.Next(UserLifecycleWorld.Names.Count)],
                    random.Next(UserLifecycleWorld.Instances)
                );
                history.Add(await StepAsync(world, random, name, instance));
                world.Check();
            }
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException(
                $"seed {seed}: {failure.Message}\n{string.Join('\n', history.TakeLast(40))}",
                failure
            );
        }
    }

    /// <summary>M14: only the cluster's state shows that the home is an older copy.</summary>
    [Fact]
    public async Task S9_an_erased_user_does_not_come_back_with_an_older_disk()
    {
        using var world = new UserLifecycleWorld();
        foreach (var name in new[] { "ana", "ben" })
        {
            await world.AddAsync(name, 0);
            await world.WriteAsync(name);
        }

        await world.SaveAsync(0);
        await world.EraseAsync("ana");
        await world.RebootWithOldDiskAsync();
        world.Check();
    }

    private static Task<string> StepAsync(UserLifecycleWorld world, Random random, string name, int instance) =>
        random.Next(10) switch
        {
            0 or 1 => world.IsKnown(name) ? world.EraseAsync(name) : world.AddAsync(name, instance),
            2 or 3 => world.WriteAsync(name),
            4 => world.MoveAsync(name, instance),
            5 => world.SaveAsync(instance),
            6 => world.RestoreAsync(random.Next(100), isRolledBack: random.Next(4) == 0),
            7 => world.StopAsync(instance),
            8 => world.StartAsync(instance),
            _ => world.PollAsync(instance, TimeSpan.FromSeconds(random.Next(30))),
        };
}
