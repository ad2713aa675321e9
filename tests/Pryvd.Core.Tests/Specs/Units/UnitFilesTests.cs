using System.Text.RegularExpressions;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Crontabs;
using Pryvd.Specs.Units;

namespace Pryvd.Tests.Specs.Units;

/// <summary>R11: a systemd unit becomes an equivalent component, and settings that cannot be imported get a note.</summary>
public sealed class UnitFilesTests
{
    private const string App = """
        [Unit]
        Description=An application
        Requires=network-online.target postgresql.service

        [Service]
        User=ana
        Group=web
        WorkingDirectory=/srv/app
        Environment="GREETING=hello you" LEVEL=info
        EnvironmentFile=/etc/app.env
        ExecStartPre=-/usr/bin/install -d '/tmp/a b'
        ExecStart=/srv/app/serve --port ${PORT} \
            # a comment between the lines
            "--name=it's\x20me" $OPTIONS
        Restart=always
        RestartSec=5
        MemoryMax=512M
        CPUQuota=150%
        KillSignal=INT
        TimeoutStopSec=1min 30s
        ProtectSystem=full
        PrivateTmp=yes

        [Install]
        WantedBy=multi-user.target
        """;

    [Fact]
    public void A_service_runs_as_systemd_runs_it()
    {
        var imported = Import("/etc/systemd/system/app.service", App);

        Assert.Equal(
            """
            component: app
            driver: systemd
            command: [/srv/app/serve, --port, "${PORT}", "--name=it's me"]
            environment:
              HOME: /home/ana
              SHELL: /bin/sh
              GREETING: "hello you"
              LEVEL: info
              PORT: 8080
              DB_PASSWORD: "${var.DB_PASSWORD}"
            unit:
              Group: web
              WorkingDirectory: /srv/app
              ExecStartPre: "-/usr/bin/install -d '/tmp/a b'"
              ProtectSystem: full
              PrivateTmp: true
            restart:
              first_delay: 5s
            limits:
              cpu: 1.5
              memory: 512MiB
            stop:
              signal: SIGINT
              grace: 90s
            user: ana
            constraints: [{ tag: node, is: n1 }]  # delete this line when other nodes also have the service's programs and files

            """,
            Assert.Single(imported.Components).Yaml
        );
        Assert.Equal(["3 Requires", "6 Service", "10 DB_PASSWORD"], imported.Notes.Select(note => $"{note.Line} {note.Key}"));
    }

    /// <summary>Two services may well have passwords of the same name.</summary>
    [Fact]
    public void A_secret_belongs_to_the_component_of_its_service()
    {
        var imported = Import("app.service", "[Service]\nExecStart=/bin/app\nEnvironmentFile=/etc/app.env\n");

        Assert.Equal([new ImportedSecret("app", "DB_PASSWORD", "a b")], imported.Secrets);
        Assert.Contains(imported.Notes, note =>
            note.Key == "DB_PASSWORD"
            && note.Advice.EndsWith(
                "'pryvd component import app.service --secrets | pryvd var import -' sets the variable for this component",
                StringComparison.Ordinal
            )
        );
    }

