using Pryvd.Model.Jobs;
using Pryvd.Operations.Work;
using static Pryvd.Tests.Maintenance.AptRoot;

namespace Pryvd.Tests.Maintenance;

/// <summary>apt and dpkg are the real programs. dnf is a stand-in that answers as dnf 4 does.</summary>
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
        _system.Install("fixed", "runc");
        _system.Offer(Security, "fixed", 2, "Depends: runc (>= 2)\n");
        _system.Offer("alpha", "runc", 2);

        Assert.True(Refresh().NeedsDrain);
        Assert.Equal((PackageCodes.Drain, "fixed=1 runc=1"), (Install(), _system.Versions()));
        Assert.Equal(("", "fixed=2 runc=2"), (Install("install-drained"), _system.Versions()));
    }

    [AptFact]
    public void A_new_kernel_needs_a_reboot_until_the_machine_has_had_one()
    {
        _system.Install("linux-image-amd64");
        _system.Offer(Security, "linux-image-amd64", 2, "Depends: linux-image-6.2\n");
        _system.Offer(Security, "linux-image-6.2", 2);

        Assert.True(Refresh().NeedsDrain);
        Assert.Equal((PackageCodes.Reboot, PackageCodes.Reboot, true), (Install(), Install(), Refresh().NeedsDrain));
        File.Delete($"{_system.Root}/run/reboot-required");
        Assert.False(Refresh().NeedsDrain);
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

        Assert.Null(PackageManager.ReadInstallation(failure.ExitCode));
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
    public void Only_a_missing_or_unreachable_security_repository_is_reported()
    {
        _system.Install("fixed");
        _system.Offer("alpha", "fixed", 2);
        Assert.Equal("apt has no security repository for its release alpha", Refresh().Unmanaged);

        _system.Offer(Security, "fixed", 3);
        Directory.Delete($"{_system.Root}/repository/dists/alpha", recursive: true);
        Assert.Equal(["fixed"], Refresh().Updates);

        Directory.Delete($"{_system.Root}/repository/dists/{Security}", recursive: true);
        Assert.Contains("could not be downloaded", Assert.Throws<WorkException>(Refresh).Message, StringComparison.Ordinal);
    }

    [AptFact]
    public void Dnf_installs_the_security_updates_without_pryvd()
    {
        _system.Write(
            "bin/dnf",
            """
            #!/bin/sh
            case $* in
                *check-update*) printf '\nkernel-core.x86_64  5.14.0-2  baseos\nopenssl.x86_64  1:3.0.7-2  baseos\n'; exit 100 ;;
                *--assumeno*) printf 'Upgrading:\n kernel-core  x86_64  5.14.0-2  baseos  20 M\n\nTransaction Summary\n'; exit 1 ;;
                *upgrade*) echo "$*" >"$DPKG_ROOT/upgraded" ;;
            esac
            """
        );
        _system.Shell(
            $"cd {_system.Root}/bin; chmod 755 dnf; for name in awk grep sort tail tee; do ln -s $(command -v $name); done"
        );
        _system.SearchPath = $"{_system.Root}/bin";

        var found = Refresh();

        Assert.Equal(("kernel-core openssl", true), (string.Join(' ', found.Updates), found.NeedsDrain));
        Assert.Equal(PackageCodes.Reboot, Install());
        Assert.Equal("-y --exclude=pryvd upgrade --security\n", File.ReadAllText($"{_system.Root}/upgraded"));
    }

    private void RequireRefusal(string fields, string reason)
    {
        _system.Install("fixed", "other", "pryvd", "spare");
        _system.Offer(Security, "fixed", 2, fields);
        _system.Offer("alpha", "pryvd", 2);
        _system.Offer("beta", "other", 9);

        Assert.Equal(["fixed"], Refresh().Updates);
        var outcome = _system.Run("install-drained");

        Assert.Null(PackageManager.ReadInstallation(outcome.ExitCode));
        Assert.Contains(reason, outcome.LastLine, StringComparison.Ordinal);
        Assert.Equal("fixed=1 other=1 pryvd=1 spare=1", _system.Versions());
    }

    private PackageFindings Refresh() => PackageManager.ReadFindings(_system.Run("refresh"));

    private string Install(string action = "install")
    {
        var outcome = _system.Run(action);
        return PackageManager.ReadInstallation(outcome.ExitCode) ?? outcome.Output;
    }
}
