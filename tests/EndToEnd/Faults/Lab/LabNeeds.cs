namespace EndToEnd.Faults.Lab;

/// <summary>Checks whether this machine can run the fault-injection tests.</summary>
internal static class LabNeeds
{
    private static readonly string[] Folders =
    [
        "/usr/sbin",
        "/usr/bin",
        "/sbin",
        "/bin",
        .. (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':'),
    ];

    /// <summary>Returns the reason to skip a test that needs these tools, or null if the test can run.</summary>
    /// <param name="tools">Program names, or paths of files and devices.</param>
    public static string? FindSkipReason(IEnumerable<string> tools)
    {
        if (Environment.GetEnvironmentVariable("PRYVD_REQUIRE_ALL") == "1")
        {
            return null;
        }

        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
        {
            return "injecting network, disk and clock faults requires root on Linux";
        }

        var missing = tools.Where(tool => !IsInstalled(tool)).ToList();
        return missing.Count == 0
            ? null
            : $"{string.Join(", ", missing)} not found: tests/install-lab.sh installs what the lab takes";
    }

    private static bool IsInstalled(string tool) =>
        tool.StartsWith('/') ? Path.Exists(tool) : Folders.Any(folder => File.Exists(Path.Combine(folder, tool)));
}
