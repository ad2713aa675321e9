using System.Text;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Cli.Client;
using Pryvd.Specs.Compose;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Cli;

/// <summary>
/// R11: 'component import' needs no daemon, prints component files, and lists on stderr what the user has to decide.
/// </summary>
public sealed class ComponentImportTests : IDisposable
{
    private const string Compose =
        "services:\n  web: { image: web:1, depends_on: [db], environment: { DB_HOST: db } }\n  db: { image: 'db:${VERSION}', attach: false }\n";

    private readonly TemporaryFolder _folder = new();

    public ComponentImportTests()
    {
        File.WriteAllText(Path_, Compose);
        File.WriteAllText(_folder.In(".env"), "VERSION=2\n");
    }

    private string Path_ => _folder.In("compose.yaml");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void On_Windows_a_project_is_named_after_its_folder_and_finds_its_override_file()
    {
        const string change = "compose.override.yaml";
        var environment = new ComposeEnvironment(
            _ => null,
            path => path == change ? "services: { web: { command: [run] } }\n" : null,
            path => path == change ? true : null
        )
        {
            Folder = ComposeFolder.ToComposePath(@"C:\work\wiki", '\\'),
        };
        var project = ComposeProject.Import(@"wiki\compose.yaml", "services: { web: { image: x } }\n", environment);

        Assert.Equal("wiki", project.Name);
        Assert.Contains("command: [run]", project.Yaml, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Components_go_to_stdout_and_notes_to_stderr()
    {
        var run = await CliRun.RunAsync(null, "component", "import", Path_, "--separate");

        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.StartsWith("component: db\nimage: db:2\n", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains("\n---\ncomponent: web\n", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains(
            $"{Path_}:3: attach: this key has no effect in pryvd; no action is needed\n",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_project_becomes_one_component_that_names_the_files_beside_it()
    {
        await File.WriteAllTextAsync(_folder.In("web.conf"), "listen 80;\n");
        await File.WriteAllTextAsync(
            Path_,
            "name: Wiki\nservices:\n  web: { image: web:1, volumes: ['./web.conf:/etc/web.conf:ro'] }\n"
        );
        var run = await CliRun.RunAsync(null, "component", "import", Path_);

        Assert.Equal((ExitCode.Done, ""), (run.ExitCode, run.Error.ToString()));
        Assert.StartsWith("component: wiki\n", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Matches("text: { file: .*/web.conf\"? }\n        mount: /etc/web.conf\n", run.Out.ToString());
    }

    /// <summary>A rollback of the component needs the previous password.</summary>
    [Fact]
    public async Task A_changed_password_does_not_overwrite_the_variable_of_a_retained_version()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<StatusRequest>(_ => new StatusReply { State = "running" });
        daemon.On<ListVarsRequest>(_ => new ListVarsReply
        {
            Vars =
            {
                new Var
                {
                    Key = "DB_PASSWORD",
                    Json = "\"former\"",
                    Secret = true,
                },
            },
        });
        daemon.On<GetComponentHistoryRequest>(_ => throw FakeDaemon.Rejection(StatusCode.NotFound, "none"));
        await File.WriteAllTextAsync(
            Path_,
            "name: wiki\nservices: { db: { image: 'db:1', environment: { DB_PASSWORD: newer } } }\n"
        );

        Assert.Equal(
            "component/wiki:\n  DB_PASSWORD_2: !secret newer\n",
            (await CliRun.RunAsync(daemon, "component", "import", Path_, "--secrets")).Out.ToString()
        );
        Assert.Contains(
            "${var.DB_PASSWORD_2}",
            (await CliRun.RunAsync(daemon, "component", "import", Path_)).Out.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_project_with_data_gets_a_note_about_backups()
    {
        await File.WriteAllTextAsync(
            Path_,
            "services:\n  db: { image: db:1, volumes: ['rows:/var/lib/db'] }\nvolumes: { rows: }\n"
        );
        Assert.Contains(
            "'pryvd backup setup'",
            (await CliRun.RunAsync(null, "component", "import", Path_)).Error.ToString(),
            StringComparison.Ordinal
        );

        await File.WriteAllTextAsync(Path_, "services:\n  web: { image: web:1 }\n");
        Assert.Equal("", (await CliRun.RunAsync(null, "component", "import", Path_)).Error.ToString());
    }

    [Fact]
    public async Task Without_a_cluster_a_note_warns_that_folder_names_may_differ()
    {
        await File.WriteAllTextAsync(Path_, "services:\n  web: { image: web:1, volumes: ['./gitea/data:/data'] }\n");
        Assert.Contains(
            "such as gitea-data",
            (await CliRun.RunAsync(null, "component", "import", Path_)).Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Each_component_gets_a_file_and_an_existing_file_is_replaced_only_after_confirmation()
    {
        var folder = _folder.In("new/components");
        var run = await CliRun.RunAsync(null, "component", "import", Path_, "--output-dir", folder);
        Assert.Equal(
            (ExitCode.Done, $"Apply them with: pryvd component apply {folder}/db.yaml {folder}/web.yaml\n"),
            (run.ExitCode, run.Out.ToString())
        );
        Assert.StartsWith("component: web\n", await File.ReadAllTextAsync($"{folder}/web.yaml"), StringComparison.Ordinal);

        await File.WriteAllTextAsync($"{folder}/web.yaml", "mine");
        run = await CliRun.RunAsync(null, "component", "import", Path_, "--separate", "--output-dir", folder);
        Assert.Equal((ExitCode.WrongUsage, "mine"), (run.ExitCode, await File.ReadAllTextAsync($"{folder}/web.yaml")));
        Assert.Contains("web.yaml will be replaced", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal(
            ExitCode.Done,
            (await CliRun.RunAsync(null, "component", "import", Path_, "--separate", "--output-dir", folder, "--yes")).ExitCode
        );
        Assert.NotEqual("mine", await File.ReadAllTextAsync($"{folder}/web.yaml"));
    }

    [Fact]
    public async Task It_reads_standard_input_and_prints_json()
    {
        var run = new CliRun(null).WithInput(Compose);
        Assert.Equal(ExitCode.Done, await run.ExecuteAsync(["component", "import", "-", "--separate", "-o", "json"]));

        var json = System.Text.Json.Nodes.JsonNode.Parse(run.Out.ToString())!;
        Assert.Equal(["db", "web"], json["components"]!.AsArray().Select(component => (string)component!["name"]!));
        Assert.Contains(json["notes"]!.AsArray(), note => (string)note!["key"]! == "attach" && (int)note["line"]! == 3);
        Assert.Equal("", run.Error.ToString());
    }

    [Fact]
    public async Task A_unit_is_imported_together_with_its_timer()
    {
        var (unit, timer) = (_folder.In("save.service"), _folder.In("nightly.timer"));
        await File.WriteAllTextAsync(unit, $"[Service]\nExecStart=/bin/save\nEnvironmentFile={_folder.In("save.env")}\n");
        await File.WriteAllTextAsync(_folder.In("save.env"), "API_TOKEN=\"a b\"\n");
        await File.WriteAllTextAsync(timer, "[Timer]\nOnCalendar=03:00 UTC\nUnit=save.service\n");

        Assert.StartsWith(
            "component: save\nschedule: \"0 3 * * *\"\n",
            (await CliRun.RunAsync(null, "component", "import", unit, timer)).Out.ToString(),
            StringComparison.Ordinal
        );
        Assert.Equal(
            "component/save:\n  API_TOKEN: !secret \"a b\"\n",
            (await CliRun.RunAsync(null, "component", "import", unit, "--secrets")).Out.ToString()
        );
        Assert.Equal(ExitCode.WrongUsage, (await CliRun.RunAsync(null, "component", "import", unit, Path_)).ExitCode);
    }

    [Fact]
    public async Task An_instance_of_a_unit_uses_its_template_and_all_matching_environment_files()
    {
        await File.WriteAllTextAsync(
            _folder.In("sync@.service"),
            $"[Service]\nExecStart=/bin/sync %i\nEnvironmentFile={_folder.In("[ab]?*.env")}\n"
        );
        foreach (var name in new[] { "b1.env", "a1.env", "c1.env", "a.env" })
        {
            await File.WriteAllTextAsync(_folder.In(name), $"LAST={name}\n{name[..1].ToUpperInvariant()}=1\n");
        }

        var run = await CliRun.RunAsync(null, "component", "import", _folder.In("sync@blue.service"));
        Assert.StartsWith(
            "component: sync-blue\ndriver: systemd\ncommand: [/bin/sync, blue]\n",
            run.Out.ToString(),
            StringComparison.Ordinal
        );
        Assert.Contains("  LAST: b1.env\n  A: 1\n  B: 1\n", run.Out.ToString(), StringComparison.Ordinal);

        run = await CliRun.RunAsync(null, "component", "import", _folder.In("sync@blue.service"), _folder.In("sync@red.service"));
        Assert.Equal(
            ["component: sync-blue", "component: sync-red"],
            run.Out.ToString().Split('\n').Where(line => line.StartsWith("component: ", StringComparison.Ordinal))
        );
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public async Task Files_saved_on_Windows_give_the_same_result(string encoding)
    {
        var usual = await CliRun.RunAsync(null, "component", "import", Path_);
        foreach (var (file, text) in new[] { (Path_, Compose), (_folder.In(".env"), "VERSION=2\n") })
        {
            await File.WriteAllTextAsync(
                file,
                text.Replace("\n", "\r\n", StringComparison.Ordinal),
                encoding == "utf-8" ? new UTF8Encoding(encoderShouldEmitUTF8Identifier: true) : Encoding.Unicode
            );
        }

        var saved = await CliRun.RunAsync(null, "component", "import", Path_);
        Assert.Equal(
            (ExitCode.Done, usual.Out.ToString(), usual.Error.ToString()),
            (saved.ExitCode, saved.Out.ToString(), saved.Error.ToString())
        );
    }

    [Fact]
    public async Task An_invalid_file_fails_with_the_position_and_the_reason()
    {
        await File.WriteAllTextAsync(Path_, "services:\n\tweb:\n");
        var run = await CliRun.RunAsync(null, "component", "import", Path_);
        Assert.Equal((ExitCode.Failed, ""), (run.ExitCode, run.Out.ToString()));
        Assert.StartsWith($"error: {Path_}:2:1: invalid YAML: found a tab", run.Error.ToString(), StringComparison.Ordinal);

        Assert.Equal(ExitCode.Failed, (await CliRun.RunAsync(null, "component", "import", _folder.In("gone.yaml"))).ExitCode);
        Assert.Equal(ExitCode.WrongUsage, (await CliRun.RunAsync(null, "component", "import")).ExitCode);
    }
}
