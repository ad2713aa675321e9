using System.Diagnostics;
using Pryvd.Operations.Work;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Operations;

/// <summary>M14: units, crontabs and scripts that would start a project again after a take-over.</summary>
public sealed class ProjectStartersTests : IDisposable
{
    private const string Unit = """
        [Service]
        Type=oneshot
        RemainAfterExit=yes
        WorkingDirectory=/srv/FOLDER
        ExecStart=/usr/bin/docker compose up -d
        [Install]
        WantedBy=multi-user.target
        """;

    private readonly TemporaryFolder _root = new();

    private ProjectStarters Starters => new(_root.Path);

    public void Dispose() => _root.Dispose();

    [Fact]
    public void Units_that_start_the_project_are_disabled_and_others_stay()
    {
        Write("etc/systemd/system/wiki.service", Unit.Replace("FOLDER", "wiki", StringComparison.Ordinal));
        Write("etc/systemd/system/wiki2.service", Unit.Replace("FOLDER", "wiki2", StringComparison.Ordinal));
        Write("etc/systemd/system/below.service", Unit.Replace("FOLDER", "wiki/below", StringComparison.Ordinal));
        Write("srv/wiki/below/compose.yaml", "");
        Write("etc/systemd/system/down.service", "[Service]\nExecStart=docker compose -p wiki down\n");
        Write("usr/lib/systemd/system/compose@.service", Unit.Replace("FOLDER", "%i", StringComparison.Ordinal));
        foreach (
            var (name, file) in new[]
            {
                ("wiki", "/etc/systemd/system/wiki"),
                ("wiki2", "/etc/systemd/system/wiki2"),
                ("compose@wiki", "/usr/lib/systemd/system/compose@"),
            }
        )
        {
            Directory.CreateDirectory(_root.In("etc/systemd/system/multi-user.target.wants"));
            File.CreateSymbolicLink(_root.In($"etc/systemd/system/multi-user.target.wants/{name}.service"), $"{file}.service");
        }

        Assert.Equal(["compose@wiki.service", "wiki.service"], Starters.Units("wiki", "/srv/wiki"));
        Assert.Empty(Starters.RestartingUnits(Starters.Units("wiki", "/srv/wiki")));

        Assert.All(Starters.Disable(["compose@wiki.service", "wiki.service"]), message =>
            Assert.Contains("disabled", message, StringComparison.Ordinal)
        );
        Assert.Equal(
            [_root.In("etc/systemd/system/multi-user.target.wants/wiki2.service")],
            Directory.GetFiles(_root.In("etc/systemd/system/multi-user.target.wants"))
        );
    }

    [Fact]
    public void A_unit_that_restarts_the_project_is_distinguished_from_one_that_starts_it_at_boot()
    {
        Write("etc/systemd/system/wiki.service", "[Service]\nRestart=always\nExecStart=/usr/bin/docker-compose -p wiki up\n");
        Assert.Equal(["wiki.service"], Starters.RestartingUnits(Starters.Units("wiki", "")));
    }

    [Fact]
    public void Lines_of_crontabs_and_scripts_are_reported_with_their_locations()
    {
        Write(
            "etc/crontab",
            "# cd /srv/wiki && docker compose up -d\n*/5 * * * * root cd /srv/wiki && docker compose up -d\n"
                + "0 3 * * * root cd /srv/other && docker compose up -d\n"
        );
        Write("var/spool/cron/crontabs/root", "@reboot /opt/start.sh\n");
        Write("opt/start.sh", "#!/bin/sh\ncat /opt/pipe\ncd /srv/wiki\ndocker compose up -d\n");
        Write("etc/cron.daily/images", "#!/bin/sh\ncd /srv/wiki\ndocker compose pull\ndocker compose up -d\n");

        // This FIFO has no writer, so reading it would block forever.
        using (var mkfifo = Process.Start("mkfifo", _root.In("opt/pipe")))
        {
            mkfifo.WaitForExit();
        }

        Assert.Equal(
            ["line 2 of /etc/crontab", "line 1 of /var/spool/cron/crontabs/root", "/etc/cron.daily/images"],
            Starters.Lines("wiki", "/srv/wiki")
        );
    }

    private void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_root.In(path))!);
        File.WriteAllText(_root.In(path), text);
    }
}
