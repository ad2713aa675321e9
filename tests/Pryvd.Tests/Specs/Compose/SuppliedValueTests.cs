using Pryvd.Agent.Core;
using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>Values from .env and other env files. Each test has one service, and separates the lines of a file with '|'.</summary>
public sealed class SuppliedValueTests
{
    private const string Optional = "env_file: [{ path: .env, required: false }]";

    [Theory]
    [InlineData("environment: { A: '${V}' }", "V=marker", "marker")]
    [InlineData("environment: [V]", "V=marker", "marker")]
    [InlineData("environment: { SALT: 'marker $$1' }", "", "marker $1")]
    [InlineData("environment: { A: '${V:-marker}' }", "", "marker")]
    [InlineData("environment: { A: 'db://marker:${DB_PASSWORD}@marker' }", "DB_PASSWORD=one-1", "db://marker:one-1@marker")]
    [InlineData("environment: ['A=x${V}y $$$V']", "V=marker", "xmarkery $marker")]
    [InlineData("environment: ['${PAIR}']", "PAIR=A=marker", "marker")]
    [InlineData("env_file: .env", "A=https://marker@sentry/1", "https://marker@sentry/1")]
    [InlineData("env_file: .env", "A=db://marker:secret-1@db/marker", "db://marker:secret-1@db/marker")]
    [InlineData("environment: { A: '${URL}' }", "V=marker|URL=https://${V}/marker2", "https://marker/marker2")]
    [InlineData("command: run --key ${V} \"a b\"", "V=marker1 'marker 2'", "run|--key|marker1|marker 2|a b")]
    [InlineData("entrypoint: [run, '-x${V}']", "V=marker", "run|-xmarker")]
    [InlineData("healthcheck: { test: 'ping ${V}' }", "V=marker", "/bin/sh|-c|ping marker")]
    [InlineData("healthcheck: { test: [CMD, '${V}'] }", "V=marker", "marker")]
    public void A_supplied_value_is_sealed_and_reaches_the_container_unchanged(string settings, string env, string expected)
    {
        var project = Import(settings, env);

        Assert.DoesNotContain("marker", project.Yaml, StringComparison.Ordinal);
        Assert.Equal(
            expected,
            string.Join(
                '|',
                ClusterVariables
                    .ExpandableStrings(SpecOf(project))
                    .Select(text => Placeholders.Expand(text, name => project.Secrets[name[ClusterVariables.Prefix.Length..]]))
            )
        );
    }

    [Theory]
    [InlineData("sealed.MODE", "production", "production")]
    [InlineData("sealed.PORT", "8080", "8080")]
    [InlineData("sealed.HOOK", "https://hooks/T0", "${var.sealed.HOOK}")]
    [InlineData("DB_PASSWORD", "production", "${var.DB_PASSWORD}")]
    public void Messages_keep_a_sealed_value_that_is_an_ordinary_word(string key, string value, string expected) =>
        Assert.Equal(expected, Redactor.Create([KeyValuePair.Create($"\"{value}\"", $"var.{key}")]).Redact(value));

    [Fact]
    public void Values_that_the_cluster_interprets_stay_readable()
    {
        var project = Import(
            "env_file: .env\n    command: ${START}\n    ports: ['${PORT}:80']",
            "PGDATA=/data/pg|DEBUG=true|START=postgres|PORT=8080"
        );

        var part = SpecOf(project).Parts[0];
        Assert.Equal(("/data/pg", "true", "postgres"), (part.Environment["PGDATA"], part.Environment["DEBUG"], part.Command[0]));
        Assert.Equal(8080, SpecOf(project).Ports[0].Fixed);
    }

