using Fluid;
using Pryvd.Cli.Client;
using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Specs.Compose;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>R11: every password or key in a compose project is replaced with a variable in the component.</summary>
public sealed class SecretsOfProjectsTests
{
    private const string Shop = """
        name: shop
        services:
          db:
            image: postgres:16
            environment: { POSTGRES_USER: shop, POSTGRES_DB: shop-data, POSTGRES_PASSWORD: Sesam-0ffne }
            env_file: [late.env]
            healthcheck: { test: "PGPASSWORD=Sesam-0ffne pg_isready -U shop && mysqladmin ping -pSesam-0ffne" }
            labels: { backup.url: "sftp://ana:gartenzwerg@nas/shop", backup.token: "${TOKEN_OF_BACKUP}", proxy.replace: "/$${1}" }
          cache:
            image: redis:7
            command: redis-server --requirepass gartenTor7 --appendonly yes
            entrypoint: [/start, --api-key=gartenTor8, --late, brunnen-99, --auth-token, zaunPfahl]
          web:
            image: example/shop:2
            environment:
              DATABASE_URL: postgres://shop:Sesam-0ffne@db/shop
              MAIL_URL: smtp://shop:briefKasten@mail
              ALLOW_EMPTY_PASSWORD: "yes"
            configs: [site, token, { source: beside, target: /etc/beside.yaml }]
            volumes: ["./web.conf:/etc/web.conf:ro", "files:/films"]
          watcher: { image: traefik, volumes: ["/var/run/docker.sock:/var/run/docker.sock"] }
        volumes: { files: { driver_opts: { type: cifs, device: //nas/films, o: "username=ana,password=filmAbend,vers=3.0" } } }
        configs:
          site:
            content: |
              { "user": "shop", "password": "kellerTuer" }
              secret_key: ${TOKEN_OF_BACKUP}
              greeting: "{{ shop }} {% x %}"
          token: { environment: TOKEN_OF_BACKUP }
          beside: { file: beside.yaml }

        """;

    private static readonly string[] Values =
    [
        "Sesam-0ffne",
        "gartenzwerg",
        "dachBoden5",
        "gartenTor7",
        "gartenTor8",
        "brunnen-99",
        "briefKasten",
        "kellerTuer",
        "filmAbend",
        "fensterBank",
        "zaunPfahl",
    ];

    private static readonly Dictionary<string, string> Files = new(StringComparer.Ordinal)
    {
        [".env"] = "TOKEN_OF_BACKUP_NAME=x\nTOKEN_OF_BACKUP=dachBoden5\nBACKUP_SECRET=dachBoden5\n",
        ["late.env"] = "LATE_SECRET=brunnen-99\n",
        ["beside.yaml"] = "smtp:\n  password: fensterBank # of the provider\n  port: 25\n",
        ["beside.txt"] = "fensterBank",
        ["./web.conf"] = "auth Sesam-0ffne;\n",
    };

    [Fact]
    public void The_component_has_no_plaintext_secret_and_every_secret_it_uses_is_imported()
    {
        var project = Import(Shop);

        Assert.All(Values, value => Assert.DoesNotContain(value, project.Yaml, StringComparison.Ordinal));
        Assert.Equal(Values.Order(StringComparer.Ordinal), project.Secrets.Values.Distinct().Order(StringComparer.Ordinal));

        var spec = Spec(project);
        Assert.Equal(
            [
                "/bin/sh",
                "-c",
                "PGPASSWORD=${var.POSTGRES_PASSWORD} pg_isready -U shop && mysqladmin ping -p${var.POSTGRES_PASSWORD}",
            ],
            spec.Parts[0].Checks[0].Command
        );
        Assert.Equal(["redis-server", "--requirepass", "${var.requirepass}", "--appendonly", "yes"], spec.Parts[1].Command);
        Assert.Equal(
            "postgres://shop:${var.POSTGRES_PASSWORD}@db/shop yes",
            $"{spec.Parts[2].Environment["DATABASE_URL"]} {spec.Parts[2].Environment["ALLOW_EMPTY_PASSWORD"]}"
        );
        Assert.Equal(
            "//nas/films /films cifs username=ana,password=${var.password},vers=3.0",
            spec.Parts[2].Container["shares"][0]
        );
        Assert.Equal(
            "backup.url=sftp://ana:${var.backup.url_PASSWORD}@nas/shop proxy.replace=/${1}",
            string.Join(
                ' ',
                spec.Parts[0].Container["labels"].Where(label => !label.StartsWith("backup.token", StringComparison.Ordinal))
            )
        );
        Assert.All(ClusterVariables.KeysOf(spec), key => Assert.Contains(key, project.Secrets.Keys));
    }

