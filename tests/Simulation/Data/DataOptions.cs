using Pryv.Consensus.Core;
using Pryvd.Model.Components;
using Simulation.Components;

namespace Simulation.Data;

/// <summary>The component of a run.</summary>
/// <param name="Freezes">It has the hooks <c>freeze</c> and <c>thaw</c>.</param>
internal sealed record DataOptions(HomePolicy Home, bool RollsDataBack, bool Freezes, int Count)
{
    public const string Name = "db";
    public const int StandbyIntervalMs = 3_000;

    private static readonly HookSpec Hook = new(["hook"], 1_000);

    public bool IsContinuous { get; init; }

    /// <summary>The size of an instance's data, which a catch-up must read and a standby must fit.</summary>
    public int SizeMb { get; init; } = 100;

    public int LinkMbPerSecond { get; init; } = 100;

    public int WriteIntervalMs { get; init; } = 400;

    public int CatchUpMs => 1_000 * SizeMb / LinkMbPerSecond;

    public static DataOptions Continuous(ulong seed)
    {
        var random = new SeededRandom(seed);
        return FromSeed(seed) with
        {
            Home = HomePolicy.Standby,
            IsContinuous = true,
            SizeMb = 10 << random.Next(6),
            LinkMbPerSecond = 40 << random.Next(3),
        };
    }

    public static DataOptions FromSeed(ulong seed)
    {
        var random = new SeededRandom(~seed);
        HomePolicy[] homes = [HomePolicy.Standby, HomePolicy.Standby, HomePolicy.Wait, HomePolicy.Move];
        return new DataOptions(homes[random.Next(homes.Length)], random.Next(4) > 0, random.Next(2) == 0, 1 + random.Next(2));
    }

    public ComponentSpec CreateSpec() =>
        new()
        {
            Name = Name,
            Count = Count,
            Command = CommandOf(format: 1, fails: false),
            Home = Home,
            StandbyMs = IsContinuous ? Standbys.Continuous : StandbyIntervalMs,
            Checks = [new CheckSpec("check", CheckKind.Command, "", "", ["true"], 1_000, 1_000, 1, 1, 0)],
            Restart = new RestartPolicy(FirstDelayMs: 500, LastDelayMs: 4_000, LoopCrashes: 3, LoopWindowMs: 9_000),
            Update = new UpdatePolicy(
                Parallel: 1,
                Canary: 0,
                HealthyForMs: 1_000,
                DeadlineMs: 30_000,
                Rollback: true,
                Verify: null
            )
            {
                RollsBackData = RollsDataBack,
            },
            Hooks = Freezes
                ? new SortedDictionary<string, HookSpec> { [HookNames.Freeze] = Hook, [HookNames.Thaw] = Hook }
                : new SortedDictionary<string, HookSpec>(),
        };

    /// <param name="fails">The version migrates the data and then never becomes healthy.</param>
    public static string[] CommandOf(int format, bool fails) =>
        fails ? ["run", $"{format}", ComponentRun.Unhealthy] : ["run", $"{format}"];
}
