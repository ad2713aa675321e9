using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Runner;
using Pryvd.Operations.Work;

namespace Pryvd.Tests.Maintenance;

/// <summary>A folder that the real apt and dpkg treat as a system of the release 'alpha', with repositories in that folder.</summary>
internal sealed class AptRoot : IDisposable
{
    public const string Security = "alpha-security";

    private const string Folders =
        "etc/apt/apt.conf.d etc/apt/preferences.d etc/apt/sources.list.d run var/lib/dpkg/updates var/lib/dpkg/info "
        + "var/lib/apt/lists/partial var/cache/apt/archives/partial var/log/apt repository/pool";

    private readonly Dictionary<string, string> _indexes = [];

    public AptRoot()
    {
        foreach (var folder in Folders.Split(' '))
        {
            Directory.CreateDirectory($"{Root}/{folder}");
        }

        Write("var/lib/dpkg/status", "");
        Write("etc/os-release", "VERSION_CODENAME=alpha\n");
        Write(
            "apt.conf",
            $$"""
            Dir "{{Root}}/";
            Dir::State::status "{{Root}}/var/lib/dpkg/status";
            APT::Sandbox::User "root";
            DPkg::Options { "--root={{Root}}"; "--log={{Root}}/var/log/dpkg.log"; "--force-not-root"; "--force-script-chrootless"; "--force-unsafe-io"; };
            """
        );
        Assert.Equal($"root='{Root}/'", Shell("apt-config shell root Dir"));
    }

    public string Root { get; } = Directory.CreateTempSubdirectory("pryvd-apt-").FullName;

    /// <summary>The folders in which the script finds its programs.</summary>
    public string SearchPath { get; set; } = HostCommand.SearchPath;

    /// <summary>Further variables of the script.</summary>
    public Dictionary<string, string> Variables { get; set; } = [];

    public void Dispose() => Directory.Delete(Root, recursive: true);

    public void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName($"{Root}/{path}")!);
        File.WriteAllText($"{Root}/{path}", text);
    }

    /// <summary>Installs version 1 of the packages.</summary>
    public void Install(params string[] names) =>
        Shell(
            $"dpkg --root={Root} --log=/dev/null --force-not-root --force-unsafe-io -i "
                + string.Join(' ', names.Select(name => $"{Root}/repository/{Build(name, 1, "", "")}"))
        );

    /// <param name="fields">Further lines of the control file.</param>
    /// <param name="script">The package's postinst.</param>
    /// <param name="origin">The publisher of the suite.</param>
    public void Offer(string suite, string name, int version, string fields = "", string script = "", string origin = "Test")
    {
        var file = Build(name, version, fields, script);
        var content = File.ReadAllBytes($"{Root}/repository/{file}");
        _indexes[suite] =
            $"{_indexes.GetValueOrDefault(suite)}{Control(name, version, fields)}Filename: {file}\nSize: {content.Length}\nSHA256: {Hash(content)}\n\n";
        var index = Encoding.UTF8.GetBytes(_indexes[suite]);
        Write($"repository/dists/{suite}/main/binary-all/Packages", _indexes[suite]);
        Write(
            $"repository/dists/{suite}/Release",
            $"Origin: {origin}\nCodename: {suite}\nDate: Sat, 01 Jan 2022 00:00:00 UTC\nArchitectures: all\nComponents: main\nSHA256:\n {Hash(index)} {index.Length} main/binary-all/Packages\n"
        );
        Write($"etc/apt/sources.list.d/{suite}.list", $"deb [trusted=yes arch=all] file:{Root}/repository {suite} main\n");
    }

    /// <summary>Adds a copy of a file to a version of a package that is yet to be built.</summary>
    public void Include(string name, int version, string source, string path) =>
        Shell($"install -D {source} {Root}/build/{name}-{version}/{path}");

    /// <summary>Sets the time of the last boot.</summary>
    public void Boot(DateTimeOffset time)
    {
        Write("proc/stat", $"btime {time.ToUnixTimeSeconds()}\n");
        Write("proc/1/stat", $"1 (init){string.Concat(Enumerable.Repeat(" 0", 20))}\n");
    }

    /// <summary>Returns the installed packages, as in "a=1 b=2".</summary>
    public string Versions() =>
        Shell(
            $"dpkg-query --admindir={Root}/var/lib/dpkg -W -f '${{db:Status-Status}} ${{Package}}=${{Version}}\\n' | awk '$1 != \"config-files\" {{ printf \"%s \", $2 }}'"
        );

    public Process Start(string action) => StartProgram(PackageManager.CommandOf(action));

    public CommandOutcome Run(string action) => Finish(Start(action));

    public static CommandOutcome Finish(Process process)
    {
        using (process)
        {
            var output = process.StandardOutput.ReadToEnd();
            process.WaitForExit();
            return new CommandOutcome(process.ExitCode, output);
        }
    }

    public string Shell(string script)
    {
        var outcome = Finish(StartProgram(["/bin/sh", "-ec", script]));
        Assert.True(outcome.ExitCode == 0, outcome.Output);
        return outcome.Output.Trim();
    }

    public Process StartProgram(IReadOnlyList<string> command) =>
        Process.Start(
            new ProcessStartInfo(
                "/bin/sh",
                [
                    "-c",
                    "exec \"$@\" 2>&1 </dev/null",
                    "sh",
                    "/usr/bin/env",
                    .. Variables.Select(item => $"{item.Key}={item.Value}"),
                    .. command,
                ]
            )
            {
                RedirectStandardOutput = true,
                Environment =
                {
                    ["APT_CONFIG"] = $"{Root}/apt.conf",
                    ["DPKG_ROOT"] = Root,
                    ["PATH"] = SearchPath,
                },
            }
        )!;

    private static string Hash(byte[] content) => Convert.ToHexStringLower(SHA256.HashData(content));

    private static string Control(string name, int version, string fields) =>
        $"Package: {name}\nVersion: {version}\nArchitecture: all\nMaintainer: Test <test@pryvd.invalid>\nDescription: test\n{fields}";

    private string Build(string name, int version, string fields, string script)
    {
        var (tree, file) = ($"build/{name}-{version}", $"pool/{name}_{version}.deb");
        Write($"{tree}/DEBIAN/control", Control(name, version, fields));
        Write($"{tree}/DEBIAN/conffiles", $"/etc/{name}.conf\n");
        Write($"{tree}/etc/{name}.conf", $"version {version}\n");
        if (script.Length > 0)
        {
            Write($"{tree}/DEBIAN/postinst", $"#!/bin/sh\n{script}\n");
        }

        Shell($"cd {Root}; chmod -R 755 {tree}; dpkg-deb -Znone --root-owner-group --build {tree} repository/{file}");
        return file;
    }
}
