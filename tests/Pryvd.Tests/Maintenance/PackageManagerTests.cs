using System.Diagnostics;
using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations.Work;
using static Pryvd.Tests.Maintenance.AptRoot;

namespace Pryvd.Tests.Maintenance;

/// <summary>apt and dpkg are the real programs.</summary>
[Trait("Length", "Slow")]
public sealed class PackageManagerTests : IDisposable
{
    private readonly AptRoot _system = new();

    public void Dispose() => _system.Dispose();

    [AptFact]
    public void Only_security_updates_are_installed_and_changed_configuration_files_stay()
    {
        _system.Install("fixed", "held", "other", "pryvd", "replaced");
        _system.Write("etc/fixed.conf", "mine\n");
        _system.Shell("apt-mark hold held; apt-mark auto fixed");
        Array.ForEach(["fixed", "held", "pryvd", "replaced"], name => _system.Offer(Security, name, 2));
        _system.Offer("alpha", "other", 2);
        _system.Offer("alpha", "replaced", 3);

        var found = Refresh();
        Assert.Equal(("fixed replaced", false), (string.Join(' ', found.Updates.Order()), found.NeedsDrain));
        Assert.StartsWith("held: apt keeps", Assert.Single(found.Omissions), StringComparison.Ordinal);
        Assert.Equal("fixed=1 held=1 other=1 pryvd=1 replaced=1", _system.Versions());

        Assert.Equal("", Install());
        Assert.Equal("fixed=2 held=1 other=1 pryvd=1 replaced=3", _system.Versions());
        Assert.Equal(
            ("mine\n", "fixed"),
            (File.ReadAllText($"{_system.Root}/etc/fixed.conf"), _system.Shell("apt-mark showauto"))
        );
        Assert.Empty(Refresh().Updates);
    }

    [AptFact]
    public void The_packages_of_another_release_are_never_installed()
    {
        _system.Install("fixed", "other");
        _system.Offer(Security, "fixed", 2);
        _system.Offer("beta", "fixed", 9);
        _system.Offer("beta-security", "other", 9);

        Assert.Equal(["fixed"], Refresh().Updates);
        Assert.Equal(("", "fixed=2 other=1"), (Install(), _system.Versions()));
    }

    [AptFact]
    public void An_update_that_needs_another_release_is_refused() =>
        RequireRefusal("Depends: other (>= 9)\n", "not part of alpha");

    [AptFact]
    public void An_update_that_needs_a_newer_pryvd_is_refused() => RequireRefusal("Depends: pryvd (>= 2)\n", "version of pryvd");

    [AptFact]
    public void An_update_that_removes_a_package_is_refused() => RequireRefusal("Conflicts: spare\n", "remove");

    [AptFact]
    public void An_engine_that_another_update_needs_is_upgraded_only_on_a_drained_node()
    {
        _system.Install("fixed");
        using var engine = StartEngine();
        _system.Offer(Security, "fixed", 2, "Depends: motor (>= 2)\n");
        _system.Offer("alpha", "motor", 2);

        Assert.True(Refresh().NeedsDrain);
        Assert.Equal((PackageCodes.Drain, "fixed=1 motor=1"), (Install(), _system.Versions()));
        Assert.Equal((PackageCodes.Reboot, "fixed=2 motor=2"), (Install("install-drained"), _system.Versions()));
    }

    [AptFact]
    public void No_name_of_a_package_causes_a_drain_or_a_reboot()
    {
        string[] names = ["dbus", "libc6", "linux-image-amd64", "podman"];
        _system.Install(names);
        Array.ForEach(names, name => _system.Offer(Security, name, 2));

        Assert.Equal((PackageCodes.Updates, ""), (Refresh().Code, Install()));
    }

    [AptFact]
    public void An_update_that_changes_what_the_machine_boots_needs_a_reboot()
    {
        _system.Install("firmware");
        _system.Write("boot/initrd.img", "old");
        _system.Offer(Security, "firmware", 2, script: "echo new >\"${DPKG_ROOT:?}/boot/initrd.img\"");

        Assert.Equal((PackageCodes.Updates, PackageCodes.Reboot), (Refresh().Code, Install()));
    }

