using Pryvd.Operations.Work;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Operations;

/// <summary>A copy leaves the excluded paths alone on both sides.</summary>
[Trait("Length", "Slow")]
public sealed class ExcludedPathTests : IAsyncLifetime
{
    private readonly GuardLab _lab = new();

    private string Home => $"{_lab.Folder}/home";

    private string Copy => $"{_lab.Folder}/copy";

    [ProgramFact("sh", asRoot: true)]
    public async Task An_excluded_path_is_neither_copied_nor_deleted()
    {
        Directory.CreateDirectory($"{Home}/outer/données/hidden");
        var own = Directory.CreateDirectory($"{Copy}/outer/données/own").FullName;
        var process = new SnapshotProcess([GuardLab.Executable]) { Excluded = ["/outer/données"] };
        var source = new TreeSource(_lab.Driver, Home, random: null) { Process = process };
        using var progress = new CopyProgress($"{_lab.Folder}/progress", TimeProvider.System);

        await new SnapshotRounds(driver: null, source, Copy, $"{Copy}.manifest", progress) { Process = process }.CopyFinalAsync(
            default
        );

        Assert.Equal([own], Directory.GetDirectories($"{Copy}/outer/données"));
        Assert.Equal("right", await File.ReadAllTextAsync($"{Copy}/data"));
    }

    public Task InitializeAsync() => File.WriteAllTextAsync($"{Directory.CreateDirectory(Home).FullName}/data", "right");

    public async Task DisposeAsync() => await _lab.DisposeAsync();
}
