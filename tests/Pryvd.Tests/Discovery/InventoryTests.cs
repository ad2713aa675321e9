using FsCheck;
using FsCheck.Fluent;
using Pryvd.Discovery;
using Pryvd.Model;

namespace Pryvd.Tests.Discovery;

/// <summary>O1: a machine that a source no longer lists is marked as missing, and a failing source loses no machines.</summary>
public sealed class InventoryTests
{
    private const long Now = 1_800_000_000_000;
    private const long Day = 86_400_000;

    private readonly MachineSource _known = After(MachineSource.Empty("hosts"), ["n1", "n2"]);

    [Fact]
    public void A_machine_that_the_list_no_longer_names_is_missing_until_it_is_named_again()
    {
        var less = After(_known, ["n2"]);
        Assert.Equal(
            ("n1", Now),
            Assert.Single(less.Machines.Values, machine => machine.IsMissing) is var missing
                ? (missing.Name, missing.MissingMs)
                : default
        );
        Assert.Equal(Now, After(less, ["n2"], Now + Day).Machines["n1"].MissingMs);

        Assert.True(After(less, ["n1", "n2"]).HasSameContent(_known));
    }

    [Theory]
    [InlineData("connection refused")]
    [InlineData("")]
    public void A_source_that_fails_or_lists_nothing_loses_nothing(string error)
    {
        var after = Inventory.Merge(_known, new DiscoveryResult([], error), _ => false, Now + (30 * Day));

        Assert.Equal(_known.Machines.Values, after.Machines.Values);
        Assert.NotEmpty(after.Error);
    }

    [Fact]
    public void A_list_with_an_error_adds_machines_but_removes_none()
    {
        var after = Inventory.Merge(
            _known,
            new DiscoveryResult([new Machine("n3", "", TagSet.Empty)], "line 1 is odd"),
            _ => false,
            Now
        );

        Assert.Equal(
            ["n1", "n2", "n3"],
            after.Machines.Values.Where(machine => !machine.IsMissing).Select(machine => machine.Name)
        );
        Assert.Equal("line 1 is odd", after.Error);
    }

    [Fact]
    public void A_machine_that_stays_missing_is_forgotten_unless_it_is_a_node()
    {
        var less = After(_known, ["n3"]);

        var later = Inventory.Merge(less, Listed(["n3"]), name => name == "n2", Now + (8 * Day));

        Assert.Equal(["n2", "n3"], later.Machines.Keys);
    }

    [Fact]
    public void Listed_machines_take_priority_over_missing_ones_at_the_limit() =>
        Prop.ForAll(ArbMap.Default.ArbFor<int>(), seed =>
            {
                var random = new Random(seed);
                var known = MachineSource.Empty("hosts");
                for (var round = 0; round < 5; round++)
                {
                    string[] names =
                    [
                        .. Enumerable
                            .Range(random.Next(9_000), random.Next(1, MachineSource.MaxMachines))
                            .Select(number => $"m{number}"),
                    ];
                    known = After(known, names, Now + round);

                    Assert.InRange(known.Machines.Count, names.Length, MachineSource.MaxMachines);
                    Assert.Equal(
                        names.Order(StringComparer.Ordinal),
                        known.Machines.Values.Where(machine => !machine.IsMissing).Select(machine => machine.Name)
                    );
                }
            })
            .Check(Config.QuickThrowOnFailure.WithMaxTest(10));

    private static MachineSource After(MachineSource known, string[] names, long now = Now) =>
        Inventory.Merge(known, Listed(names), _ => false, now);

    private static DiscoveryResult Listed(string[] names) =>
        new([.. names.Select(name => new Machine(name, "10.0.0.1", TagSet.Empty))], "");
}