    [AptFact]
    public void A_new_kernel_needs_a_reboot_until_the_machine_has_had_one()
    {
        _system.Install("linux");
        _system.Boot(DateTimeOffset.UtcNow.AddHours(1));
        foreach (var number in (int[])[2, 3])
        {
            _system.Include($"core-{number}", 1, "/etc/hostname", $"boot/vmlinuz-1.{number}");
            _system.Offer(Security, $"core-{number}", 1);
            _system.Offer(Security, "linux", number, $"Depends: core-{number}\n");

            // Only an installed kernel shows which package brings the next one.
            Assert.Equal(number == 3, Refresh().NeedsDrain);
            Assert.Equal((PackageCodes.Reboot, PackageCodes.Reboot), (Install(), Install()));
            File.Delete($"{_system.Root}/run/reboot-required");
            Assert.Equal("", Refresh().Code);
        }
    }

    [AptFact]
    public void A_package_can_ask_for_a_reboot_or_fail()
    {
        _system.Install("broken", "fixed");
        _system.Offer(Security, "fixed", 2, script: "touch \"${DPKG_ROOT:?}/run/reboot-required\"");
        Assert.Equal((false, PackageCodes.Reboot), (Refresh().NeedsDrain, Install()));

        _system.Offer(Security, "broken", 2, script: "exit 3");
        Refresh();
        var failure = _system.Run("install");

        Assert.Equal(1, failure.ExitCode);
        Assert.Contains("error processing package broken", failure.LastLine, StringComparison.Ordinal);
    }

    [AptFact]
    public void A_busy_package_manager_is_waited_for()
    {
        _system.Install("fixed");
        _system.Offer(Security, "fixed", 2);
        Refresh();
        using var held = File.OpenWrite($"{_system.Root}/var/lib/dpkg/lock-frontend");
        held.Lock(0, 1);

        var installation = _system.Start("install");
        Assert.Equal("waiting for another package manager", installation.StandardOutput.ReadLine());
        held.Unlock(0, 1);

        Assert.Equal((0, "fixed=2"), (Finish(installation).ExitCode, _system.Versions()));
    }

    [AptFact]
    public void An_installation_that_another_program_is_running_is_not_reported_as_unfinished()
    {
        _system.Install("tool");
        var gate = $"{_system.Root}/run/gate";
        _system.Offer(Security, "tool", 2, script: $"echo started >{gate}; cat {gate}");
        Refresh();
        _system.Shell($"mkfifo {gate}");
        var other = _system.StartProgram(["apt-get", "-qy", "install", "tool"]);
        Assert.Equal("started", _system.Shell($"timeout 60 cat {gate}"));

        var listing = _system.Start("list");
        var first = listing.StandardOutput.ReadLine();
        _system.Shell($": >{gate}");

        Assert.Equal(("waiting for another package manager", 0), (first, Finish(other).ExitCode));
        Assert.Equal("", PackageManager.ReadFindings(Finish(listing)).Code);
    }

    [AptFact]
    public void A_list_that_a_power_cut_has_emptied_is_downloaded_again()
    {
        _system.Install("fixed");
        _system.Offer(Security, "fixed", 2);
        _system.Shell($"sed -i s/file:/copy:/ {_system.Root}/etc/apt/sources.list.d/*");
        Refresh();
        _system.Shell($"truncate -s 0 {_system.Root}/var/lib/apt/lists/*_Packages");

        Assert.Equal(["fixed"], Refresh().Updates);
    }

    [AptFact]
    public void Only_a_missing_or_unreachable_security_repository_is_reported()
    {
        _system.Install("fixed");
        _system.Offer("alpha", "fixed", 2);
        Assert.Equal("apt has no security repository for its release alpha", Refresh().Unmanaged);

        _system.Offer(Security, "fixed", 3);
        Directory.Delete($"{_system.Root}/repository/dists/alpha", recursive: true);
        var found = Refresh();
        Assert.Equal(["fixed"], found.Updates);
        Assert.EndsWith("could not be downloaded", Assert.Single(found.Omissions), StringComparison.Ordinal);

        Directory.Delete($"{_system.Root}/repository/dists/{Security}", recursive: true);
        Assert.Contains("could not be downloaded", Assert.Throws<WorkException>(Refresh).Message, StringComparison.Ordinal);
    }