    [Fact]
    public void Configuration_with_secrets_is_a_template_that_gives_the_same_text()
    {
        var project = Import(Shop);
        var rendered = Spec(project)
            .Parts[2]
            .Files.ToDictionary(file => file.Mount, file => Rendered(file.Template, project.Secrets), StringComparer.Ordinal);

        Assert.Equal(
            "{ \"user\": \"shop\", \"password\": \"kellerTuer\" }\nsecret_key: dachBoden5\ngreeting: \"{{ shop }} {% x %}\"\n",
            rendered["/site"]
        );
        Assert.Equal("dachBoden5", rendered["/token"]);
        Assert.Equal(Files["beside.yaml"], rendered["/etc/beside.yaml"]);
        Assert.Equal(Files["./web.conf"], rendered["/etc/web.conf"]);
    }

    [Theory]
    [InlineData("environment: { DB: 'Server=db;Password=Sesam-0ffne;Encrypt=no' }", "${var.DB_PASSWORD}")]
    [InlineData("environment: { SMTP: '{\"user\": \"a\", \"password\": \"gartenTor7\"}' }", "${var.SMTP_password}")]
    [InlineData("healthcheck: { test: [CMD, mysqladmin, ping, -u, root, -proot] }", "-p${var.ROOT_PASSWORD}")]
    [InlineData("healthcheck: { test: 'curl -u admin:Sesam-0ffne http://localhost' }", "admin:${var.DB_PASSWORD}")]
    public void A_secret_has_one_variable_wherever_it_occurs(string settings, string written) =>
        Assert.Contains(
            written,
            Import(
                $"services:\n  web:\n    image: x\n    {settings}\n  db: {{ image: y, environment: {{ ROOT_PASSWORD: root, DB_PASSWORD: Sesam-0ffne }} }}\n"
            )
                .Yaml.Replace("\\", "", StringComparison.Ordinal),
            StringComparison.Ordinal
        );

    /// <summary>
    /// Earlier versions of the component refer to the existing variables, so these must not change when services are reordered.
    /// </summary>
    [Theory]
    [InlineData("two, one", "DB_PASSWORD_2, DB_PASSWORD")]
    [InlineData("two", "DB_PASSWORD_2")]
    [InlineData("three, one, two, four", "DB_PASSWORD_4, DB_PASSWORD, DB_PASSWORD_2, DB_PASSWORD_5")]
    public void A_secret_keeps_the_variable_that_the_cluster_has_for_it(string values, string keys)
    {
        var existing = new Dictionary<string, string>
        {
            ["DB_PASSWORD"] = "one",
            ["DB_PASSWORD_2"] = "two",
            ["DB_PASSWORD_3"] = "by hand",
            ["OTHER"] = "three",
        };
        var project = Import(
            $"services:\n{string.Concat(values.Split(", ").Select((value, i) => $"  db{i}: {{ image: y, environment: {{ DB_PASSWORD: {value} }} }}\n"))}",
            existing
        );

        Assert.Equal(keys, string.Join(", ", Spec(project).Parts.Select(part => part.Environment["DB_PASSWORD"][6..^1])));
        Assert.Equal(values, string.Join(", ", project.Secrets.Values));
    }

