namespace Pryvd.Tests.Backup;

/// <summary>
/// Marks a test that needs restic. The test is skipped, with a reason, if restic is missing, unless PRYVD_REQUIRE_ALL=1.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ResticFactAttribute : FactAttribute
{
    /// <param name="mounts">Whether the test also mounts a file system, which requires root.</param>
    /// <param name="files">The paths of other programs that the test needs.</param>
    public ResticFactAttribute(bool mounts = false, string[]? files = null)
    {
        if (Environment.GetEnvironmentVariable("PRYVD_REQUIRE_ALL") == "1")
        {
            return;
        }

        if (!IsResticInstalled())
        {
            Skip = "restic is missing; run tests/install-clients.sh";
        }
        else if (files?.FirstOrDefault(file => !Path.Exists(file)) is { } missing)
        {
            Skip = $"{missing} is missing; run tests/install-clients.sh";
        }
        else if (mounts && Environment.UserName != "root")
        {
            Skip = "mounting a small tmpfs requires root on Linux";
        }
    }

    private static bool IsResticInstalled() =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Any(folder => File.Exists(Path.Combine(folder, "restic")));
}