    [Theory]
    [InlineData("environment: { A: '${DB_PASSWORD}' }", "DB_PASSWORD=one-1", null, "DB_PASSWORD")]
    [InlineData("environment: { A: '${DB_PASSWORD}' }", "DB_PASSWORD=one-1", "DB_PASSWORD=", "DB_PASSWORD")]
    [InlineData("environment: { DB_PASSWORD: '${DB_PASSWORD:-dev}' }", "DB_PASSWORD=one-1", "", "DB_PASSWORD")]
    [InlineData("environment: { DB_PASSWORD: '${P:-dev}' }", "P=one-1", "", "P")]
    [InlineData("environment: [HOOK]", "HOOK=https://a/b", "", "HOOK")]
    [InlineData("environment: { A: '${HOOK:?}' }", "HOOK=https://a/b", "", "HOOK")]
    [InlineData("environment: { A: '${URL}' }", "P=one-1|URL=db://u:${P}@db", "URL=db://u:${P:-dev}@db", "P")]
    [InlineData("command: [redis, --requirepass, '${P}']", "P=one-1", "", "P")]
    [InlineData("command: redis ${P:+--requirepass $P}", "P=one-1", "", "P")]
    [InlineData("command: ${START}", "START=run fast", "", "START")]
    [InlineData("healthcheck: { test: 'ping ${API_KEY}' }", "API_KEY=one-1", "", "API_KEY")]
    [InlineData("env_file: .env", "API_KEY=one-1|B=two", "API_KEY=|B=two", "API_KEY")]
    [InlineData("env_file: .env", "API_KEY=one-1|B=two", "", "API_KEY B")]
    [InlineData(Optional, "API_KEY=one-1", null, "API_KEY")]
    [InlineData("secrets: [key]", "KEY=one-1", "KEY=", "KEY")]
    [InlineData("configs: [site]", "KEY=one-1", "", "KEY")]
    [InlineData("env_file: .env", "API_KEY=one-1|B=two", "B=two", "")]
    [InlineData("environment: { A: 'db://${U:-shop}:${DB_PASSWORD}@db' }", "DB_PASSWORD=one-1", "DB_PASSWORD=two-2", "")]
    [InlineData("environment: { A: 'db://${U:-shop}:${P}@db' }", "P=one-1", "P=two-2", "")]
    [InlineData("environment: { A: 'https://${HOST}:${PORT:-443}' }", "HOST=one", "HOST=two", "")]
    [InlineData("environment: { DB_PASSWORD: '${DB_PASSWORD:-dev}' }", "", "", "")]
    [InlineData("environment: { A: '${DB_PASSWORD:?}' }", "DB_PASSWORD=one-1", "", "")]
    public void A_deploy_names_the_variables_whose_absence_would_unset_a_secret(
        string settings,
        string before,
        string? now,
        string expected
    ) => Assert.Equal(expected, string.Join(' ', Import(settings, now, Import(settings, before)).UnsetSecrets["web"].Order()));

    [Theory]
    [InlineData("environment: { A: '${API_KEY}' }", "", "")]
    [InlineData("command: redis --port ${PORT:-1} --requirepass ${API_KEY}", "command: redis --port ${PORT:-1}", "")]
    [InlineData("environment: { A: '${A:-one}' }", "environment: { A: '${A:-two}' }", "")]
    [InlineData("environment: { A: one }", Optional, "")]
    [InlineData("environment: { DB_PASSWORD: one-1 }", "environment: { DB_PASSWORD: '${NEW}' }", "NEW")]
    public void Removing_a_reference_is_deliberate(string before, string now, string expected) =>
        Assert.Equal(expected, string.Join(' ', Import(now, "", Import(before, "API_KEY=one-1")).UnsetSecrets["web"]));

    [Fact]
    public void Readable_values_of_a_deployed_service_are_sealed_only_when_it_restarts_anyway()
    {
        const string settings = "environment: { SALT: marker, MODE: fast }";
        var readable = ComposeProject.Import(
            "compose.yaml",
            FileOf(settings),
            new(_ => null, _ => null, _ => null) { Folder = "/srv/shop" }
        );
        var changed = settings.Replace("fast", "slow", StringComparison.Ordinal);

        Assert.Equal(readable.Yaml, Import(settings, "", readable).Yaml);
        var deployed = Import(changed, "", readable);
        Assert.DoesNotContain("marker", deployed.Yaml, StringComparison.Ordinal);
        Assert.Equal(deployed.Yaml, Import(changed, "", deployed).Yaml);
    }

    [Theory]
    [InlineData("STRIPE_SK=sk_live_4711", "STRIPE_SK")]
    [InlineData("HOOK=https://hooks.example/T0/B0/x", "HOOK")]
    [InlineData("ACCOUNT=4711471147114711|SEED=/Zk9qX2w/aB3dE5fG7h", "ACCOUNT SEED")]
    [InlineData("URL=postgres://shop:one-1@db:5432/shop", "URL_PASSWORD")]
    [InlineData("PORT=8080|MODE=production|TZ=Europe/Berlin|FILES=/var/lib/files|DEBUG=true|LIMIT=10737418240", "")]
    public void Every_supplied_value_that_could_be_a_key_is_compared_with_production(string env, string expected)
    {
        var secrets = Import("env_file: .env\n    environment: { WRITTEN: 'http://search:9200' }", env).Secrets;

        var compared = secrets.Where(secret => Pryvd.Model.SealedKeys.MayGrantAccess(secret.Key, secret.Value));

        Assert.Equal(
            expected,
            string.Join(' ', compared.Select(secret => Pryvd.Model.SealedKeys.VariableOf(secret.Key)).Order())
        );
    }