    [AptFact]
    public void A_failed_installation_stays_a_failure_until_a_repair_succeeds()
    {
        _system.Install("other", "server");
        _system.Offer(Security, "server", 2, script: "test -e \"${DPKG_ROOT:?}/run/repaired\"");
        Refresh();
        Assert.Equal(1, _system.Run("install").ExitCode);
        _system.Offer(Security, "other", 2);

        var found = Refresh();
        Assert.Equal(
            (PackageCodes.Repair, "the installation of server has not finished"),
            (found.Code, found.DescribeProblems())
        );
        var repair = _system.Run("install");
        Assert.Equal((1, "other=1 server=2"), (repair.ExitCode, _system.Versions()));
        Assert.Contains("Run 'dpkg --configure -a", repair.LastLine, StringComparison.Ordinal);

        _system.Write("run/repaired", "");
        Assert.Equal(("", "other=2 server=2"), (Install(), _system.Versions()));
    }

    [AptFact]
    public void A_newer_version_repairs_a_package_that_cannot_be_configured()
    {
        _system.Install("server");
        _system.Offer(Security, "server", 2, script: "exit 1");
        Refresh();
        Assert.Equal(1, _system.Run("install").ExitCode);
        _system.Offer(Security, "server", 3);
        Refresh();

        Assert.Equal(("", "server=3"), (Install(), _system.Versions()));
    }

    [AptFact]
    public void An_installation_whose_dpkg_was_killed_is_completed_and_an_engine_only_on_a_drained_node()
    {
        using var engine = StartEngine();
        _system.Offer(Security, "motor", 2, script: "! mkdir \"${DPKG_ROOT:?}/run/killed\" || kill -9 $PPID");
        Refresh();
        Assert.Equal(1, _system.Run("install-drained").ExitCode);

        Assert.Equal(
            (PackageCodes.Repair, PackageCodes.Drain, PackageCodes.Reboot),
            (Refresh().Code, Install(), Install("install-drained"))
        );
    }

    [AptFact]
    public void Updates_that_are_kept_back_or_come_from_a_vendor_are_named()
    {
        _system.Install("driver", "feature", "library", "tool");
        using var engine = StartEngine();
        _system.Shell("apt-mark hold driver");
        Array.ForEach(["motor", "driver", "feature"], name => _system.Offer("alpha", name, 2));
        _system.Offer(Security, "library", 2, "Breaks: driver (<< 2)\n");
        _system.Offer("stable", "tool", 2, origin: "Vendor");

        var found = Refresh();

        Assert.Equal("", found.Code);
        Assert.Equal(["library", "motor, tool"], found.Omissions.Select(text => text.Split(':')[0]));
    }

    [AptFact]
    public void A_kernel_from_after_the_boot_needs_a_reboot_but_only_one()
    {
        _system.Install("fixed");
        _system.Offer(Security, "fixed", 1);
        _system.Write("boot/vmlinuz-99.1.0-2-amd64", "");
        _system.Boot(DateTimeOffset.UtcNow.AddHours(-1));
        Assert.Equal(PackageCodes.Reboot, Refresh().Code);

        _system.Boot(DateTimeOffset.UtcNow.AddHours(1));

        Assert.True(Refresh() is { Code: "", UnbootedKernel: not null });
    }

    [AptFact]
    public void Old_kernels_are_removed_and_other_unused_packages_stay()
    {
        _system.Install("linux-image-amd64", "unused");
        _system.Shell("apt-mark auto unused");
        _system.Write("etc/apt/apt.conf.d/kernels", "APT::VersionedKernelPackages { \"linux-.*\"; };\n");
        _system.Boot(DateTimeOffset.UtcNow.AddHours(-1));
        for (var number = 2; number <= 5; number++)
        {
            var name = $"linux-image-99.1.0-{number}-amd64";
            _system.Include(name, number, "/etc/hostname", $"boot/vmlinuz-99.1.0-{number}-amd64");
            _system.Offer(Security, name, number);
            _system.Offer(Security, "linux-image-amd64", number, $"Depends: {name}\n");
            Refresh();
            Assert.Equal(PackageCodes.Reboot, Install());
        }

        Assert.Equal(
            "linux-image-99.1.0-3-amd64=3 linux-image-99.1.0-4-amd64=4 linux-image-99.1.0-5-amd64=5 linux-image-amd64=5 unused=1",
            _system.Versions()
        );
    }