    [Theory]
    [InlineData("ExecStart=/bin/app --x", "command: [/bin/app, --x]\n")]
    [InlineData("ExecStart=/bin/old\nExecStart=\nExecStart=/bin/new", "command: [/bin/new]\n")]
    [InlineData("ExecStart=/bin/app a \\", "command: [/bin/app, a]\n")]
    [InlineData("ExecStart=@/bin/app app a", "command: [/bin/app, a]\n")]
    [InlineData(
        "ExecStart=/bin/app 100%% $$HOME %n %H %u %h",
        "command: [/bin/app, \"100%\", \"$HOME\", app.service, \"${PRYVD_NODE}\", root, /root]\n"
    )]
    [InlineData("ExecStart=/bin/app \\; '$$a' \"\\x41\"", "command: [/bin/app, \";\", \"$a\", A]\n")]
    [InlineData("ExecStart=:/bin/app $$a ${B}", "command: [/bin/app, \"$$a\", \"$${B}\"]\n")]
    [InlineData(
        "ExecStart=/bin/app $OPTS\nEnvironment=\"OPTS=--name 'a b' -x\"",
        "command: [/bin/app, --name, \"a b\", -x]\nenvironment:\n  HOME: /root\n"
            + "  OPTS: \"--name 'a b' -x\"  # the variable's value is also copied into 'command'\n"
    )]
    [InlineData(
        "ExecStart=/bin/app\nLimitNOFILE=65536\nUMask=0027",
        "command: [/bin/app]\nunit:\n  LimitNOFILE: 65536\n  UMask: \"0027\"\n"
    )]
    [InlineData(
        "ExecStart=/bin/app\nExecStartPost=+/bin/warm %%i %n",
        "command: [/bin/app]\nunit:\n  ExecStartPost: \"+/bin/warm %%i app.service\"\n"
    )]
    [InlineData(
        "Type=forking\nPIDFile=/run/app.pid\nExecStart=/bin/app\nKillMode=process",
        "command: [/bin/app]\nunit:\n  Type: forking\n  PIDFile: /run/app.pid\n  KillMode: process\n"
    )]
    [InlineData(
        "Type=simple\nExecStart=/bin/app\nStandardOutput=journal\nReadWriteDirectories=/a /b",
        "command: [/bin/app]\nunit:\n  ReadWriteDirectories: \"/a /b\"\n"
    )]
    [InlineData(
        "Type=oneshot\nRestart=no\nExecStart=/bin/a ; /bin/b\nExecStart=-/bin/c",
        "command:\n  - /bin/sh\n  - -c\n  - |-\n    set -e\n    /bin/a\n    /bin/b\n    /bin/c || :\nrun: once\nrestart:\n  retries: 0\n"
    )]
    [InlineData("Type=oneshot\nRestart=on-failure\nExecStart=/bin/a", "command: [/bin/a]\nrun: once\n")]
    [InlineData("ExecStart=/bin/app\nExecStop=/bin/kill -s QUIT $MAINPID", "command: [/bin/app]\nstop:\n  signal: SIGQUIT\n")]
    [InlineData(
        "ExecStart=/bin/app\nExecStop=/bin/kill -s STOP $MAINPID",
        "command: [/bin/app]\nunit:\n  ExecStop: \"/bin/kill -s STOP $MAINPID\"\n"
    )]
    [InlineData("ExecStart=/bin/app\nKillSignal=2", "command: [/bin/app]\nstop:\n  signal: SIGINT\n")]
    [InlineData("ExecStart=/bin/app\nRestartSec=0", "command: [/bin/app]\nrestart:\n  first_delay: 10ms\n")]
    [InlineData("ExecStart=/bin/app\nTasksMax=infinity\nMemoryMax=infinity", "command: [/bin/app]\n")]
    [InlineData(
        "ExecStart=/bin/app\nUser=ana\nAmbientCapabilities=CAP_NET_ADMIN CAP_NET_BIND_SERVICE",
        "command: [/bin/app]\nenvironment:\n  HOME: /home/ana\n  SHELL: /bin/sh\nuser: ana\ncapabilities: [NET_ADMIN, NET_BIND_SERVICE]\n"
    )]
    [InlineData("ExecStart=/bin/app\nAmbientCapabilities=CAP_NET_BIND_SERVICE", "command: [/bin/app]\n")]
    [InlineData(
        "ExecStart=/bin/app\nDynamicUser=yes",
        "command: [/bin/app]\nenvironment:\n  HOME: \"/\"\nunit:\n  DynamicUser: true\n"
    )]
    [InlineData(
        "ExecStart=/bin/app\nUser=ana\nGroup=ana",
        "command: [/bin/app]\nenvironment:\n  HOME: /home/ana\n  SHELL: /bin/sh\nuser: ana\n"
    )]
    public void A_setting_is_converted_to_its_equivalent(string settings, string written)
    {
        var imported = Import("app.service", $"[Service]\nRestart=always\n{settings}");

        Assert.DoesNotContain(imported.Notes, note => note.Advice.Contains("would reject", StringComparison.Ordinal));
        Assert.Equal($"component: app\ndriver: systemd\n{written}", WithoutDefaults(imported));
    }

    /// <summary>Returns the component's YAML without the lines that every import has.</summary>
    private static string WithoutDefaults(ImportedComponents imported)
    {
        var yaml = Assert
            .Single(imported.Components)
            .Yaml.Split("constraints:")[0]
            .Replace("  WorkingDirectory: \"/\"\n", "", StringComparison.Ordinal)
            .Replace("  grace: 90s\n", "", StringComparison.Ordinal);
        return Regex.Replace(
            Regex.Replace(yaml, "^environment:\n  HOME: /root\n(?! )", "", RegexOptions.Multiline),
            "^(unit|stop):\n(?! )",
            "",
            RegexOptions.Multiline
        );
    }