    [Fact]
    public void The_env_file_of_another_checkout_must_have_the_deployed_passwords()
    {
        var deployed = Import("env_file: .env", "API_KEY=one-1|B=two|C=three");

        Assert.Equal(["API_KEY"], Import("env_file: .env", "C=three", deployed, folder: "/ci/shop").UnsetSecrets["web"]);
    }

    [Theory]
    [InlineData("environment: [API_KEY, DB_PASSWORD, URL, SITE]")]
    [InlineData("env_file: .env")]
    public void A_namespace_prefers_its_own_file_and_variables_to_the_shared_file(string settings)
    {
        var files = new Dictionary<string, string>
        {
            [".env"] = "API_KEY=live-1\nDB_PASSWORD=live-2\nURL=db://u:${DB_PASSWORD}@db/${API_KEY}\nSITE=shared",
            [".env.staging"] = "API_KEY=test-${SITE}",
        };
        var environment = ComposeEnvironment.FromTexts("shop", files) with
        {
            IsApplied = true,
            Namespace = "staging",
            NamespaceVariables = ["DB_PASSWORD"],
        };

        var project = ComposeProject.Import("compose.yaml", FileOf(settings), environment);

        var values = SpecOf(project)
            .Parts[0]
            .Environment.OrderBy(variable => variable.Key)
            .Select(variable => Placeholders.Expand(variable.Value, name => project.Secrets.GetValueOrDefault(name[4..], name)));
        Assert.Equal(["test-shared", "var.DB_PASSWORD", "shared", "db://u:var.DB_PASSWORD@db/test-shared"], values);
        Assert.DoesNotContain(project.Secrets.Values, value => value.Contains("live", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("environment: [URL]")]
    [InlineData("env_file: .env")]
    public void An_env_file_that_expands_past_the_limit_is_refused(string settings)
    {
        var repeated = string.Concat(Enumerable.Range(0, 9).Select(number => $"CA_{number}=${{BUNDLE}}|"));

        var project = Import(settings, $"BUNDLE={new string('A', 60_000)}|{repeated}HOST=a|URL=https://${{HOST}}/");

        Assert.Matches(@"^\.env:10:.*524288", $"{project.Fault}");
    }

    [Theory]
    [InlineData("On-Failure:2", "retries: 2")]
    [InlineData("'No'", "run: once")]
    [InlineData("never", "'never' is not a restart policy")]
    [InlineData("on-failure:many", "'on-failure:many' is not a restart policy")]
    public void A_restart_policy_is_understood_or_refused(string policy, string expected)
    {
        var project = Import($"restart: {policy}", "");

        Assert.Contains(expected, project.Fault?.ToString() ?? project.Yaml, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_host_of_a_long_list_in_a_URL_is_found()
    {
        var hosts = Enumerable.Range(1, 500).Select(number => $"mongo{number}").ToList();

        Assert.Equal(
            hosts,
            HostReferences.Find("DB", $"mongodb://u:p@{string.Join(',', hosts)}/shop").Select(found => found.Host)
        );
    }

    private static string FileOf(string settings) =>
        $"services:\n  web:\n    image: web\n    {settings}\nsecrets: {{ key: {{ environment: KEY }} }}\nconfigs: {{ site: {{ content: 'id ${{KEY}}' }} }}\n";

    private static ImportedProject Import(
        string settings,
        string? env,
        ImportedProject? deployed = null,
        string folder = "/srv/shop"
    )
    {
        var text = env?.Replace('|', '\n');
        var environment = new ComposeEnvironment(_ => null, path => path == ".env" ? text : null, _ => null)
        {
            Folder = folder,
            IsApplied = true,
            Record = deployed?.Record ?? ProjectRecord.None,
            StoredVariables = deployed?.Secrets ?? new Dictionary<string, string>(),
            Versions = deployed is null ? [] : [SpecOf(deployed)],
        };
        return ComposeProject.Import("compose.yaml", FileOf(settings), environment);
    }

    internal static ComponentSpec SpecOf(ImportedProject project)
    {
        var image = new ArtifactInfo(new string('0', 64), 0, $"sha256:{new string('0', 64)}");
        var (specs, faults) = SpecFiles.Read([
            new SpecFile("", project.Yaml, SpecFiles.Contents(project.Yaml).ToDictionary(content => content.Name, _ => image)),
        ]);
        Assert.Empty(faults);
        return Assert.Single(specs);
    }
}
