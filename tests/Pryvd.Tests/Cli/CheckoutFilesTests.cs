using Pryvd.Cli.Client;
using Pryvd.Cli.Folders;
using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Cli;

public sealed class CheckoutFilesTests : IDisposable
{
    private const string Project = "services: { web: { image: web, volumes: ['./uploads:/uploads'] } }";

    private readonly string _checkout = Directory.CreateTempSubdirectory("checkout").FullName;

    public void Dispose() => Directory.Delete(_checkout, recursive: true);

    [Fact]
    public void Only_data_that_was_fetched_from_elsewhere_and_is_still_here_counts()
    {
        Directory.CreateDirectory($"{_checkout}/uploads");
        Array.ForEach(["scan", "logo", "own", "new"], name => File.WriteAllText($"{_checkout}/uploads/{name}", name));
        var fetched = new FetchedFile("file", "1");
        var staging = new FetchRecord(_checkout, "staging");
        staging.Update("uploads", [("/own", fetched)]);
        new FetchRecord(_checkout, "production").Update(
            "uploads",
            [("", fetched), ("/scan", fetched), ("/deleted", fetched), ("/logo", fetched with { IsFromCheckout = true })]
        );

        Assert.Equal(["./uploads/scan"], PulledFiles.Find(staging, Import(), FolderSync.None));
    }

    [Fact]
    public void A_named_compose_file_is_read_without_the_override_file()
    {
        File.WriteAllText($"{_checkout}/compose.override.yaml", "services: { web: { ports: ['9229:9229'] } }");

        Assert.DoesNotContain("9229", Import().Yaml, StringComparison.Ordinal);
        Assert.Contains("9229", Import($"{_checkout}/compose.override.yaml").Yaml, StringComparison.Ordinal);
    }

    private ImportedProject Import(params string[] others) =>
        ComposeProject.Import(
            "compose.yaml",
            Project,
            ComposeFolder.CreateEnvironment(_ => null, $"{_checkout}/compose.yaml", _checkout, others)
        );
}
