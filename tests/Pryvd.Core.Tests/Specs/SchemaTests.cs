using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pryvd.Model.Schema;
using Pryvd.Specs;
using Pryvd.Specs.Yaml;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Specs;

/// <summary>The published JSON schema is generated from the parser's field table and accepts the same files.</summary>
public sealed class SchemaTests
{
    private static readonly string Published = Path.Combine(Repository.Root, "docs/component.schema.json");

    /// <summary>After changing the field table, run with PRYVD_WRITE_SCHEMA=1 to regenerate the file.</summary>
    [Fact]
    public void The_published_schema_is_the_parsers_own_table()
    {
        if (Environment.GetEnvironmentVariable("PRYVD_WRITE_SCHEMA") == "1")
        {
            File.WriteAllText(Published, ComponentSchema.Text());
        }

        Assert.Equal(ComponentSchema.Text(), File.ReadAllText(Published));
    }

    /// <summary>After changing the field table, run with PRYVD_WRITE_SCHEMA=1 to regenerate these tables too.</summary>
    [Fact]
    public void The_manual_has_the_tables_of_keys()
    {
        foreach (var (page, scope) in new[] { ("components", KeyScope.Component), ("parts", KeyScope.Part) })
        {
            var path = Path.Combine(Repository.Root, $"docs/reference/{page}.md");
            if (Environment.GetEnvironmentVariable("PRYVD_WRITE_SCHEMA") == "1")
            {
                File.WriteAllText(path, File.ReadAllText(path).Replace(TableIn(path), Rows(scope), StringComparison.Ordinal));
            }

            Assert.Equal(Rows(scope), TableIn(path));
        }
    }

    [Fact]
    public void Every_example_is_valid_for_the_parser_and_for_the_schema()
    {
        var examples = Examples().ToList();
        Assert.NotEmpty(examples);
        Assert.All(examples, example =>
        {
            var artifacts = SpecFiles
                .Contents(example.Yaml)
                .ToDictionary(
                    content => content.Name,
                    _ => new ArtifactInfo(new string('a', 64), 1, $"sha256:{new string('a', 64)}")
                );
            var templates = SpecFiles
                .TemplatePaths(SpecFiles.Parse(example.Yaml))
                .ToDictionary(path => path, path => File.ReadAllText(Path.Combine(Path.GetDirectoryName(example.Name)!, path)));
            Assert.Empty(SpecFiles.Read([new SpecFile(example.Name, example.Yaml, artifacts) { Templates = templates }]).Faults);
            Assert.All(Documents(example.Yaml), document => Assert.Empty(TinySchema.Validate(Schema, document)));
        });
    }

    [Theory]
    [InlineData("component: a")]
    [InlineData("component: a\ncommand: { x: y }")]
    [InlineData("component: a\ncommand: [x]\ncuont: 1")]
    [InlineData("component: a\ncommand: [x]\ncount: 1001")]
    [InlineData("component: a\ncommand: [x]\nhome: here")]
    [InlineData("component: a\ncommand: [x]\nports: { a: any }")]
    [InlineData("component: a\ncommand: [x]\nports: { a: 65536 }")]
    [InlineData("component: a\ncommand: [x]\nchecks: [{ every: 1s }]")]
    [InlineData("component: a\ncommand: [x]\nchecks: [{ tcp: p, http: / }]")]
    [InlineData("component: a\ncommand: [x]\nchecks: [{ tcp: p, every: 1 }]")]
    [InlineData("component: a\ncommand: [x]\nconstraints: [{ tag: a, is: b, not: c }]")]
    [InlineData("component: a\ncommand: [x]\nconstraints: [{ is: b }]")]
    [InlineData("component: a\ncommand: [x]\nresources: { memory: 1G }")]
    [InlineData("component: a\ncommand: [x]\nexclusive: maybe")]
    public void A_malformed_file_is_refused_by_the_parser_and_by_the_schema(string yaml)
    {
        Assert.NotEmpty(Files.Read(yaml).Faults);
        Assert.NotEmpty(TinySchema.Validate(Schema, Assert.Single(Documents(yaml))));
    }

    private static string TableIn(string path) =>
        Regex.Match(File.ReadAllText(path), @"(?<=\| key \| meaning \| default \|\n\|---\|---\|---\|\n)(\| `.*\n)+").Value;

    /// <summary>Renders the table rows. For parts, only the keys that are specific to parts are listed.</summary>
    private static string Rows(KeyScope kind) =>
        string.Concat(
            SpecFields
                .Keys(kind)
                .Where(field => kind == KeyScope.Component || field.Scope == kind)
                .Select(field =>
                    $"| `{field.Key!.Name}` | {field.Meaning} | {(field.DefaultText.Length > 0 ? field.DefaultText : "none")} |\n"
                )
        );

    private static JsonObject Schema => JsonNode.Parse(ComponentSchema.Text())!.AsObject();

    private static IEnumerable<(string Name, string Yaml)> Examples()
    {
        yield return ("full", Files.Full);
        foreach (var page in (string[])["components", "drivers", "parts", "hooks"])
        {
            var text = File.ReadAllText(Path.Combine(Repository.Root, $"docs/reference/{page}.md"));
            foreach (var (block, number) in text.Split("```yaml\n").Skip(1).Select((block, number) => (block, number)))
            {
                yield return (
                    $"docs/reference/{page}.md, block {number}",
                    block[..block.IndexOf("```", StringComparison.Ordinal)]
                );
            }
        }

        // The examples folder also contains YAML files for other tools.
        var files = Directory.EnumerateFiles(Path.Combine(Repository.Root, "examples"), "*.y*ml", SearchOption.AllDirectories);
        foreach (
            var file in files.Where(file =>
                File.ReadLines(file).Any(line => line.StartsWith("component:", StringComparison.Ordinal))
            )
        )
        {
            yield return (file, File.ReadAllText(file));
        }
    }

    private static IEnumerable<JsonNode?> Documents(string yaml) => YamlTreeReader.Read("", yaml).Documents.Select(Json);

    private static JsonNode? Json(YamlNode node) =>
        node switch
        {
            YamlMap map => new JsonObject(map.Entries.Select(entry => KeyValuePair.Create(entry.Key.Value, Json(entry.Value)))),
            YamlList list => new JsonArray([.. list.Items.Select(Json)]),
            YamlText { IsNull: true } => null,
            YamlText { IsPlain: true, Value: "true" or "false" } text => JsonValue.Create(text.Value == "true"),
            YamlText { IsPlain: true } text
                when decimal.TryParse(text.Value, System.Globalization.NumberStyles.AllowDecimalPoint, null, out var number) =>
                JsonValue.Create(number),
            YamlText text => JsonValue.Create(text.Value),
            _ => throw new InvalidOperationException(),
        };
}