    [Theory]
    [InlineData("Restart=on-failure", "Restart", "does not restart it after some exits")]
    [InlineData("MemoryMax=50%", "MemoryMax", "'50%' has no equivalent")]
    [InlineData("ExecReload=/bin/kill -HUP $MAINPID", "ExecReload", "on_change")]
    [InlineData("Type=oneshot\nExecStop=/bin/app stop", "ExecStop", "is not run")]
    [InlineData("EnvironmentFile=/gone", "EnvironmentFile", "/gone cannot be read")]
    [InlineData("Type=oneshot\nUser=ana\nExecStartPre=+/bin/mkdir /run/app", "ExecStartPre", "ran as root")]
    [InlineData("StateDirectory=app", "StateDirectory", "PRYVD_DATA")]
    [InlineData("AmbientCapabilities=~CAP_SYS_ADMIN", "AmbientCapabilities", "under 'capabilities'")]
    [InlineData("Execstart=/bin/app", "Execstart", "check the spelling")]
    [InlineData("TimeoutStopSec=0", "TimeoutStopSec", "kills it after 1h")]
    [InlineData("Environment='A=b", "Environment", "unclosed quote")]
    [InlineData("LimitNOFILE=2000000", "LimitNOFILE", "lowers the limit to 1048576")]
    [InlineData("StandardOutput=append:/var/log/app.log", "StandardOutput", "'pryvd logs' does not show it")]
    public void A_setting_that_needs_a_decision_gets_a_note(string settings, string key, string expected) =>
        Assert.Contains(Import("app.service", $"[Service]\nExecStart=/bin/app\n{settings}").Notes, note =>
            note.Key == key && note.Line >= 3 && note.Advice.Contains(expected, StringComparison.Ordinal)
        );

    /// <summary>Regression: redis lost a key when an unlimited stop timeout was imported as zero.</summary>
    [Theory]
    [InlineData("TimeoutStopSec=0", "1h")]
    [InlineData("TimeoutSec=0", "1h")]
    [InlineData("TimeoutStopSec=infinity", "1h")]
    [InlineData("TimeoutStopSec=3h", "1h")]
    [InlineData("TimeoutStopSec=5\nTimeoutSec=20", "20s")]
    [InlineData("", "90s")]
    public void A_stop_takes_as_long_as_with_systemd_or_as_long_as_possible(string settings, string grace) =>
        Assert.Contains(
            $"  grace: {grace}\n",
            Import("app.service", $"[Service]\nExecStart=/bin/app\n{settings}").Components[0].Yaml,
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("[Install]\nWantedBy=multi-user.target\n", "run: each_boot\n")]
    [InlineData("[Install]\nWantedBy=suspend.target sleep.target\n", "run: once\n")]
    [InlineData("", "run: once\n")]
    public void A_oneshot_unit_that_is_enabled_at_boot_runs_at_each_boot(string install, string run) =>
        Assert.Contains(
            run,
            Import("rules.service", $"[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/sbin/rules\n{install}")
                .Components[0]
                .Yaml,
            StringComparison.Ordinal
        );

    /// <summary>Otherwise two copies of the program would write to the same files.</summary>
    [Theory]
    [InlineData("/etc/systemd/system/save.service", null, "'systemctl disable --now save.service'")]
    [InlineData("/etc/systemd/system/save.service", "[Timer]\nOnCalendar=daily\n", "'systemctl disable --now save.timer'")]
    [InlineData("/etc/systemd/system/save@.service", null, "'systemctl disable --now save@NAME.service', for each NAME,")]
    [InlineData("/home/ana/.config/systemd/user/save.service", null, "'systemctl --user disable --now save.service'")]
    public void A_note_says_to_disable_the_unit_before_its_component_starts(string file, string? timer, string command) =>
        Assert.Contains(Import(file, "[Unit]\nDescription=x\n\n[Service]\nExecStart=/bin/save\n", timer).Notes, note =>
            note is { Line: 5, Key: "Service" } && note.Advice.Contains(command, StringComparison.Ordinal)
        );

