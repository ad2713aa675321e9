using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Cli.VarFiles;

namespace Pryvd.Tests.Cli;

public sealed class VarFileTests
{
    [Fact]
    public void A_file_becomes_assignments_with_json_values()
    {
        var read = VarFile.Read(
            """
            cluster:
              host: mail.example.com
              port: 25
              ratio: 1.50
              on: true
              off: "true"
              octal: 010
              none: ~
              limits: {users: 500, list: [a, 1, null]}
              key: !secret s3cret
            group/eu:
            node/n1:
              rack: r1
            """
        );
        Assert.Equal(
            [
                "cluster host \"mail.example.com\"",
                "cluster port 25",
                "cluster ratio 1.50",
                "cluster on true",
                "cluster off \"true\"",
                "cluster octal \"010\"",
                "cluster none null",
                "cluster limits {\"users\":500,\"list\":[\"a\",1,null]}",
                "cluster key \"s3cret\" secret",
                "node/n1 rack \"r1\"",
            ],
            read.Select(var => $"{var.Scope} {var.Key} {var.Json}{(var.Secret ? " secret" : "")}")
        );
    }

    [Theory]
    [InlineData("cluster:\n  a: 1\n  a: 2", "line 3, column 3: 'a' appears twice in cluster.")]
    [InlineData("moon:\n  a: 1", "line 1, column 1: 'moon' is not a valid scope")]
    [InlineData("cluster:\n  a: !secret \"***\"", "line 2, column 3: 'a' is a masked secret")]
    [InlineData("cluster:\n  a: &x 1\n  b: *x", "line 3, column 6: '*x' is a YAML alias")]
    [InlineData("cluster:\n  a: [1, 2", "invalid YAML")]
    [InlineData("cluster:\n  a: !binary x", "line 2, column 6: the tag !binary is unknown")]
    [InlineData("cluster:\n  a: {b: !secret x}", "!secret must apply to the whole value")]
    [InlineData("cluster:\n  a: {b: 1, b: 2}", "line 2, column 13: 'b' appears twice.")]
    [InlineData("cluster:\n  a: .inf", "line 2, column 6: '.inf' cannot be represented in JSON")]
    [InlineData("cluster: 5", "line 1, column 10: cluster must contain keys with values.")]
    [InlineData("- a", "line 1, column 1: the file must contain scopes")]
    [InlineData("cluster: {}\n---\ncluster: {}", "there is a second document")]
    [InlineData("? [a]\n: 1", "a scope or key must be a plain string.")]
    public void An_error_is_reported_with_line_and_column(string yaml, string expected)
    {
        var error = Assert.Throws<CliException>(() => VarFile.Read(yaml));
        Assert.Equal(ExitCode.Failed, error.ExitCode);
        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("01234", "\"01234\"")]
    [InlineData("0778", "\"0778\"")]
    [InlineData("+4912345", "\"+4912345\"")]
    [InlineData("-007", "\"-007\"")]
    [InlineData("1_000", "\"1_000\"")]
    [InlineData("0o17", "\"0o17\"")]
    [InlineData("0x1F", "\"0x1F\"")]
    [InlineData("12e4567", "\"12e4567\"")]
    [InlineData("1.5e3", "\"1.5e3\"")]
    [InlineData("2024-01-02", "\"2024-01-02\"")]
    [InlineData("1:30", "\"1:30\"")]
    [InlineData("no", "\"no\"")]
    [InlineData("1.10", "1.10")]
    [InlineData("-0.5", "-0.5")]
    [InlineData("12345678901234567890123", "12345678901234567890123")]
    [InlineData("1.0e+3", "1.0e+3")]
    [InlineData("1.e-7", "1.0e-7")]
    [InlineData("True", "true")]
    [InlineData("~", "null")]
    public void A_value_without_quotes_is_kept_as_it_is_written(string written, string json) =>
        Assert.Equal(
            json,
            Assert.Single(VarFile.Read($"cluster:\n  a: {written}\n")).Json.Replace("\\u002B", "+", StringComparison.Ordinal)
        );

    [Theory]
    [InlineData("")]
    [InlineData("# nothing\n")]
    [InlineData("{}\n")]
    [InlineData("~")]
    public void An_empty_file_sets_nothing(string yaml) => Assert.Empty(VarFile.Read(yaml));

    [Fact]
    public void Depth_and_count_are_bounded()
    {
        Assert.Throws<CliException>(() => VarFile.Read("cluster:\n  a: " + new string('[', 100) + new string(']', 100)));
        var many = string.Concat(Enumerable.Range(0, VarFile.MaxVars + 1).Select(i => $"  k{i}: 1\n"));
        Assert.Contains(
            "more than",
            Assert.Throws<CliException>(() => VarFile.Read("cluster:\n" + many)).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Export_and_import_round_trip()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var vars = Vars(new Random(seed), secrets: true);
            var yaml = VarFile.Write(vars);
            var read = VarFile.Read(yaml);
            Assert.Equal(
                vars.Select(var => (var.Scope, var.Key, var.Json, var.Secret)),
                read.Select(var => (var.Scope, var.Key, var.Json, var.Secret))
            );
            Assert.Equal(yaml, VarFile.Write(vars.AsEnumerable().Reverse()));
        }
    }