    [AptFact]
    public void An_instance_whose_program_was_replaced_needs_a_restart()
    {
        using var server = StartProgram("server", "print \"$$\\n\"; <STDIN>", out _);
        var run = new DriverInstance(new InstanceId("proxy", 0), 1, 1, 1, 0, server.Process.Id, 0, null, null);
        _system.Offer(Security, "server", 2);
        Assert.Empty(Refresh().OutdatedPids);
        Assert.Equal("", Install());

        var found = Refresh();
        var assigned = OutdatedPrograms.Assign(found, [run], _ => true);

        Assert.Equal((PackageCodes.Restart, run.Instance), (assigned.Code, Assert.Single(assigned.OutdatedInstances)));
        Assert.Equal("", OutdatedPrograms.Assign(found, [run with { IsContainer = true }], _ => true).Code);
    }

    [AptFact]
    public void The_parent_of_a_container_belongs_to_the_engine()
    {
        using var parent = StartProgram("monitor", "system 'echo $$; exec cat'", out var pid);
        var container = new DriverInstance(new InstanceId("shop", 0), 1, 1, 1, 0, pid, 0, null, null) { IsContainer = true };
        _system.Variables = PackageManager.VariablesFor([container], "");
        _system.Offer(Security, "monitor", 2);

        Assert.Equal(
            (PackageCodes.Drain, PackageCodes.Drain, PackageCodes.Reboot),
            (Refresh().Code, Install(), Install("install-drained"))
        );
    }

    /// <summary>Installs the package 'motor', whose program serves the engine's socket.</summary>
    private RunningProgram StartEngine()
    {
        var socket = $"{_system.Root}/run/engine.sock";
        _system.Variables = PackageManager.VariablesFor([], socket);
        return StartProgram(
            "motor",
            $"use IO::Socket::UNIX; $s = IO::Socket::UNIX->new(Local => '{socket}', Listen => 1); print \"$$\\n\"; <STDIN>",
            out _
        );
    }

    /// <summary>Installs a package with a copy of Perl, and runs a script with it below a shell.</summary>
    /// <param name="pid">The first line that the script prints.</param>
    private RunningProgram StartProgram(string package, string script, out int pid)
    {
        _system.Include(package, 1, "/usr/bin/perl", $"usr/sbin/{package}");
        _system.Include(package, 2, "/usr/bin/perl", $"usr/sbin/{package}");
        _system.Install(package);
        var shell = Process.Start(
            new ProcessStartInfo(
                "/bin/sh",
                ["-c", "\"$0\" -e \"$1\"; exit", $"{_system.Root}/usr/sbin/{package}", $"$| = 1; {script}"]
            )
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            }
        )!;
        pid = int.Parse(shell.StandardOutput.ReadLine()!, CultureInfo.InvariantCulture);
        return new RunningProgram(shell);
    }

    private void RequireRefusal(string fields, string reason)
    {
        _system.Install("fixed", "other", "pryvd", "spare");
        _system.Offer(Security, "fixed", 2, fields);
        _system.Offer("alpha", "pryvd", 2);
        _system.Offer("beta", "other", 9);

        Assert.Equal(["fixed"], Refresh().Updates);
        var outcome = _system.Run("install-drained");

        Assert.Equal(1, outcome.ExitCode);
        Assert.Contains(reason, outcome.LastLine, StringComparison.Ordinal);
        Assert.Equal("fixed=1 other=1 pryvd=1 spare=1", _system.Versions());
    }

    private PackageFindings Refresh() => PackageManager.ReadFindings(_system.Run("refresh"));

    private string Install(string action = "install")
    {
        var outcome = _system.Run(action);
        return outcome.ExitCode switch
        {
            0 => PackageManager.ReadFindings(_system.Run("list")).Code,
            PackageManager.NeedsDrain => PackageCodes.Drain,
            _ => outcome.Output,
        };
    }

    private sealed record RunningProgram(Process Process) : IDisposable
    {
        public void Dispose()
        {
            Process.StandardInput.Close();
            Process.Dispose();
        }
    }
}
