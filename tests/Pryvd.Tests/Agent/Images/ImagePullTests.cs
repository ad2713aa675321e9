using System.Text;
using Pryvd.Agent.Images;
using Pryvd.Guard.Containers;
using Pryvd.Tests.Agent.Drivers.Containers;

namespace Pryvd.Tests.Agent.Images;

/// <summary>A real engine pulls from a local registry.</summary>
[Trait("Category", "Containers")]
public sealed class ImagePullTests
{
    private static readonly string Login = Convert.ToBase64String(
        Encoding.UTF8.GetBytes("""{"username":"ana","password":"geheim"}""")
    );

    [Fact]
    public async Task A_rate_limit_ends_the_pull_without_the_retries_of_the_engine()
    {
        using var registry = CreateRegistry();
        registry.IsLimited = true;
        var failure = await Assert.ThrowsAsync<EngineException>(() => PullAsync(registry));
        Assert.Contains("raise the limit", ImageExport.AdviceFor("core", failure.Message), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_image_over_the_limit_is_refused_when_its_download_begins()
    {
        using var registry = CreateRegistry(layerBytes: 9L << 30);
        await Assert.ThrowsAsync<ImageTooLargeException>(() => PullAsync(registry));
    }

    [ContainerFact]
    public void An_image_whose_layer_a_power_cut_has_emptied_can_be_pulled_again()
    {
        using var registry = CreateRegistry();
        using var service = ContainerEngine.New(registry: registry.Address);
        var (engine, name) = (new Engine(service.Socket), $"{registry.Address}/team/core:1");
        ImagePull.Run(engine, name, Login, timeoutMs: 60_000);
        if (!engine.IsPodman())
        {
            return;
        }

        var layer = Assert.Single(Directory.GetDirectories($"{service.Images}/overlay"), path => File.Exists($"{path}/link"));
        File.WriteAllText($"{layer}/link", "");
        File.WriteAllText($"{layer}/lower", "");

        Assert.Null(engine.Find($"/images/{name}/json"));
        ImagePull.Run(engine, name, Login, timeoutMs: 60_000);
        Assert.NotNull(engine.Find($"/images/{name}/json"));
    }

    private static TinyRegistry CreateRegistry(long? layerBytes = null)
    {
        var archive = Path.GetTempFileName();
        TinyImage.Write(archive, "core:1");
        var registry = new TinyRegistry(archive, "ana:geheim", layerBytes);
        File.Delete(archive);
        return registry;
    }

    private static async Task PullAsync(TinyRegistry registry)
    {
        using var engine = ContainerEngine.New(registry: registry.Address);
        await Task.Run(() =>
                ImagePull.Run(new Engine(engine.Socket), $"{registry.Address}/team/core:1", Login, timeoutMs: 60_000)
            )
            .WaitAsync(TimeSpan.FromSeconds(60));
    }
}
