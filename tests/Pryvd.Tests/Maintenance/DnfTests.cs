using Pryvd.Model.Jobs;
using Pryvd.Operations.Work;

namespace Pryvd.Tests.Maintenance;

/// <summary>The real dnf and rpm, in a folder of their own.</summary>
[Trait("Length", "Slow")]
public sealed class DnfTests : IDisposable
{
    private readonly AptRoot _system = new();

    private string Root => _system.Root;

    public void Dispose() => _system.Dispose();

    [DnfFact]
    public void Advisories_are_installed_without_pryvd_and_updates_without_advisories_are_reported()
    {
        _system.Write(
            "bin/dnf",
            $"#!/bin/sh\nexec /usr/bin/dnf --installroot={Root} --releasever=1 --noplugins --setopt=reposdir={Root}/repos \"$@\"\n"
        );
        _system.Shell(
            $"cd {Root}/bin; chmod 755 dnf; ln -s $(for name in awk bash cut find grep readlink rpm sed sh sleep sort tail tee tr xargs; do command -v $name; done) ."
        );
        Build("old", 1, "fixed", "other", "pryvd", "engine");
        Build("base", 2, "fixed", "other", "pryvd");
        Build("vendor", 2, "engine");
        AddAdvisory("base", "fixed", "pryvd");
        _system.Shell($"{Root}/bin/dnf -qy --repo=old install fixed other pryvd engine");
        _system.SearchPath = $"{Root}/bin";

        var found = PackageManager.ReadFindings(_system.Run("refresh"));

        Assert.Equal((PackageCodes.Updates, "fixed"), (found.Code, string.Join(' ', found.Updates)));
        Assert.StartsWith(
            "engine: the repository vendor has no security advisories",
            Assert.Single(found.Omissions),
            StringComparison.Ordinal
        );
        Assert.Equal((0, "engine=1 fixed=2 other=1 pryvd=1"), (_system.Run("install").ExitCode, Versions()));

        // An interrupted transaction leaves both versions.
        _system.Shell($"rpm --root {Root} -i --oldpackage {Root}/old/noarch/fixed-1-1.noarch.rpm");
        using (
            var held = File.OpenWrite(
                Directory
                    .GetFiles(Root, ".rpm.lock", SearchOption.AllDirectories)
                    .Single(path => !path.Contains("/build", StringComparison.Ordinal))
            )
        )
        {
            // A running transaction looks the same.
            held.Lock(0, 1);
            var listing = _system.Start("list");
            Assert.Equal("waiting for another package manager", listing.StandardOutput.ReadLine());
            held.Unlock(0, 1);
            Assert.Equal(0, AptRoot.Finish(listing).ExitCode);
        }

        Assert.Equal(PackageCodes.Repair, PackageManager.ReadFindings(_system.Run("list")).Code);
        Assert.Equal((0, "engine=1 fixed=2 other=1 pryvd=1"), (_system.Run("install").ExitCode, Versions()));
    }

    private string Versions() => _system.Shell($"rpm --root {Root} -qa --qf '%{{NAME}}=%{{VERSION}}\\n' | sort | tr '\\n' ' '");

    private void Build(string repository, int version, params string[] names)
    {
        var packages = names.Select(name =>
            $"%package -n {name}\nSummary: test\n%description -n {name}\ntest\n%files -n {name}\n"
        );
        _system.Write(
            "test.spec",
            $"Name: test\nVersion: {version}\nRelease: 1\nSummary: test\nLicense: none\nBuildArch: noarch\n%description\ntest\n{string.Concat(packages)}"
        );
        _system.Write(
            $"repos/{repository}.repo",
            $"[{repository}]\nname={repository}\nbaseurl=file://{Root}/{repository}\ngpgcheck=0\n"
        );
        _system.Shell(
            $"cd {Root}; rpmbuild --quiet --dbpath {Root}/build-db -bb -D '_topdir {Root}/build' -D '_rpmdir {Root}/{repository}' test.spec; createrepo_c -q {repository}"
        );
    }

    private void AddAdvisory(string repository, params string[] names)
    {
        var updates = names.Select(name =>
            $"""<update type="security"><id>fix-{name}</id><pkglist><collection><package name="{name}" version="2" release="1" epoch="0" arch="noarch"/></collection></pkglist></update>"""
        );
        _system.Write("updateinfo.xml", $"<updates>{string.Concat(updates)}</updates>");
        _system.Shell($"cd {Root}; modifyrepo_c updateinfo.xml {repository}/repodata");
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class DnfFactAttribute : FactAttribute
    {
        public DnfFactAttribute() =>
            Skip =
                Environment.IsPrivilegedProcess
                && Array.TrueForAll(["apt-get", "dnf", "rpmbuild", "createrepo_c"], name => File.Exists($"/usr/bin/{name}"))
                    ? null
                    : "this test needs root, and the programs of tests/install-clients.sh";
    }
}
