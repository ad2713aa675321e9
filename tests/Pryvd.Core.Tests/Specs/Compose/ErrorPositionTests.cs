using Grpc.Core;
using Pryv.V1;
using Pryvd.Operations;
using Pryvd.Specs;
using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>An error in the component of a compose project is reported at the line of the compose file that causes it.</summary>
public sealed class ErrorPositionTests
{
    private const string Shop = """
        name: shop
        x-pryvd:
          #3
        services:
          web:
            image: web
            command: [sh, -c, "one\ntwo\nthree\n"]
            ports: ["8080:80"]
          db:
            image: db
            #11
            volumes: ["data:/data"]
        volumes: { data: {} }
        """;

    [Theory]
    [InlineData(3, "standby: often", "standby")]
    [InlineData(3, "home: nowhere", "home")]
    [InlineData(3, "standyb: none", "standyb")]
    [InlineData(3, "routes: { shop.example: missing }", "shop.example")]
    [InlineData(11, "stop_signal: SIGFOO", "stop_signal")]
    [InlineData(11, "healthcheck: { test: ok, retries: many }", "healthcheck")]
    [InlineData(11, "x-pryvd: { image: [a, b] }", "image")]
    public void An_import_and_the_cluster_name_the_line_of_the_compose_file(int line, string setting, string key)
    {
        var project = Import(Shop.Replace($"#{line}", setting, StringComparison.Ordinal));

        var note = Assert.Single(project.Notes, note => note.Advice.Contains("would reject", StringComparison.Ordinal));
        var fault = Assert.Single(FaultsInCluster(project));

        Assert.Equal(("compose.yaml", line, key), (note.File, note.Line, note.Key));
        Assert.Equal(("compose.yaml", line), (fault.File, fault.Line));
    }

    [Fact]
    public void The_cluster_names_the_override_file_that_has_the_error()
    {
        var project = Import(Shop, "services:\n  db:\n    x-pryvd:\n      count: many\n");

        var fault = Assert.Single(FaultsInCluster(project));

        Assert.Equal(("compose.override.yaml", 4), (fault.File, fault.Line));
    }

    [Fact]
    public void A_request_whose_text_is_another_component_than_its_document_is_refused()
    {
        var file = ComponentFileCodec.Encode("compose.yaml", Import(Shop).Document, namesHome: false);
        file.Yaml += "count: 2\n";

        var refusal = Assert.Throws<RpcException>(() => ComponentFileCodec.Decode(file));

        Assert.Contains("'yaml' differs", refusal.Status.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{ "text": "x" }""", "must be a map")]
    [InlineData("""{ "map": { "entries": [{ "key": { "text": "a" } }] } }""", "each value")]
    [InlineData("""{ "map": { "entries": [{ "key": { "text": "a" }, "value": { "keyword": "{b: c}" } }] } }""", "each value")]
    [InlineData("""{ "map": { "entries": [{ "key": { "list": {} }, "value": { "text": "" } }] } }""", "each key")]
    [InlineData(
        """{ "map": { "entries": [{ "key": { "text": "a" }, "value": { "text": "" } }, { "key": { "text": "a" } }] } }""",
        "duplicate"
    )]
    public void A_malformed_document_is_refused(string json, string reason)
    {
        var file = new ComponentFile { Document = DocumentValue.Parser.ParseJson(json) };

        var refusal = Assert.Throws<RpcException>(() => ComponentFileCodec.Decode(file));

        Assert.Equal(StatusCode.InvalidArgument, refusal.StatusCode);
        Assert.Contains(reason, refusal.Status.Detail, StringComparison.Ordinal);
    }

    private static ImportedProject Import(string yaml, string overrides = "")
    {
        var files = new Dictionary<string, string> { ["compose.override.yaml"] = overrides };
        return ComposeProject.Import("compose.yaml", yaml, ComposeEnvironment.FromTexts("shop", files));
    }

    private static IReadOnlyList<SpecFault> FaultsInCluster(ImportedProject project)
    {
        var file = ComponentFileCodec.Encode("compose.yaml", project.Document, project.NamesHome);
        var image = new ArtifactContent { Sha256 = new string('1', 64), ImageId = $"sha256:{new string('1', 64)}" };
        (file.Artifacts["web"], file.Artifacts["db"]) = (image, image);
        return SpecFiles.Read([ComponentFileCodec.Decode(file)]).Faults;
    }
}
