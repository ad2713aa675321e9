using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>The container settings through which a program could act on its node or on the node's devices.</summary>
internal static class NodeAccess
{
    private const string Capabilities = "cap_add";

    private static readonly string[] Settings = ["devices", "device_cgroup_rules", "gpus", "privileged", "pid", "uts"];

    /// <summary>The capabilities that act only on the container's own processes, files and network.</summary>
    private static readonly string[] ConfinedCapabilities = (
        "AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE MKNOD NET_ADMIN NET_BIND_SERVICE "
        + "NET_BROADCAST NET_RAW SETFCAP SETGID SETPCAP SETUID SYS_CHROOT SYS_NICE SYS_PTRACE SYS_RESOURCE"
    ).Split(' ');

    /// <summary>Returns the names of the settings that give any container of the component such access.</summary>
    public static IEnumerable<string> NamesIn(ComponentSpec spec) =>
        spec.WithAllParts()
            .ProcessSpecs.SelectMany(process => process.Container)
            .Where(setting => setting.Value.Any(value => IsGrantedBy(setting.Key, value)))
            .Select(setting => setting.Key)
            .Distinct();

    public static IReadOnlyDictionary<string, IReadOnlyList<string>> Remove(
        IReadOnlyDictionary<string, IReadOnlyList<string>> settings
    )
    {
        var confined = new SortedDictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);
        foreach (var (name, values) in settings)
        {
            var kept = values.Where(value => !IsGrantedBy(name, value)).ToList();
            if (kept.Count > 0 || values.Count == 0)
            {
                confined[name] = kept;
            }
        }

        return confined;
    }

    public static ComponentSpec Remove(ComponentSpec spec) =>
        spec with
        {
            Container = Remove(spec.Container),
            Parts = [.. spec.Parts.Select(part => part with { Container = Remove(part.Container) })],
        };

    private static bool IsGrantedBy(string setting, string value) =>
        setting switch
        {
            Capabilities => !ConfinedCapabilities.Contains(
                value.Replace("CAP_", "", StringComparison.OrdinalIgnoreCase),
                StringComparer.OrdinalIgnoreCase
            ),
            "ipc" or "cgroup" => value == "host",
            "runtime" => value == "nvidia",

            // These options make the kernel's settings in /proc and /sys writable.
            "security_opt" => value == "systempaths=unconfined" || value.StartsWith("unmask", StringComparison.Ordinal),
            _ => Settings.Contains(setting),
        };
}
