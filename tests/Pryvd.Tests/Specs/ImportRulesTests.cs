using Pryvd.Cli.Client;
using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Crontabs;
using Pryvd.Specs.Units;

namespace Pryvd.Tests.Specs;

/// <summary>Files of other programs are read as those programs read them.</summary>
public sealed class ImportRulesTests
{
    private const string Router = "traefik.http.routers.";
    private const string Backend = "traefik.http.services.";

    private static readonly ComposeEnvironment Around = new(
        _ => null,
        path => path == ".env" ? "APP_PASSPHRASE=red kettle\n" : "LEVEL=1\n",
        _ => null
    )
    {
        Folder = "/srv/app",
    };

    [Theory]
    [InlineData("a.service=x b.service=y", "x.port=9000 y.port=9001", "", "a:9000 b:9001")]
    [InlineData("a.tls=true b.tls=true", "x.port=9000", "80", "a:9000 b:9000")]
    [InlineData("a.tls=true", "", "9000, 8000", "a:8000")]
    [InlineData("a.service=x@docker", "x.port=8443 x.scheme=https", "", "a:8443:https")]
    [InlineData("a.tls=true", "", "", "")]
    [InlineData("a.tls=true", "x.port=9000 y.port=9001", "", "")]
    [InlineData("a.service=api@internal", "x.port=9000", "", "")]
    [InlineData("a.tls=true", "x.port=9000 x.scheme=h2c", "", "")]
    public void A_Traefik_router_leads_to_its_own_port_or_gets_a_note(
        string routers,
        string backends,
        string exposed,
        string routes
    )
    {
        var labels = routers
            .Split(' ')
            .SelectMany(router => new[] { Router + router, $"{Router}{router[0]}.rule=Host(`{router[0]}`)" })
            .Concat(
                backends
                    .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                    .Select(backend => $"{Backend}{backend[0]}.loadbalancer.server{backend[1..]}")
            );
        var project = Import($"expose: [{exposed}], labels: [traefik.enable=true, '{string.Join("', '", labels)}']");
        var spec = SpecOf(project);

        Assert.Equal(routes, string.Join(' ', spec.Routes.Select(Describe)));
        Assert.Equal(routes.Length == 0, project.Notes.Any(note => note.Advice.Contains("no route", StringComparison.Ordinal)));

        string Describe(RouteSpec route)
        {
            var isHttps = spec.Parts[0].Checks.Any(check => check.Kind == CheckKind.Https && check.Port == route.Port);
            return $"{route.Host}:{spec.Ports.Single(port => port.Name == route.Port).Inside}{(isHttps ? ":https" : "")}";
        }
    }

    [Theory]
    [InlineData("serve ${APP_PASSPHRASE} now", "serve|red|kettle|now")]
    [InlineData("serve ''${APP_PASSPHRASE}'' now", "serve|red kettle|now")]
    public void A_secret_in_a_command_is_split_like_any_other_text(string command, string arguments)
    {
        var project = Import($"command: '{command}'");
        var filled = SpecOf(project)
            .Parts[0]
            .Command.Select(word => Placeholders.Expand(word, name => project.Secrets[name[ClusterVariables.Prefix.Length..]]));

        Assert.Equal(arguments, string.Join('|', filled));
        Assert.DoesNotContain("kettle", project.Yaml, StringComparison.Ordinal);
    }

    [Fact]
    public void A_bare_name_removes_the_value_of_an_env_file() =>
        Assert.Empty(SpecOf(Import("env_file: all.env, environment: [LEVEL]")).Parts[0].Environment);

    [Fact]
    public void A_restart_with_a_dependency_gets_a_note() =>
        Assert.Contains(Import("depends_on: { db: { restart: true } }").Notes, note => note.Key == "depends_on");

