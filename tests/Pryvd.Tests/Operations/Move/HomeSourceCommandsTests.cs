using Pryvd.Agent.Data;
using Pryvd.Operations.Work;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Operations;

/// <summary>S1: concurrent moves from the same node do not interfere with each other.</summary>
public sealed class HomeSourceCommandsTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    [Fact]
    public async Task Several_homes_are_offered_at_the_same_time()
    {
        var homes = Enumerable.Range(0, 8).Select(number => Directory.CreateDirectory(_folder.In($"{number}")).FullName).ToList();
        await Task.WhenAll(
            homes.Select(home =>
                Task.Run(async () =>
                {
                    await File.WriteAllTextAsync($"{home}/{HomeMarker.FileName}", "{}");
                    for (var times = 0; times < 50; times++)
                    {
                        Assert.NotEmpty(
                            new HomeSourceCommands(home, _folder.In("rsync.conf")).Data("rsync", isLive: false).Command
                        );
                    }
                })
            )
        );
    }

    public void Dispose() => _folder.Dispose();
}
