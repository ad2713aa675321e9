using FsCheck;
using FsCheck.Fluent;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Specs;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Yaml;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>Tests the small syntaxes inside compose files, and how strings are written to component files.</summary>
public sealed class ComposeTextTests
{
    [Theory]
    [InlineData("a $NAME b", "a value b")]
    [InlineData("${NAME}s, $NAMEs", "values, <NAMEs>")]
    [InlineData("${NAME:-other} ${EMPTY:-other} ${EMPTY-other} ${GONE:-other} ${GONE-other}", "value other  other other")]
    [InlineData("${GONE:-${ALSO_GONE:-deep}/x}", "deep/x")]
    [InlineData("${GONE:-{\"a\": 1}}", "{\"a\": 1}")]
    [InlineData("${NAME:+set}${EMPTY:+set}${EMPTY+empty}${GONE+set}", "setempty")]
    [InlineData("${NAME:?needed} ${GONE:?needed} ${GONE}", "value <GONE> <GONE>")]
    [InlineData("$$NAME $${NAME} $$$$", "$NAME ${NAME} $$")]
    [InlineData("$ 5$ $(x) ${ ${} ${a b}", "$ 5$ $(x) ${ ${} ${a b}")]
    public void Variables_are_filled_as_compose_does(string text, string filled) =>
        Assert.Equal(
            filled,
            new Interpolation(
                name =>
                    name switch
                    {
                        "NAME" => "value",
                        "EMPTY" => "",
                        _ => null,
                    },
                name => $"<{name}>",
                new ExpansionBudget()
            ).Fill(text)
        );

    [Fact]
    public void Variables_that_expand_past_the_limit_are_refused_and_not_looked_up_further()
    {
        const int References = 10_000;
        var lookups = 0;
        var environment = new ComposeEnvironment(ValueOf, _ => null, _ => null) { IsApplied = true };
        var command = string.Concat(Enumerable.Repeat("$A", References));

        var project = ComposeProject.Import(
            "a",
            $"{{ name: a, services: {{ a: {{ image: a, command: {command} }} }} }}",
            environment
        );

        Assert.Contains("the variables expand to too much text", $"{project.Fault}", StringComparison.Ordinal);
        Assert.InRange(lookups, 1, References / 10);

        string? ValueOf(string name)
        {
            lookups++;
            return name == "A" ? new string('a', 1_000) : null;
        }
    }

    [Fact]
    public void An_env_file_is_read_as_compose_reads_it()
    {
        const string text = """
            # comment
            PLAIN=a b  # comment
            export EXPORTED = c#d
            YAML: e
            SINGLE='$PLAIN \n it\'s'  # comment
            DOUBLE="x\ty \"$PLAIN\" \$PLAIN"
            LINES="one
            two"
            OPEN="no end
            EMPTY=
            HASH=#a#b # comment
            ALONE
            DEFAULT=${GONE:-$OUTSIDE}
            """;
        var expected = new[]
        {
            ("PLAIN", "a b", 2),
            ("EXPORTED", "c#d", 3),
            ("YAML", "e", 4),
            ("SINGLE", "$PLAIN \\n it's", 5),
            ("DOUBLE", "x\ty \"a b\" $PLAIN", 6),
            ("LINES", "one\ntwo", 7),
            ("OPEN", "\"no end", 9),
            ("EMPTY", "", 10),
            ("HASH", "#a#b", 11),
            ("ALONE", null, 12),
            ("DEFAULT", "outside", 13),
        };

        foreach (var written in new[] { text, text.Replace("\n", "\r\n", StringComparison.Ordinal) })
        {
            Assert.Equal(
                expected,
                EnvFile
                    .Read(written, name => name == "OUTSIDE" ? "outside" : null)
                    .Select(variable => (variable.Name, variable.Value, variable.Line))
            );
        }
    }

    [Fact]
    public void A_raw_env_file_keeps_its_values_verbatim() =>
        Assert.Equal(
            [("A", " '$B' # c", 2), ("B", null, 3)],
            EnvFile
                .ReadRaw("# comment\r\n  A= '$B' # c\r\nB\r\n")
                .Select(variable => (variable.Name, variable.Value, variable.Line))
        );

    [Theory]
    [InlineData("DB_PASSWORD", true)]
    [InlineData("dbPassword", true)]
    [InlineData("SECRET_KEY_BASE", true)]
    [InlineData("AWS_ACCESS_KEY", true)]
    [InlineData("GITHUB_TOKEN", true)]
    [InlineData("MAX_TOKENS", false)]
    [InlineData("POSTGRES_PASSWORD_FILE", false)]
    [InlineData("PUBLIC_KEY", false)]
    [InlineData("PWD", false)]
    [InlineData("MONKEY", false)]
    public void A_secret_is_known_by_its_name(string name, bool isSecret) =>
        Assert.Equal(isSecret, Pryvd.Model.SecretNames.LooksSecret(name));

