using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>A volume with 'cache: true' is no data of its project.</summary>
public sealed class CacheVolumeTests
{
    private const string Cache = "x-pryvd: { cache: true }";

    [Fact]
    public void A_cache_is_no_data_folder_and_never_shares_the_name_of_one()
    {
        var project = Import("['./models:/data', 'models:/models:ro']", Cache);

        Assert.Null(project.Fault);
        Assert.Equal("/data", Assert.Single(project.Folders).Target);
        Assert.Contains("models-2:/models:ro", project.Yaml, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("['models:/models']", Cache + ", driver_opts: { type: none, o: bind, device: /srv/models }")]
    [InlineData("[{ type: volume, source: models, target: /models, volume: { subpath: large } }]", Cache)]
    [InlineData("[{ type: bind, source: ./models, target: /models, " + Cache + " }]", "")]
    [InlineData("[{ type: volume, source: models, target: '/a:b' }]", Cache)]
    public void A_cache_that_cannot_be_applied_stops_the_deploy(string mounts, string volume) =>
        Assert.NotNull(Import(mounts, volume).Fault);

    [Theory]
    [InlineData("models:/var/.cache/models", true)]
    [InlineData("..:/models", false)]
    [InlineData("a/b:/models", false)]
    [InlineData("models:/a/../..", false)]
    [InlineData("models:/models:rshared", false)]
    public void A_cache_cannot_lead_out_of_its_folder(string mount, bool isValid) =>
        Assert.Equal(isValid, ContainerSettings.All.Single(setting => setting.Name == ContainerSettings.Caches).Matches(mount));

    private static ImportedProject Import(string mounts, string volume) =>
        ComposeProject.Import(
            "compose.yaml",
            $"{{ services: {{ web: {{ image: web, volumes: {mounts} }} }}, volumes: {{ models: {{ {volume} }} }} }}",
            ComposeEnvironment.FromTexts("shop", new Dictionary<string, string>()) with
            {
                IsApplied = true,
            }
        );
}