    [Theory]
    [InlineData("OnCalendar=daily", "schedule: { at: \"0 0 * * *\", zone: Europe/Paris }")]
    [InlineData("OnCalendar=Mon..Fri *-*-* 22:30:00 UTC", "schedule: \"30 22 * * 1-5\"")]
    [InlineData("OnCalendar=*:0/15", "schedule: { at: \"*/15 * * * *\", zone: Europe/Paris }")]
    [InlineData("OnCalendar=*-*-01,15 04:05", "schedule: { at: \"5 4 1,15 * *\", zone: Europe/Paris }")]
    [InlineData("OnCalendar=03:00\nOnCalendar=15:00", "schedule: { at: \"0 3,15 * * *\", zone: Europe/Paris }")]
    [InlineData("OnBootSec=5min\nOnUnitActiveSec=2h", "schedule: { at: \"0 */2 * * *\", zone: Europe/Paris }")]
    [InlineData("OnCalendar=Sat *-*-1..7 18:00", "count: 0  # the component has no 'schedule' yet")]
    [InlineData("OnCalendar=2030-01-01 00:00", "count: 0  # the component has no 'schedule' yet")]
    [InlineData("OnUnitActiveSec=7min", "count: 0  # the component has no 'schedule' yet")]
    public void A_timer_is_a_schedule(string times, string written)
    {
        var fromService = Import("/etc/systemd/system/save.service", "[Service]\nExecStart=/bin/save", $"[Timer]\n{times}\n");
        var fromTimer = Import("/etc/systemd/system/save.timer", $"[Timer]\n{times}\n", "[Service]\nExecStart=/bin/save");

        Assert.StartsWith($"component: save\n{written}\n", Assert.Single(fromService.Components).Yaml, StringComparison.Ordinal);
        Assert.Equal(fromService.Components[0].Yaml, Assert.Single(fromTimer.Components).Yaml);
        Assert.Equal(
            written.StartsWith("count", StringComparison.Ordinal),
            fromService.Notes.Any(note => note.Advice.Contains("five fields of cron", StringComparison.Ordinal))
        );
        Assert.DoesNotContain(fromService.Notes, note => note.Advice.Contains("would reject", StringComparison.Ordinal));
    }