    [Theory]
    [InlineData("a  b\n c", "a|b|c")]
    [InlineData("sh -c 'a \"b\" \\n' \"c \\\" \\$x \\n\"", "sh|-c|a \"b\" \\n|c \" $x \n")]
    [InlineData("npm install && npm start", "npm|install")]
    [InlineData("run 'a && b' c 2>&1", "run|a && b|c")]
    [InlineData("a\\ b'c'\"d\" ''", "a bcd|")]
    [InlineData("", "")]
    public void A_command_line_is_split_as_compose_does(string line, string arguments) =>
        Assert.Equal(arguments, string.Join('|', SplitCommand.Split(line)!.Arguments));

    [Fact]
    public void A_command_line_with_an_unclosed_quote_is_invalid() => Assert.Null(SplitCommand.Split("a 'b"));

    [Theory]
    [InlineData("1m30s", "90s")]
    [InlineData("1h", "1h")]
    [InlineData("1.5s", "1500ms")]
    [InlineData("100us", "1ms")]
    [InlineData("20", "20s")]
    [InlineData("0s", "0s")]
    [InlineData("soon", null)]
    [InlineData("", null)]
    public void Durations_get_one_unit(string text, string? written) => Assert.Equal(written, ComposeUnits.Time(text));

    [Theory]
    [InlineData("512m", "512MiB")]
    [InlineData("1.5G", "1536MiB")]
    [InlineData("2gb", "2GiB")]
    [InlineData("64 KiB", "64KiB")]
    [InlineData("1000", "1000B")]
    [InlineData("1073741824", "1GiB")]
    [InlineData("5000000001", "4769MiB")]
    [InlineData("999999999999999t", "4398046511104MiB")]
    [InlineData("much", null)]
    public void Sizes_keep_their_meaning(string text, string? written) => Assert.Equal(written, ComposeUnits.Size(text));

    [Theory]
    [InlineData("0.50", "0.5")]
    [InlineData(".5", "0.5")]
    [InlineData("2", "2")]
    [InlineData("0.0001", "0.001")]
    [InlineData("-1", null)]
    public void Cores_have_at_most_three_digits(string text, string? written) => Assert.Equal(written, ComposeUnits.Cpu(text));

    [Theory]
    [InlineData("DB_HOST", "db", "db")]
    [InlineData("DB_HOST", "db:5432", "db:5432")]
    [InlineData("DB_USER", "db", "")]
    [InlineData("URL", "postgres://postgres:secret@db:5432/app?sslmode=off", "db:5432")]
    [InlineData("URL", "jdbc:mysql://db/app", "db")]
    [InlineData("URL", "mongodb://a:27017,b:27018/x", "a:27017 b:27018")]
    [InlineData("URL", "mongodb://user:p@ss@a,b/x@y", "a b")]
    [InlineData("DSN", "user:pw@tcp(db:3306)/app", "db:3306")]
    [InlineData("DSN", "host=db port=5432", "db")]
    [InlineData("KAFKA", "kafka:9092,other:9093", "kafka:9092 other:9093")]
    [InlineData("SEEDS_HOSTS", "es1, es2", "es1 es2")]
    [InlineData("VOTERS", "1@kafka:29093,2@other:29093", "kafka:29093 other:29093")]
    [InlineData("PROPERTIES", "\njobs.rpc.address: jobs\nslots: 2\n", "jobs")]
    [InlineData("JSON", "{\"host\": \"db\", \"port\": 5432}", "db")]
    [InlineData("JSON", "{\"server\": \"http://db:80/\"}", "db:80")]
    [InlineData("", "/srv/db:5432", "")]
    [InlineData("TIME", "12:30", "")]
    public void Hosts_are_found_where_a_setting_names_one(string setting, string value, string hosts) =>
        Assert.Equal(
            hosts,
            string.Join(
                ' ',
                HostReferences.Find(setting, value).Select(found => found.Port is { } port ? $"{found.Host}:{port}" : found.Host)
            )
        );

    [Fact]
    public void Any_escaped_text_expands_to_itself() =>
        Prop.ForAll(StringsOf("${}Xa"), text => Assert.Equal(text, Placeholders.Expand(Placeholders.Escape(text), _ => "filled")))
            .QuickCheckThrowOnFailure();

    [Fact]
    public void Any_text_is_read_as_it_was_written() =>
        Prop.ForAll(StringsOf("a1 \n\t\r:#-'\"\\{}[]|>&*!%@`,?~=.\u00a0\u2028é\u0001"), text =>
            {
                var component = new ComponentFileWriter();
                component.Group("map", () => component.Add(text.Length > 0 ? text : "x", text, "comment"));
                component.Add("list", [text, "x"], text);
                var (documents, fault) = YamlTreeReader.Read("", SpecYaml.Format(component.Document));

                Assert.Null(fault);
                var map = (YamlMap)Assert.Single(documents);
                Assert.Equal(text, ((YamlText)((YamlMap)map.Find("map")!).Entries[0].Value).Value);
                Assert.Equal([text, "x"], ((YamlList)map.Find("list")!).Items.Select(item => ((YamlText)item).Value));
            })
            .QuickCheckThrowOnFailure();

    private static Arbitrary<string> StringsOf(string characters) =>
        Gen.Elements(characters.ToCharArray()).ListOf().Select(list => string.Concat(list)).ToArbitrary();
}