    [Fact]
    public void A_secret_and_a_setting_of_one_name_have_variables_of_their_own()
    {
        const string yaml = """
            services:
              web: { image: x, configs: [site], secrets: [db_password, later, late] }
              db: { image: y, command: [run, '--late=ausDemText'] }
            secrets: { db_password: { file: beside.txt }, later: { file: nowhere }, late: { external: true } }
            configs: { site: { content: "db_password: gartenTor7\nlater: x\nlate_token: kellerTuer\n" } }
            """;
        var project = Import(yaml);
        var files = Spec(project).Parts[0].Files.ToDictionary(file => file.Mount, file => file.Template, StringComparer.Ordinal);

        Assert.Equal("fensterBank", Rendered(files["/run/secrets/db_password"], project.Secrets));
        Assert.Equal("db_password: gartenTor7\nlater: x\nlate_token: kellerTuer\n", Rendered(files["/site"], project.Secrets));
        Assert.Equal("{{ var[\"late\"] }}", files["/run/secrets/late"]);
        Assert.Equal(["late", "later"], project.Unset);

        var existing = new Dictionary<string, string>(project.Secrets) { ["late"] = "by hand", ["later"] = "by hand" };
        Assert.Equal(project.Yaml, Import(yaml, existing).Yaml);
    }

    /// <summary>
    /// The secret's file may be on another operator's machine, or its environment variable may not be exported this time.
    /// </summary>
    [Fact]
    public void An_unavailable_secret_keeps_the_variable_of_the_current_version()
    {
        const string yaml =
            "services: { db: { image: y, command: ['--key=${DB_PASSWORD:?}'], secrets: [pass] } }\nsecrets: { pass: { file: FILE } }\n";
        var present = Import(
            yaml.Replace("FILE", "beside.txt", StringComparison.Ordinal)
                .Replace("${DB_PASSWORD:?}", "${LATE_PASSWORD:?}", StringComparison.Ordinal),
            new Dictionary<string, string> { ["pass"] = "former" }
        );
        Assert.Equal(["pass_2"], present.Secrets.Keys);

        var spec = Spec(present) with { Command = ["${var.DB_PASSWORD_3}"] };
        var project = Import(
            yaml,
            new Dictionary<string, string>
            {
                ["pass"] = "former",
                ["pass_2"] = "fensterBank",
                ["DB_PASSWORD"] = "former",
            },
            spec
        );
        Assert.Equal("{{ var[\"pass_2\"] }}", Assert.Single(Spec(project).Parts[0].Files).Template);
        Assert.Equal(["--key=${var.DB_PASSWORD_3}"], Spec(project).Parts[0].Command);
        Assert.Contains(
            "'pryvd var set --scope component/shop --secret --string pass_2=@FILE'",
            project.Notes.Single(note => note.Key == "pass").Advice,
            StringComparison.Ordinal
        );
    }

    /// <summary>The first secret already has the name when the second one, whose value is unavailable, needs it.</summary>
    [Fact]
    public void A_manually_set_secret_keeps_its_variable_next_to_one_of_the_same_name()
    {
        const string yaml = """
            services:
              db: { image: y, environment: { DB_PASSWORD: kellerTuer } }
              web: { image: x, secrets: [DB_PASSWORD] }
            secrets: { DB_PASSWORD: { external: true } }
            """;
        var project = Import(yaml);

        Assert.Equal("{{ var[\"DB_PASSWORD_2\"] }}", Assert.Single(Spec(project).Parts[1].Files).Template);
        Assert.Equal(
            project.Yaml,
            Import(yaml, new Dictionary<string, string>(project.Secrets) { ["DB_PASSWORD_2"] = "by hand" }).Yaml
        );
    }

