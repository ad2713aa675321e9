using System.Globalization;
using System.Runtime.InteropServices;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Information about the machine that systemd units can reference.</summary>
internal static class MachineFacts
{
    private const string Release = "/etc/os-release";

    /// <summary>
    /// Returns the value of a % specifier, or null if it is not a machine specifier. Values that the machine does not provide are
    /// empty.
    /// </summary>
    public static string? Of(char letter, ComposeSurroundings around) => letter switch
    {
        'a' => RuntimeInformation.OSArchitecture switch { Architecture.X64 => "x86-64", Architecture.X86 => "x86", var other => other.ToString().ToLowerInvariant() },
        'b' => Line("/proc/sys/kernel/random/boot_id", around).Replace("-", "", StringComparison.Ordinal),
        'm' => Line("/etc/machine-id", around),
        'v' => Line("/proc/sys/kernel/osrelease", around),
        'q' => Field("/etc/machine-info", "PRETTY_HOSTNAME", around) is { Length: > 0 } pretty ? pretty : HostName(around),
        'A' => Field(Release, "IMAGE_VERSION", around),
        'B' => Field(Release, "BUILD_ID", around),
        'M' => Field(Release, "IMAGE_ID", around),
        'o' => Field(Release, "ID", around),
        'w' => Field(Release, "VERSION_ID", around),
        'W' => Field(Release, "VARIANT_ID", around),
        _ => null,
    };

    /// <summary>Whether the specifier's value may change after a reboot.</summary>
    public static bool IsOfOneStart(char letter) => letter is 'b' or 'v';

    /// <summary>Returns the kernel's upper limit on open files, or null if it is unknown.</summary>
    public static long? MostFiles(ComposeSurroundings around) => long.TryParse(Line("/proc/sys/fs/nr_open", around), NumberStyles.None, CultureInfo.InvariantCulture, out var most) ? most : null;

    public static string HostName(ComposeSurroundings around) => Line("/proc/sys/kernel/hostname", around) is { Length: > 0 } name ? name : Line("/etc/hostname", around);

    private static string Line(string file, ComposeSurroundings around) => (around.File(file) ?? "").Trim();

    private static string Field(string file, string name, ComposeSurroundings around) => VariableFile.Read(around.File(file) ?? "").LastOrDefault(line => line.Name == name)?.Value ?? "";
}
