namespace Pryvd.Tests.Operations;

/// <summary>
/// S9: users are added, write, move and are erased, and their names are reused, while instances stop and are restored from old
/// backups.
/// </summary>
public sealed class PeopleTests
{
    private const int Steps = 150;

    [Theory]
    [InlineData(6)]
    [InlineData(11)]
    [InlineData(22)]
    [InlineData(45)]
    public async Task S9_nobody_who_lives_loses_anything_and_nobody_who_was_erased_can_be_read(int seed)
    {
        using var world = new PeopleWorld();
        var random = new Random(seed);
        var told = new List<string>();
        try
        {
            for (var step = 0; step < Steps; step++)
            {
                var (name, instance) = (PeopleWorld.Names[random.Next(PeopleWorld.Names.Count)], random.Next(PeopleWorld.Instances));
                told.Add(await StepAsync(world, random, name, instance));
                world.Check();
            }
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException($"seed {seed}: {failure.Message}\n{string.Join('\n', told.TakeLast(40))}", failure);
        }
    }

    /// <summary>M14: only the cluster's state shows that the home is an older copy.</summary>
    [Fact]
    public async Task S9_nobody_who_was_erased_comes_back_with_an_older_disk()
    {
        using var world = new PeopleWorld();
        foreach (var name in new[] { "ana", "ben" })
        {
            await world.ComeAsync(name, 0);
            await world.WriteAsync(name);
        }

        await world.SaveAsync(0);
        await world.EraseAsync("ana");
        await world.ReturnAsync();
        world.Check();
    }

    private static Task<string> StepAsync(PeopleWorld world, Random random, string name, int instance) => random.Next(10) switch
    {
        0 or 1 => world.IsKnown(name) ? world.EraseAsync(name) : world.ComeAsync(name, instance),
        2 or 3 => world.WriteAsync(name),
        4 => world.MoveAsync(name, instance),
        5 => world.SaveAsync(instance),
        6 => world.RestoreAsync(random.Next(100), isTakenBack: random.Next(4) == 0),
        7 => world.StopAsync(instance),
        8 => world.StartAsync(instance),
        _ => world.LookAsync(instance, TimeSpan.FromSeconds(random.Next(30))),
    };
}