    [Fact]
    public void A_config_that_is_too_large_for_the_component_becomes_a_bundle()
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder.In("big.conf"), new string('x', 200_000));
        var project = ComposeProject.Import(
            "compose.yaml",
            "services: { web: { image: x, configs: [big] } }\nconfigs: { big: { file: ./big.conf } }\n",
            ComposeFolder.CreateEnvironment(_ => null, folder.In("compose.yaml"), folder.In("."))
        );

        Assert.Contains("bundles:\n      - source: big.conf\n        mount: /big\n", project.Yaml, StringComparison.Ordinal);
    }

    /// <summary>Traefik, for example, keeps all its certificates and keys in one large file.</summary>
    [Theory]
    [InlineData(100_000, true)]
    [InlineData(1_100_000, false)]
    public void A_file_with_private_keys_is_a_secret_however_long_it_is(int length, bool isImported)
    {
        using var folder = new TemporaryFolder();
        var text = $"{{ \"Certificates\": [{{ \"key\": \"{new string('k', length)}\" }}] }}";
        File.WriteAllText(folder.In("acme.json"), text);
        File.WriteAllText(folder.In("read.json"), text);
        var project = ComposeProject.Import(
            "compose.yaml",
            "services:\n  web:\n    image: traefik\n    volumes: ['./acme.json:/acme.json', "
                + "'./read.json:/etc/read.json:ro']\n    configs: [acme]\nconfigs: { acme: { file: ./acme.json } }\n",
            ComposeFolder.CreateEnvironment(_ => null, folder.In("compose.yaml"), folder.In("."))
        );

        Assert.DoesNotContain("kkkkkkkk", project.Yaml, StringComparison.Ordinal);
        Assert.Equal(isImported ? [text, text] : [], project.Secrets.Values);
        Assert.Equal(isImported ? 0 : 1, project.MissingData.Count);
    }

    /// <summary>
    /// Example projects use ordinary words as passwords, and some settings mention passwords without containing one.
    /// </summary>
    [Theory]
    [InlineData("command: postgres -c password_encryption=scram-sha-256 -c max_connections=200")]
    [InlineData(
        "command: [--password-file=/run/secrets/x, --token-ttl, 1h, --secret, /run/secrets/y, --no-password, --name=postgres]"
    )]
    [InlineData("healthcheck: { test: 'pg_isready -U postgres -d postgres && PGPASSWORD=$$POSTGRES_PASSWORD psql' }")]
    [InlineData("command: 'echo Your password: please ask the office. Tokens: 3, key: value, http://a:80/x@y'")]
    [InlineData("command: [sh, -c, 'echo the request was invalid or empty']")]
    [InlineData(
        "environment: { ADMIN_URL: 'https://postgres.example.com:8443/login?next=a@b', PARTITION: "
            + "'key=value;user=postgres', MYSQL_RANDOM_ROOT_PASSWORD: 'yes' }"
    )]
    public void Ordinary_text_stays_as_it_is(string settings)
    {
        var project = Import(
            $"services:\n  web:\n    image: x\n    restart: always\n    {settings}\n"
                + $"  db: {{ image: 'postgres:16', restart: always, environment: {{ POSTGRES_PASSWORD: postgres, API_KEY: "
                + $"invalid }} }}\n"
        );

        Assert.Equal(["POSTGRES_PASSWORD", "API_KEY"], project.Secrets.Keys);
        Assert.Equal(2, project.Yaml.Split("${var.").Length - 1);
    }

    private static string Rendered(string template, IReadOnlyDictionary<string, string> secrets) =>
        Template
            .Parse(template)
            .Render(
                new TemplateContext(new Dictionary<string, object> { ["var"] = secrets.ToDictionary(StringComparer.Ordinal) })
            );

    private static ComponentSpec Spec(ImportedProject project)
    {
        var image = new ArtifactInfo(new string('0', 64), 0, $"sha256:{new string('0', 64)}");
        var (specs, faults) = SpecFiles.Read([
            new SpecFile("", project.Yaml, SpecFiles.Contents(project.Yaml).ToDictionary(content => content.Name, _ => image)),
        ]);
        Assert.Empty(faults);
        return Assert.Single(specs);
    }

    private static ImportedProject Import(
        string yaml,
        IReadOnlyDictionary<string, string>? existing = null,
        params ComponentSpec[] versions
    ) =>
        ComposeProject.Import(
            "compose.yaml",
            yaml,
            new ComposeEnvironment(_ => null, Files.GetValueOrDefault, file => Files.ContainsKey(file) ? true : null)
            {
                Folder = "/srv/shop",
                StoredVariables = existing ?? new Dictionary<string, string>(),
                Versions = versions,
            }
        );
}
