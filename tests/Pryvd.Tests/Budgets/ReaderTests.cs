using System.Globalization;
using System.Text;
using System.Text.Json;
using Pryvd.Agent.Traffic;
using Pryvd.Cli;
using Pryvd.Cli.VarFiles;
using Pryvd.Discovery;
using Pryvd.Hosting;
using Pryvd.Metrics.Statsd;
using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Crontabs;
using Pryvd.Specs.Units;
using Pryvd.Tests.Fuzz;
using Xunit.Sdk;

namespace Pryvd.Tests.Budgets;

/// <summary>Invariant 10: parsing a file takes time and memory proportional to its size, whatever it contains.</summary>
[Trait("Category", "Fuzz")]
public sealed class ReaderTests
{
    /// <summary>Maximum CPU time per MiB of text.</summary>
    private static readonly TimeSpan MaxTimePerMiB = TimeSpan.FromSeconds(12);

    private const int MaxBytesPerCharacter = 1_500;

    /// <summary>Fixed allowance, so that small files pass.</summary>
    private static readonly Cost BaseCost = new(TimeSpan.FromMilliseconds(300), 24 << 20);

    /// <summary>Fragments that have a meaning to at least one parser. Repeating them is the most expensive input.</summary>
    private static readonly string[] Fragments =
    [
        "a",
        "1",
        " ",
        "\n",
        "\t",
        "\"",
        "'",
        "\\",
        "\\\n",
        "$",
        "$$",
        "${",
        "${A:-",
        "${A}",
        "$A",
        "{",
        "}",
        "[",
        "]",
        "(",
        "- ",
        ": ",
        "a: ",
        "a: b\n",
        "a=b\n",
        "a=\"",
        "=",
        ",",
        "a,",
        ";",
        "#",
        "# a\n",
        "@",
        "%",
        "/",
        ".",
        "://",
        "://a,",
        "a:80,",
        "a.b:80 ",
        "host=",
        "*/",
        "* * * * * a\n",
        "@daily a\n",
        "[Service]\nExecStart=/a\n",
        "# /a.service\n",
        "ExecStart=/a \\\n",
        "&a ",
        "*a ",
        "<<: ",
        "!",
        "|\n",
        "---\n",
        "? ",
        "~",
        "{{",
        "{{ a }}",
        "{% if a %}",
        "|c",
        "\u00a0",
        "😀",
    ];

    private static readonly ComposeEnvironment ComposeContext = new(
        name => name == "A" ? new string('a', 1_000) : null,
        _ => null,
        _ => null
    );

    /// <summary>
    /// For each parser: the maximum input length, file templates, and the parse function. In a template, @ is replaced by the
    /// repeated fragment and % by the same in quotes. The text after § is repeated with a counter.
    /// </summary>
    private static readonly Dictionary<string, (int Most, string[] Forms, Action<string> Read)> Parsers = new()
    {
        ["settings"] = (ConfigFile.MaxLength, ["@", "name: %", "tags:\n§  a{n}: b\n", "peers:\n§  - a{n}\n"], text =>
            ConfigFile.Read("a", text)
        ),
        ["component file"] = (
            128 << 10,
            [
                "@",
                "component: a\ncommand: [%]",
                "component: a\ncommand: [a]\nenvironment: { A: % }",
                "component: a\ncommand: [a]\nfiles: [{ path: a, template: % }]",
                "component: a\ncommand:\n§  - a\n",
                "component: a\ncommand: [a]\nports:\n§  a{n}: auto\n",
                "§component: a{n}\n---\n",
            ],
            text => SpecFiles.Read([new SpecFile("a", text, new Dictionary<string, ArtifactInfo>())])
        ),
        ["compose file"] = (
            128 << 10,
            [
                "@",
                "services: { a: { image: a, command: % } }",
                "services: { a: { image: a, environment: { A_HOST: %, B: % } } }",
                "services: { a: { image: a, labels: [%] } }",
                "services:\n  a:\n    image: a\n    ports:\n§      - {n}\n",
                "services:\n  a:\n    image: a\n    ports:\n§      - 1000-60{n}\n",
                "services:\n§  a{n}: { image: a }\n",
                "services:\n  a:\n    image: a\n    environment:\n§      A{n}: http://a:80\n",
            ],
            text => ComposeFile.Import("a", text, ComposeContext)
        ),
        ["project of compose"] = (
            128 << 10,
            [
                "services: { a: { image: a, command: %, environment: { A_HOST: % } } }",
                "services:\n§  a{n}: { image: a }\n",
                "services:\n§  a{n}: { image: a, ports: [\"{n}:80\"], depends_on: [a] }\n",
                "services:\n§  a{n}: { image: a, volumes: [\"/srv/a{n}:/a\", \"./b/{n}:/a/b:ro\"] }\n",
                "services: { a: { image: a, volumes: [%] } }",
            ],
            text => ComposeProject.Import("a", text, ComposeContext)
        ),
        ["variables of compose"] = (512 << 10, ["@", "A=%", "§A{n}=b\n", "B=a\n§B=$B$B\n"], text =>
            EnvFile.Read(text, ComposeContext.Variable)
        ),
        ["crontab"] = (512 << 10, ["@", "* * * * * @", "§* * * * * a{n}\n", "§A{n}=b\n"], text =>
            Crontab.Import("a", text, ComposeContext)
        ),
        ["systemd unit"] = (
            512 << 10,
            [
                "@",
                "[Service]\nExecStart=/a @",
                "[Service]\nExecStart=/a\nEnvironment=@",
                "[Service]\nExecStart=/a\n§Environment=A{n}=b\n",
                "§# /a{n}.service\n[Service]\nExecStart=/a\n",
            ],
            text => UnitFiles.Import("a", text, ComposeContext)
        ),
        ["variables of a unit"] = (512 << 10, ["@", "A=%", "§A{n}=b\n"], text => SystemdEnvironmentFile.Read(text)),
        ["variables of the cluster"] = (
            1 << 20,
            ["@", "cluster: { a: % }", "cluster: { a: @ }", "cluster:\n§  a{n}: b\n"],
            ReadVariables
        ),
        ["list of machines"] = (MachineList.MaxBytes, ["@", "[%]", "§a{n} 10.0.0.1 a=b\n", "a §a{n}=b "], text =>
            MachineList.Read(Encoding.UTF8.GetBytes(text))
        ),
        ["Liquid template"] = (64 << 10, ["@"], text => Template.FindError(text)),
        ["placeholders"] = (64 << 10, ["@"], text => Placeholders.NamesIn(text)),
        ["line of a proxy's log"] = (64 << 10, ["@", "{\"host\": %}", "{§\"a{n}\":1,"], text =>
            AccessLine.Parse(Encoding.UTF8.GetBytes(text))
        ),
        ["figure of an instance"] = (64 << 10, ["@", "a:1|c|#@", "a:1|c|#§a{n}:b,"], text => StatsdLine.Parse(text)),
    };

