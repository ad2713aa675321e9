using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>A deploy with default settings loses no secret and no data, and shows no supplied value.</summary>
public sealed class DeploySafetyTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Image = "localhost/tiny:1";
    private const string Idle = "command: [sleep, '1000']";

    private ContainerEngine _engine = null!;

    private string Folder => Nodes[0].PathOf("one/shop");

    [ContainerFact]
    public async Task Supplied_values_are_stored_nowhere_in_plain_text_and_are_not_unset_by_accident()
    {
        await StartAsync();
        Write(".env", "HOOK=https://hooks/marker-env\nARGUMENT=marker-argument\nCONTENT=marker-content\nCHECK=marker-check\n");
        Write("web.env", "APP_KEYS=marker-file\n");
        Directory.CreateDirectory($"{Folder}/tls");
        Write("tls/site.key", "marker-key");
        Write("tls/binary", "\0\0");
        WriteProject(
            "web",
            "command: [sh, -c, 'echo ${ARGUMENT} >/tmp/seen; exec sleep 1000'], environment: [HOOK, SALT], env_file: web.env, "
                + "volumes: ['./tls:/tls:ro'], configs: [site], healthcheck: { test: ': ${CHECK}', interval: 1s }",
            "configs: { site: { content: 'id ${CONTENT}' } }"
        );
        var caller = new Dictionary<string, string> { ["SALT"] = "marker-caller" };
        var shown = (await PryvdAsync(["up", $"{Folder}/compose.yaml", "--yes", "--verbose"], caller)).Ok().Out;

        Assert.Equal(
            "https://hooks/marker-env marker-caller marker-file\nmarker-argument\nid marker-contentmarker-key",
            await ShellAsync("echo $HOOK $SALT $APP_KEYS; cat /tmp/seen /site /tls/site.key")
        );
        await ShellAsync(": marker-caller");
        await Until.Holds("the command is audited", async () =>
            (await PryvdAsync(["audit", "-o", "json"])).Ok().Out.Contains("sealed.SALT", StringComparison.Ordinal)
        );
        foreach (var line in new[] { "component export shop", "component show shop -o json", "var list", "event list", "audit" })
        {
            shown += (await PryvdAsync(line.Split(' '))).Ok().Out;
        }

        Assert.DoesNotContain("marker-", shown + string.Join('\n', Nodes[0].Log.Read()), StringComparison.Ordinal);
        (await PryvdAsync(["snapshot", "save", Nodes[0].PathOf("saved")])).Ok();
        string[] stored =
        [
            Nodes[0].PathOf("saved"),
            .. Directory.GetFiles(Nodes[0].DataDir, "*.db*"),
            .. Directory.GetFiles($"{Nodes[0].DataDir}/log"),
            .. Directory.GetFiles($"{Nodes[0].DataDir}/artifacts"),
        ];
        Assert.DoesNotContain(stored, path => Contains(path, "marker-"));
        Assert.Contains(stored, path => Contains(path, "sealed.HOOK"));

        File.Delete($"{Folder}/.env");
        var error = (await UpAsync()).Exits(5).Error.Split("error: ")[1];
        Assert.All(["HOOK", "SALT", "ARGUMENT", "CONTENT", "CHECK"], name =>
            Assert.Contains(name, error, StringComparison.Ordinal)
        );
        (await ComposeAsync("up", "-d")).Exits(5);
        Assert.Equal("marker-caller", await ShellAsync("echo $SALT"));
    }

    [ContainerFact]
    public async Task Only_its_own_flag_replaces_another_project_of_the_same_name()
    {
        await StartAsync();
        WriteProject("billing", Idle);
        (await UpAsync()).Ok();
        var other = Directory.CreateDirectory(Nodes[0].PathOf("two/shop")).FullName + "/compose.yaml";
        File.Copy($"{Folder}/compose.yaml", other);
        (await PryvdAsync(["up", other, "--yes"])).Ok();
        WriteProject("wiki", Idle);

        (await UpAsync()).Refused(5, "billing", "--replace");
        (await ComposeAsync("down", "-v", "--yes")).Refused(5, "billing");
        (await UpAsync("--replace")).Ok();
    }

    [ContainerFact]
    public async Task A_short_image_name_does_not_mean_the_image_of_another_vendor()
    {
        await StartAsync();
        _engine.Run("tag", Image, "docker.io/vendor/tiny:2");
        WriteProject("web", $"{Idle}, pull_policy: never", image: "tiny:2");

        (await UpAsync()).Refused(1, "no such image");

        _engine.Run("tag", Image, "docker.io/library/tiny:2");
        (await UpAsync()).Ok();
    }

    [ContainerFact]
    public async Task A_run_does_not_read_an_earlier_file_in_place_of_the_local_one()
    {
        await StartAsync();
        WriteProject("web", Idle);
        (await UpAsync()).Ok();
        Directory.CreateDirectory($"{Folder}/../dumps");
        string[] run = ["run", "-T", "-v", "../dumps:/io", "web", "sh", "-c"];
        (await ComposeAsync([.. run, "echo earlier >/io/all.sql"])).Ok();
        Write("../dumps/all.sql", "chosen");

        Assert.Contains("all.sql", (await ComposeAsync([.. run, "cat /io/all.sql"])).Exits(5).Error, StringComparison.Ordinal);

        (await PryvdAsync(["data", "push", Nodes[0].PathOf("one/dumps"), "--yes", "-f", $"{Folder}/compose.yaml"])).Ok();
        Assert.Equal("chosen", (await ComposeAsync([.. run, "cat /io/all.sql"])).Ok().Out);
    }

    [ContainerFact]
    public async Task Hooks_run_around_the_container_and_its_output_is_discarded()
    {
        await StartAsync();
        WriteProject(
            "web",
            "command: [sh, -c, 'echo card; exec sleep 1000'], logging: { driver: none }, volumes: ['data:/data'], "
                + "post_start: [{ command: [sh, -c, 'echo $$WORD >>/data/log'], environment: { WORD: started } }], "
                + "pre_stop: [{ command: [sh, -c, 'echo saved >>/data/log'] }]",
            "volumes: { data: {} }"
        );
        (await UpAsync()).Ok();
        await Until.Holds("post_start has run", async () => await ShellAsync("cat /data/log || true") == "started");

        (await ComposeAsync("restart")).Ok();

        await Until.Holds("both hooks have run", async () => await ShellAsync("cat /data/log") == "started\nsaved\nstarted");
        Assert.DoesNotContain("card", (await ComposeAsync("logs")).Ok().Out, StringComparison.Ordinal);
    }

    [ContainerFact]
    public async Task Secrets_and_configs_get_the_owners_of_the_file()
    {
        await StartAsync();
        Write("token", "made-up");
        const string definitions = "secrets: { token: { file: token } }\nconfigs: { site: { content: plain } }";
        const string list = "busybox stat -c '%u:%g %a' /run/secrets/token /site";
        foreach (var group in new[] { 2345, 3456 })
        {
            var secret = $"{{ source: token, uid: '1234', gid: '{group}', mode: 0440 }}";
            WriteProject("web", $"{Idle}, secrets: [{secret}], configs: [{{ source: site, gid: '7' }}]", definitions);
            (await UpAsync()).Ok();

            Assert.Equal($"1234:{group} 440\n0:7 444", await ShellAsync(list));
        }
    }

    private static bool Contains(string path, string text)
    {
        using var search = System.Diagnostics.Process.Start("grep", ["-qaF", "--", text, path]);
        search.WaitForExit();
        return search.ExitCode == 0;
    }

    private async Task StartAsync()
    {
        _engine = Own(ContainerEngine.New());
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = _engine.Socket } }
        );
        TinyImage.Write(Nodes[0].PathOf("tiny.tar"), Image);
        _engine.Run("load", "-i", Nodes[0].PathOf("tiny.tar"));
        Directory.CreateDirectory(Folder);
    }

    private void Write(string path, string text) => File.WriteAllText($"{Folder}/{path}", text);

    private void WriteProject(string service, string settings, string rest = "", string image = Image) =>
        Write(
            "compose.yaml",
            "x-pryvd: { update: { healthy_for: 0s } }\n"
                + $"services:\n  {service}: {{ image: '{image}', restart: always, stop_grace_period: 100ms, {settings} }}\n{rest}\n"
        );

    private async Task<string> ShellAsync(string script) =>
        (await PryvdAsync(["exec", "shop/web", "sh", "-c", script])).Ok().Out.Trim();

    private Task<CommandResult> UpAsync(params string[] more) => PryvdAsync(["up", $"{Folder}/compose.yaml", "--yes", .. more]);

    private Task<CommandResult> ComposeAsync(params string[] arguments) =>
        PryvdAsync(["compose", "-f", $"{Folder}/compose.yaml", .. arguments]);

    private Task<CommandResult> PryvdAsync(string[] arguments, Dictionary<string, string>? environment = null) =>
        PryvdProgram.RunAsync(["--socket", Nodes[0].Socket, .. arguments], environment: environment);
}
