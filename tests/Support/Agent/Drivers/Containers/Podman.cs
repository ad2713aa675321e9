using System.Diagnostics;

namespace Pryvd.Tests.Agent.Drivers.Containers;

/// <inheritdoc/>
internal sealed class Podman : ContainerEngine
{
    // Uses ulimits that build machines allow for containers, and a runtime that supports their cgroups.
    private const string Configuration =
        "[containers]\ndefault_ulimits = [\"nofile=1000:1000\", \"nproc=1000:1000\"]\n[engine]\nruntime = \"runc\"\n"
        + "cgroup_manager = \"cgroupfs\"\nevents_logger = \"file\"\n";
    private const string Executable = "/usr/bin/podman";
    private static readonly string[] Runtimes = ["/usr/bin/runc", "/usr/sbin/runc"];

    public Podman(int? disk, string? registry, bool isIsolated)
        : base(disk, isIsolated)
    {
        File.WriteAllText(
            Path.Combine(Folder, "containers.conf"),
            $"{Configuration}[network]\nnetwork_config_dir = \"{Folder}/networks\"\n"
                + $"{(isIsolated ? $"default_subnet_pools = [{{\"base\" = \"{Ranges}\", \"size\" = {RangeBits}}}]" : "")}\n"
        );
        File.WriteAllText(Registries, registry is null ? "" : $"[[registry]]\nlocation = \"{registry}\"\ninsecure = true\n");
    }

    public static bool IsInstalled => File.Exists(Executable) && Runtimes.Any(File.Exists);

    protected override string[] RemoveArguments => ["rm", "--force", "--depend", "--time", "0"];

    private string Registries => Path.Combine(Folder, "registries.conf");

    public override void ClearRuntimeState()
    {
        foreach (var folder in (string[])["run", "tmp"])
        {
            Directory.Delete(Path.Combine(Folder, folder), recursive: true);
        }
    }

    protected override ProcessStartInfo Service() => Client(["system", "service", "-t", "0", $"unix://{Socket}"]);

    protected override ProcessStartInfo Client(string[] arguments) =>
        new(
            Executable,
            [
                "--log-level",
                "fatal",
                "--root",
                Images,
                "--runroot",
                Path.Combine(Folder, "run"),
                "--tmpdir",
                Path.Combine(Folder, "tmp"),
                .. arguments,
            ]
        )
        {
            Environment =
            {
                ["CONTAINERS_CONF"] = Path.Combine(Folder, "containers.conf"),
                ["CONTAINERS_REGISTRIES_CONF"] = Registries,
            },
        };
}