    [Theory]
    [InlineData("ports: ['7001-7100:7001-7100']")]
    [InlineData("volumes: [/run/docker.sock:/run/docker.sock], labels: [MANY]")]
    [InlineData("command: [sh, -c, LONG]")]
    public void A_large_project_is_accepted(string settings)
    {
        var project = Import(
            settings
                .Replace("MANY", string.Join(',', Enumerable.Range(0, 200).Select(i => $"a{i}=b")), StringComparison.Ordinal)
                .Replace("LONG", new string('a', 10_000), StringComparison.Ordinal)
        );

        Assert.True(SpecJson.IsReleased(SpecJson.Write(SpecOf(project))));
    }

    [Theory]
    [InlineData("1400", 1400)]
    [InlineData("'1380'", 1380)]
    [InlineData("small", 0)]
    public void The_MTU_of_a_network_is_kept_or_gets_a_note(string text, int mtu)
    {
        var network = $"networks: {{ default: {{ driver_opts: {{ com.docker.network.driver.mtu: {text} }} }} }}";
        var project = ComposeProject.Import("compose.yaml", $"services: {{ app: {{ image: x }} }}\n{network}", Around);

        Assert.Equal(mtu, SpecOf(project).Parts[0].Mtu);
        Assert.Equal(mtu == 0, project.Notes.Any(note => note.Advice.Contains("MTU", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_refusal_names_its_key_and_line()
    {
        var project = ComposeProject.Import(
            "compose.yaml",
            "services:\n  a:\n    image: x\n    ports: ['1001-2000:1001-2000', '3001-3100:3001-3100']\n",
            Around
        );

        Assert.Contains(project.Notes, note =>
            note is { Key: "ports", Line: 4 } && note.Advice.Contains("'ports' has", StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData("TRUE", true)]
    [InlineData("False", false)]
    public void Booleans_have_all_the_spellings_of_YAML(string text, bool value)
    {
        var spec = Read($"component: a\nimage: x\nexclusive: {text}\ncontainer: {{ init: {text} }}\n");

        Assert.Equal((value, value), (spec.Exclusive, spec.Container.ContainsKey("init")));
    }

    [Theory]
    [InlineData("[Service]\nExecStart=/bin/app\n[Install]\nUser=www-data\n", "www-data", false)]
    [InlineData("[Unit]\nEnvironment=A=hidden\n[Service]\nExecStart=/bin/app\n", "hidden", false)]
    [InlineData("[Service]\nExecStart=/bin/app\n[X-Notes]\nExecStart=/bin/other\n", "other", false)]
    [InlineData("[Service]\nExecStart=/bin/app %n\n", "app@${PRYVD_ORDINAL}.service", true)]
    public void A_unit_is_read_as_systemd_reads_it(string unit, string text, bool isIncluded)
    {
        var component = Assert.Single(UnitFiles.Import("app@.service", unit, Around with { File = _ => null }).Components);

        Assert.Equal(isIncluded, component.Yaml.Contains(text, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("# 0 4 * * * root /bin/app\nMAILTO=root\n", true)]
    [InlineData("# disabled\n0 4 * * * root /bin/app\n", false)]
    public void A_crontab_without_entries_is_blank(string text, bool isBlank) => Assert.Equal(isBlank, Crontab.IsBlank(text));

    [Theory]
    [InlineData("User Name", true)]
    [InlineData("e-mail instance", true)]
    [InlineData("name core/0", false)]
    [InlineData("ana", false)]
    public void A_header_row_is_not_a_user(string fields, bool isHeader) =>
        Assert.Equal(isHeader, UserImport.IsHeader(fields.Split(' ')));

    private static ImportedProject Import(string settings) =>
        ComposeProject.Import("compose.yaml", $"services: {{ app: {{ image: x, restart: always, {settings} }} }}", Around);

    private static ComponentSpec SpecOf(ImportedProject project) => Read(project.Yaml);

    private static ComponentSpec Read(string yaml)
    {
        var image = new ArtifactInfo(new string('0', 64), 0, $"sha256:{new string('0', 64)}");
        var (specs, faults) = SpecFiles.Read([new SpecFile("", yaml, new Dictionary<string, ArtifactInfo> { ["x"] = image })]);
        Assert.Empty(faults);
        return Assert.Single(specs);
    }
}