    [Fact]
    public void A_service_has_the_timer_that_systemd_finds_for_it()
    {
        const string timer = "/etc/systemd/system/save.timer";
        var machine = new ComposeEnvironment(
            _ => null,
            path => path == timer ? "[Timer]\nOnCalendar=daily\n" : null,
            path => path == timer
        );
        var imported = UnitFiles.Import(
            "standard input",
            "# /usr/lib/systemd/system/save.service\n[Service]\nExecStart=/bin/save\n",
            machine
        );
        Assert.StartsWith(
            "component: save\nschedule: \"0 0 * * *\"\n",
            Assert.Single(imported.Components).Yaml,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void The_output_of_systemctl_cat_is_imported_with_its_drop_ins()
    {
        var imported = Import(
            "standard input",
            "\ufeff# /lib/systemd/system/app@.service\r\n[Service]\r\nExecStart=/bin/app %i\r\n\r\n"
                + "# /etc/systemd/system/app@.service.d/override.conf\r\n[Service]\r\nRestart=always\r\nNice=5\r\n"
                + "Slice=a.slice\r\nRestartSteps=2\r\n"
        );

        Assert.StartsWith(
            "component: app-instances\ndriver: systemd\ncommand: [/bin/app, \"${PRYVD_ORDINAL}\"]\n",
            Assert.Single(imported.Components).Yaml,
            StringComparison.Ordinal
        );
        Assert.Contains("unit:\n  Nice: 5\n", imported.Components[0].Yaml, StringComparison.Ordinal);
        Assert.Contains(imported.Notes, note =>
            note is { File: "/etc/systemd/system/app@.service.d/override.conf", Line: 5, Key: "RestartSteps" }
        );
    }

    [Fact]
    public void An_instance_of_a_template_has_its_own_name_and_user()
    {
        const string text =
            "# /lib/systemd/system/sync@.service\n[Service]\nUser=%i\nRuntimeDirectory=sync-%i\nExecStart=/bin/sync --as %I --dir %t/sync-%i\n";
        var one = Import("/lib/systemd/system/sync@ana.service", text).Components[0].Yaml;
        Assert.StartsWith(
            "component: sync-ana\ndriver: systemd\ncommand: [/bin/sync, --as, ana, --dir, /run/sync-ana]\n",
            one,
            StringComparison.Ordinal
        );
        Assert.Contains("\nunit:\n  RuntimeDirectory: sync-ana\n  WorkingDirectory: \"/\"\n", one, StringComparison.Ordinal);
        Assert.Contains("\nuser: ana\n", one, StringComparison.Ordinal);

        var all = Import("/lib/systemd/system/sync@.service", text);
        Assert.Contains("\ncount: 0  #", all.Components[0].Yaml, StringComparison.Ordinal);
        Assert.DoesNotContain("\nuser:", all.Components[0].Yaml, StringComparison.Ordinal);
        Assert.Contains(all.Notes, note =>
            note.Key == "User" && note.Advice.Contains("'pryvd component import sync@NAME.service'", StringComparison.Ordinal)
        );
        Assert.DoesNotContain(all.Notes, note => note.Advice.Contains("would reject", StringComparison.Ordinal));
    }

    [Fact]
    public void A_user_unit_runs_as_its_user()
    {
        var imported = Import(
            "/home/ana/.config/systemd/user/notes.service",
            "[Service]\nStateDirectory=notes\nExecStart=%h/bin/notes --dir %S --to %t\n[Install]\nWantedBy=default.target\n"
        );

        Assert.StartsWith(
            """
            component: notes
            driver: systemd
            command: [/home/ana/bin/notes, --dir, /home/ana/.local/state, --to, /run/user/1000]
            environment:
              HOME: /home/ana
              SHELL: /bin/sh
              XDG_RUNTIME_DIR: /run/user/1000
              DBUS_SESSION_BUS_ADDRESS: unix:path=/run/user/1000/bus
            unit:
              ExecStartPre: "/usr/bin/mkdir -p /home/ana/.local/state/notes"
              WorkingDirectory: /home/ana
            stop:
              grace: 90s
            user: ana

            """,
            imported.Components[0].Yaml,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void An_imported_component_is_constrained_to_this_machine()
    {
        const string line = "\nconstraints: [{ tag: node, is: n1 }]  #";
        Assert.Contains(line, Import("a.service", "[Service]\nExecStart=/bin/a").Components[0].Yaml, StringComparison.Ordinal);
        Assert.Contains(line, Crontab.Import("tab", "@daily a", Machine(null)).Components[0].Yaml, StringComparison.Ordinal);

        var unknown = Crontab.Import("tab", "@daily a", new ComposeEnvironment(_ => null, _ => null, _ => null));
        Assert.Contains(unknown.Notes, note =>
            note.Advice.Contains("the component can run on any node", StringComparison.Ordinal)
        );
    }

    [Fact]
    public void A_unit_without_ExecStart_is_refused_with_the_reason() =>
        Assert.Contains("ExecStart", Import("a.target", "[Unit]\nDescription=x\n").Fault!.Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("# a\n\n[Unit]\n", true)]
    [InlineData("services:\n  a: { command: '[Service]' }\n", false)]
    [InlineData("", false)]
    public void A_unit_is_recognized_by_its_content(string text, bool isUnit) => Assert.Equal(isUnit, UnitFiles.IsUnit(text));

    /// <param name="companion">The content of the matching service if the unit is a timer, or of the matching timer if it is a
    /// service.</param>
    private static ImportedComponents Import(string file, string text, string? companion = null) =>
        UnitFiles.Import(file, text, Machine(companion));

    private static ComposeEnvironment Machine(string? companion) =>
        new(
            _ => null,
            path =>
                path switch
                {
                    "/etc/passwd" => "root:x:0:0:root:/root:/bin/sh\nana:x:1000:1000::/home/ana:/bin/sh\n",
                    "/etc/group" => "ana:x:1000:\nweb:x:33:\n",
                    "/etc/hostname" => "n1\n",
                    "/proc/sys/fs/nr_open" => "1048576\n",
                    "/etc/app.env" => "# settings\nPORT=8080\nDB_PASSWORD=\"a b\"\n",
                    _ when path.EndsWith("/save.timer", StringComparison.Ordinal)
                            || path.EndsWith("/save.service", StringComparison.Ordinal) => companion,
                    _ => null,
                },
            _ => null
        )
        {
            TimeZone = "Europe/Paris",
        };
}
