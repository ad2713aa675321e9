using System.Globalization;
using System.Runtime.InteropServices;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Information about the machine that systemd units can reference.</summary>
internal static class MachineInfo
{
    private const string Release = "/etc/os-release";

    /// <summary>
    /// Returns the value of a systemd % specifier that describes the machine, or null for other specifiers. A value that is not
    /// available on this machine is empty.
    /// </summary>
    public static string? ResolveSpecifier(char specifier, ComposeEnvironment environment) =>
        specifier switch
        {
            'a' => RuntimeInformation.OSArchitecture switch
            {
                Architecture.X64 => "x86-64",
                Architecture.X86 => "x86",
                var other => other.ToString().ToLowerInvariant(),
            },
            'b' => Line("/proc/sys/kernel/random/boot_id", environment).Replace("-", "", StringComparison.Ordinal),
            'm' => Line("/etc/machine-id", environment),
            'v' => Line("/proc/sys/kernel/osrelease", environment),
            'q' => Field("/etc/machine-info", "PRETTY_HOSTNAME", environment) is { Length: > 0 } pretty
                ? pretty
                : HostName(environment),
            'A' => Field(Release, "IMAGE_VERSION", environment),
            'B' => Field(Release, "BUILD_ID", environment),
            'M' => Field(Release, "IMAGE_ID", environment),
            'o' => Field(Release, "ID", environment),
            'w' => Field(Release, "VERSION_ID", environment),
            'W' => Field(Release, "VARIANT_ID", environment),
            _ => null,
        };

    /// <summary>Whether the specifier's value may change after a reboot.</summary>
    public static bool MayChangeOnReboot(char specifier) => specifier is 'b' or 'v';

    /// <summary>Returns the kernel's upper limit on open files, or null if it is unknown.</summary>
    public static long? MaxOpenFiles(ComposeEnvironment environment) =>
        long.TryParse(Line("/proc/sys/fs/nr_open", environment), NumberStyles.None, CultureInfo.InvariantCulture, out var max)
            ? max
            : null;

    public static string HostName(ComposeEnvironment environment) =>
        Line("/proc/sys/kernel/hostname", environment) is { Length: > 0 } name ? name : Line("/etc/hostname", environment);

    private static string Line(string file, ComposeEnvironment environment) => (environment.File(file) ?? "").Trim();

    private static string Field(string file, string name, ComposeEnvironment environment) =>
        SystemdEnvironmentFile.Read(environment.File(file) ?? "").LastOrDefault(line => line.Name == name)?.Value ?? "";
}