    public static TheoryData<string> Readers => [.. Parsers.Keys];

    [Theory]
    [MemberData(nameof(Readers))]
    public Task Time_and_memory_grow_no_faster_than_the_text(string reader)
    {
        var (maxLength, templates, read) = Parsers[reader];
        read("a");
        return FuzzRuns.EachAsync(60, random =>
        {
            var fragment = string.Concat(
                Enumerable.Range(0, random.Next(1, 3)).Select(_ => Fragments[random.Next(Fragments.Length)])
            );
            AssertLinearCost(read, Text(templates[random.Next(templates.Length)], fragment, maxLength));
        });
    }

    [Theory]
    [InlineData("$A")]
    [InlineData("a:80,")]
    [InlineData("a@")]
    [InlineData(" ")]
    public void A_long_command_of_a_compose_service_has_a_linear_cost(string fragment)
    {
        var (maxLength, templates, read) = Parsers["project of compose"];
        read(Text(templates[0], fragment, 200));
        AssertLinearCost(read, Text(templates[0], fragment, maxLength));
    }

    private static void AssertLinearCost(Action<string> read, string text)
    {
        var cost = Cost.Measure(() => read(text));
        if (
            cost.Time > BaseCost.Time + (MaxTimePerMiB * text.Length / (1 << 20))
            || cost.Bytes > BaseCost.Bytes + ((long)MaxBytesPerCharacter * text.Length)
        )
        {
            throw new XunitException(
                $"{text.Length} characters took {cost}: {JsonSerializer.Serialize(text[..Math.Min(150, text.Length)])}"
            );
        }
    }

    private static string Text(string template, string fragment, int maxLength)
    {
        if (template.Split('§') is [var head, var line])
        {
            var lines = new StringBuilder(head);
            for (var n = 1; lines.Length + line.Length + 8 < maxLength; n++)
            {
                lines.Append(line.Replace("{n}", n.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal));
            }

            return lines.ToString();
        }

        var placeholders = template.Count(c => c is '@' or '%');
        var repeated = new StringBuilder()
            .Insert(0, fragment, (maxLength - template.Length) / fragment.Length / placeholders)
            .ToString();
        var escaped = repeated
            .Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal)
            .Replace("\n", "\\n", StringComparison.Ordinal);
        var quoted = $"\"{escaped}\"";
        return string.Concat(
            template.Select(c =>
                c switch
                {
                    '@' => repeated,
                    '%' => quoted,
                    _ => $"{c}",
                }
            )
        );
    }

    private static void ReadVariables(string text)
    {
        try
        {
            VarFile.Read(text);
        }
        catch (CliException)
        {
            // Rejecting the input is allowed.
        }
    }
}
