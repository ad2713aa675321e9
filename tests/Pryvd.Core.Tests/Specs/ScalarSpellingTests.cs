using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Specs;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Yaml;

namespace Pryvd.Tests.Specs;

/// <summary>The way a value is spelled never changes what it means. The keys come from the schema, so new ones are covered.</summary>
public sealed class ScalarSpellingTests
{
    private const string Hole = "VALUE";

    private static readonly string[] TrueWords = ["true", "True", "TRUE", "tRUE", "yes", "Yes", "on", "ON", "y"];
    private static readonly string[] FalseWords = ["false", "False", "FALSE", "fALSE", "no", "No", "off", "OFF", "n"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Every_accepted_spelling_of_every_key_gives_the_same_spec(bool isExtension)
    {
        var keys = Scalars(SpecFields.Document).ToList();

        Assert.Contains(keys, key => key.Yaml.Contains($"private: {Hole}", StringComparison.Ordinal));
        Assert.All(keys, key =>
        {
            var specs = ValuesOf(key.Schema).Select(spellings => TheSpecOf(key.Yaml, spellings, isExtension)).ToList();

            // A reader that ignores the value would also give the same spec for all spellings.
            Assert.Distinct(specs);
        });
    }

    [Theory]
    [InlineData("read_only: VALUE", "")]
    [InlineData("privileged: VALUE", "")]
    [InlineData("restart: VALUE", "")]
    [InlineData("healthcheck: { test: x, disable: VALUE }", "")]
    [InlineData("env_file: [{ path: missing.env, required: VALUE }]", "")]
    [InlineData("volumes: [{ type: volume, source: v, target: /v, read_only: VALUE }]", "volumes: { v: {} }")]
    [InlineData("volumes: ['v:/v']", "volumes: { v: { external: VALUE } }")]
    [InlineData("networks: [back]", "networks: { back: { internal: VALUE } }")]
    [InlineData("networks: [back]", "networks: { back: { external: VALUE } }")]
    [InlineData("expose: [80], labels: { traefik.enable: VALUE, traefik.http.routers.a.rule: 'Host(`a.example`)' }", "")]
    public void Every_spelling_of_a_compose_Boolean_gives_the_same_import(string service, string rest) =>
        Assert.NotEqual(TheImportOf(service, rest, WithQuoted(TrueWords)), TheImportOf(service, rest, WithQuoted(FalseWords)));

    [Theory]
    [InlineData("scale: VALUE")]
    [InlineData("pids_limit: VALUE")]
    [InlineData("cpu_quota: VALUE, cpu_period: 10")]
    [InlineData("healthcheck: { test: x, retries: VALUE }")]
    [InlineData("deploy: { replicas: VALUE }")]
    [InlineData("deploy: { restart_policy: { condition: on-failure, max_attempts: VALUE } }")]
    public void Every_spelling_of_a_compose_number_gives_the_same_import(string service) =>
        Assert.NotEqual(TheImportOf(service, "", ["10", "'10'", "+10", "1_0", "0xA", "0o12"]), TheImportOf(service, "", ["2"]));

    [Fact]
    public void A_service_that_Traefik_hides_gets_no_route()
    {
        const string service = "expose: [80], labels: ['traefik.enable=VALUE', 'traefik.http.routers.a.rule=Host(`a.example`)']";

        Assert.Contains("routes:", TheImportOf(service, "", ["true", "1", "t"]), StringComparison.Ordinal);
        Assert.DoesNotContain("routes:", TheImportOf(service, "", ["false", "0", "f", "F", "ture"]), StringComparison.Ordinal);
    }

    [Fact]
    public void A_misspelled_compose_Boolean_is_reported() =>
        Assert.Contains("'ture' is not true or false", TheImportOf("read_only: VALUE", "", ["ture"]), StringComparison.Ordinal);

    [Fact]
    public void A_size_that_overflows_is_not_read_as_zero() => Assert.False(Quantities.TryBytes("16777216TiB", out _));

    /// <summary>Returns different values of a kind, each in all its spellings. The schema must accept the first spelling.</summary>
    private static string[][] ValuesOf(ValueSchema schema) =>
        schema switch
        {
            BooleanSchema =>
            [
                [.. TrueWords, "1"],
                [.. FalseWords, "0"],
            ],
            NumberSchema number => [Spellings(number.Min), Spellings(number.Max)],
            KeywordSchema words => [.. words.Keywords.Select(word => new[] { word, word.ToUpperInvariant() })],
            DurationSchema =>
            [
                ["1d", "24h", "1440m", "86400s", "86400000ms", "01d", "1D"],
                ["7s"],
            ],
            SizeSchema =>
            [
                ["1GiB", "1024MiB", "1048576KiB", "01GiB", "1gib"],
                ["2MiB", "2097152B"],
            ],
            CpuSchema =>
            [
                ["2", "2.0", "2.000", "02", "2000m"],
                ["0.5", "0.50", ".5", "500m"],
            ],
            FileModeSchema =>
            [
                ["0640", "640", "0o640"],
                ["0755", "755"],
            ],
            StringSchema or CommandSchema or HostSchema =>
            [
                ["word"],
            ],
            _ => throw new InvalidOperationException($"Add the spellings of {schema}."),
        };

    private static string[] Spellings(int number) => [$"{number}", $"0{number}", $"+{number}", $"{number}.0", $"0x{number:x}"];

    private static IEnumerable<string> WithQuoted(string[] spellings) => spellings.Concat(spellings.Select(text => $"'{text}'"));

    /// <summary>Returns the smallest document for each scalar of the schema, with a hole in place of that scalar.</summary>
    private static IEnumerable<(string Yaml, ValueSchema Schema)> Scalars(ValueSchema schema) =>
        schema switch
        {
            EitherSchema either => Scalars(either.Short).Concat(Scalars(either.Long)),
            ListSchema list => Scalars(list.Item).Select(item => ($"[{item.Yaml}]", item.Schema)),
            MapSchema map => Scalars(map.Value).Select(item => ($"{{ a: {item.Yaml} }}", item.Schema)),
            ObjectSchema record => from key in record.Keys
            let required = RequiredBeside(record, key)
            from item in Scalars(key.Schema)
            select ($"{{ {required}{key.Name}: {item.Yaml} }}", item.Schema),
            _ => [(Hole, schema)],
        };

    private static string RequiredBeside(ObjectSchema record, SchemaKey key)
    {
        var chosen = new[] { record.OneOf, record.AnyOf }
            .Where(names => !names.Contains(key.Name))
            .SelectMany(names => names.Take(1));
        return string.Concat(
            from other in record.Keys
            where other.Name != key.Name && (other.IsRequired || chosen.Contains(other.Name))
            let sample = Scalars(other.Schema).First()
            select $"{other.Name}: {Fill(sample.Yaml, ValuesOf(sample.Schema)[0][0])}, "
        );
    }

    private static string TheSpecOf(string yaml, string[] spellings, bool isExtension)
    {
        var specs = WithQuoted(spellings).Select(text => SpecOf(Fill(yaml, text), isExtension)).ToList();
        Assert.NotNull(specs[0]);
        return Assert.Single(specs.OfType<string>().Distinct());
    }

    /// <summary>Returns the stored form of a document, or null if the schema rejects the document.</summary>
    private static string? SpecOf(string yaml, bool isExtension)
    {
        string Merged() =>
            SpecYaml.Format(ExtensionKeys.MergeInto(Parse("component: a"), Parse($"services: {{}}\nx-pryvd: {yaml}")));
        var document = Parse(isExtension ? Merged() : yaml);
        return SpecFields.Document.Validate("the document", document).Any()
            ? null
            : SpecJson.Write(Build(new SpecBuilder(document, new Dictionary<string, string>())));
    }

    private static ComponentSpec Build(SpecBuilder builder)
    {
        var artifact = builder.Artifact() is var (path, format) ? new ArtifactRef(builder.Sha256, 0, format, path) : null;
        var spec = builder.Build(artifact, null, "", [.. builder.Parts().Select(Build)]);
        return ImageChecks.Inherit(spec, builder.Document, """{"Test":["CMD","check"]}""", isDefault: false);
    }

    private static string TheImportOf(string service, string rest, IEnumerable<string> spellings)
    {
        var yaml = $"services: {{ web: {{ image: x, {service} }} }}\n{rest}";
        return Assert.Single(spellings.Select(text => Import(Fill(yaml, text))).Distinct());
    }

    /// <summary>Returns the files and notes of both kinds of import: as one component, and as a component for each service.</summary>
    private static string Import(string yaml)
    {
        var environment = new ComposeEnvironment(_ => null, _ => null, _ => null);
        var project = ComposeProject.Import("compose.yaml", yaml, environment);
        var separate = ComposeFile.Import("compose.yaml", yaml, environment);
        Assert.Null(project.Fault);
        return project.Yaml
            + string.Concat(separate.Components.Select(component => component.Yaml))
            + string.Join('\n', project.Notes.Concat(separate.Notes).Select(note => note.Advice));
    }

    private static YamlMap Parse(string yaml) =>
        (YamlMap)Assert.Single(YamlTreeReader.Read("", yaml, hasAliases: true).Documents);

    private static string Fill(string yaml, string value) => yaml.Replace(Hole, value, StringComparison.Ordinal);
}
