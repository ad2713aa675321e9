using System.Text;
using Pryvd.Cli;
using Pryvd.Cli.VarFiles;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Specs;

namespace Pryvd.Tests.Fuzz;

/// <summary>Any configuration, variable file or component file is either parsed or rejected with an error message.</summary>
[Trait("Category", "Fuzz")]
public sealed class YamlFuzzTests
{
    private static readonly string[] Fragments =
    [
        "name: n1\n",
        "listen: 127.0.0.1:7411\n",
        "tags:\n  a: b\n",
        "peers:\n  - x:1\n  - \"y\"\n",
        "data_dir: /d\n",
        "- ",
        ": ",
        "\n",
        "  ",
        "\t",
        "&a ",
        "*a ",
        "!!int ",
        "!<tag:x> ",
        "|\n  text\n",
        ">-\n  text\n",
        "{a: b, c: [1, 2]}",
        "[",
        "]",
        "{",
        "}",
        "'",
        "\"",
        "\\",
        "\"\\x41\\u263a\"",
        "#c\n",
        "---\n",
        "...\n",
        "%YAML 1.9\n",
        "? ",
        "<<: ",
        "null",
        "~",
        "1e999",
        "0x7fffffffffffffffffff",
        "\u0000",
        "\ud800",
        "\ufeff",
        "😀",
        "name: [x, {y: z}]\n",
        "cluster:\n  k: 1\n",
        "vars:\n",
        "a: &x [*x]\n",
        "component: a\n",
        "command: [x, y]\n",
        "ports: { p: auto }\n",
        "checks:\n  - tcp: p\n",
        "environment:\n  A: ${PRYVD_NODE}\n",
        "count: 3\n",
        "artifact: build/core.tar.gz\n",
    ];

    [Fact]
    public Task Any_configuration_is_read_or_its_errors_are_reported() => FuzzRuns.EachAsync(3000, random =>
        {
            var (settings, errors) = ConfigFile.Read("f", Text(random));
            Assert.NotNull(settings);
            Assert.All(errors, error => Assert.NotEmpty(error.Message));
        });

    [Fact]
    public Task Any_file_of_variables_is_read_or_refused() => FuzzRuns.EachAsync(3000, random =>
        {
            var thrown = Record.Exception(() => new VarFileReader(Text(random)).Read());
            Assert.True(thrown is null or CliException, $"{thrown}");
        });

    /// <summary>Half of the inputs are mutations of a valid file, so that the code behind the parser is reached.</summary>
    [Fact]
    public Task Any_component_file_is_read_or_its_errors_are_reported() => FuzzRuns.EachAsync(3000, random =>
        {
            var text =
                random.Next(2) == 0
                    ? Text(random)
                    : Encoding.UTF8.GetString(Mutated.From(Encoding.UTF8.GetBytes(Specs.Files.Full), random));
            var (specs, faults) = Specs.Files.Read(text);
            Assert.Equal(specs.Count == 0, faults.Count > 0);
            Assert.All(faults, fault => Assert.True(fault is { Line: > 0, Column: > 0, Message.Length: > 0 }, $"{fault}"));
            Assert.All(specs, spec => Assert.Equal(SpecJson.Write(spec), SpecJson.Write(SpecJson.Read(SpecJson.Write(spec)))));
            Assert.NotNull(SpecFiles.Contents(text));
        });

    private static string Text(Random random)
    {
        var text = string.Concat(Enumerable.Range(0, random.Next(1, 30)).Select(_ => Fragments[random.Next(Fragments.Length)]));
        return random.Next(2) == 0 ? text : Encoding.UTF8.GetString(Mutated.From(Encoding.UTF8.GetBytes(text), random));
    }
}