    [Fact]
    public void A_masked_secret_is_named_in_a_comment_and_an_import_leaves_it_as_it_is()
    {
        Var[] vars =
        [
            new Var
            {
                Scope = "cluster",
                Key = "a",
                Json = "1",
            },
            new Var
            {
                Scope = "cluster",
                Key = "key",
                Json = "\"***\"",
                Secret = true,
            },
            new Var
            {
                Scope = "cluster",
                Key = "z",
                Json = "2",
            },
            new Var
            {
                Scope = "node/n1",
                Key = "only",
                Json = "\"***\"",
                Secret = true,
            },
            new Var
            {
                Scope = "node/n2",
                Key = "b",
                Json = "3",
            },
        ];
        var yaml = VarFile.Write(vars);

        Assert.Contains("# key: !secret \"***\"", yaml, StringComparison.Ordinal);
        Assert.Contains("# only: !secret \"***\"", yaml, StringComparison.Ordinal);
        Assert.Equal(
            ["cluster a 1", "cluster z 2", "node/n2 b 3"],
            VarFile.Read(yaml).Select(var => $"{var.Scope} {var.Key} {var.Json}")
        );
    }

    [Fact]
    public void A_number_with_an_exponent_is_exported_in_a_form_that_every_parser_accepts()
    {
        var yaml = VarFile.Write([
            .. new[] { "1e3", "1E-5", "-2.5e+7" }.Select(
                (json, i) =>
                    new Var
                    {
                        Scope = "cluster",
                        Key = $"k{i}",
                        Json = json,
                    }
            ),
        ]);

        Assert.Equal("cluster:\n  k0: 1.0e+3\n  k1: 1.0e-5\n  k2: -2.5e+7\n", yaml);
    }

    /// <summary>PyYAML reads and writes YAML 1.1, as Ansible and Ruby do.</summary>
    [PyYamlFact]
    public async Task An_export_survives_a_round_trip_through_a_YAML_1_1_parser()
    {
        var vars = Enumerable
            .Range(0, 100)
            .SelectMany(seed =>
                Vars(new Random(seed), secrets: false).Select(var => new Var(var) { Key = $"s{seed:d3}{var.Key}" })
            )
            .OrderBy(var => var.Scope, StringComparer.Ordinal)
            .ThenBy(var => var.Key, StringComparer.Ordinal)
            .ToList();
        var read = VarFile.Read(await PyYamlFactAttribute.RoundTripAsync(VarFile.Write(vars)));

        Assert.Equal(vars.Select(var => (var.Scope, var.Key)), read.Select(var => (var.Scope, var.Key)));
        Assert.All(vars.Zip(read), pair =>
            Assert.True(
                JsonNode.DeepEquals(JsonNode.Parse(pair.First.Json), JsonNode.Parse(pair.Second.Json)),
                $"{pair.First.Json} became {pair.Second.Json}"
            )
        );
    }

    private static List<Var> Vars(Random random, bool secrets) =>
        [
            .. Enumerable
                .Range(0, random.Next(1, 6))
                .Select(i => new Var
                {
                    Scope = random.Next(2) == 0 ? "cluster" : "node/n1",
                    Key = $"k{i}",
                    Json = Value(random, 0)?.ToJsonString() ?? "null",
                    Secret = random.Next(4) == 0 && secrets,
                })
                .OrderBy(var => var.Scope, StringComparer.Ordinal)
                .ThenBy(var => var.Key, StringComparer.Ordinal),
        ];

    private static JsonNode? Value(Random random, int depth) =>
        random.Next(depth > 2 ? 6 : 8) switch
        {
            0 => null,
            1 => JsonValue.Create(random.Next(2) == 0),
            2 => JsonValue.Create(random.Next(-1000, 1000)),
            3 => JsonNode.Parse(_numbers[random.Next(_numbers.Length)]),
            4 or 5 => JsonValue.Create(Text(random)),
            6 => new JsonArray([.. Enumerable.Range(0, random.Next(3)).Select(_ => Value(random, depth + 1))]),
            _ => new JsonObject(
                Enumerable
                    .Range(0, random.Next(3))
                    .Select(i => KeyValuePair.Create($"{Text(random)}{i}", Value(random, depth + 1)))
            ),
        };

    private static readonly string[] _numbers = ["0.1", "1.50", "-12", "12345678901234567890", "1.0e+2", "2.5e-7"];

    private static readonly string[] _trickyStrings =
    [
        "yes",
        "On",
        "n",
        "y",
        "01234",
        "0778",
        "0o17",
        "1e3",
        "12e45",
        "1:30",
        "+1",
        "=",
        "<<",
        "=x",
        ".5",
        "-",
        "_1",
        "1,000",
        "0b1",
        "NaN",
        "true",
        "null",
        "~",
        "",
        " ",
        "1",
        "0x1f",
        "1_000",
        ".inf",
        "- a",
        "a: b",
        "# c",
        "'",
        "\"",
        "\\",
        "line\nbreak\n",
        "\ttab",
        "é",
        "日本",
        "😀",
        "\u0000\u001b",
        "\u2028\u0085",
        "\ufeff",
        "!secret x",
        "*a",
        "&a",
        "%x",
        "@x",
        "`",
        "|",
        ">",
        "{a}",
        "[a]",
        "no",
        "2026-11-21",
        "a\r\nb",
        "---",
        "...",
        "?",
        "a #b",
    ];

    private static string Text(Random random) =>
        random.Next(3) == 0
            ? _trickyStrings[random.Next(_trickyStrings.Length)] + _trickyStrings[random.Next(_trickyStrings.Length)]
            : _trickyStrings[random.Next(_trickyStrings.Length)];
}
