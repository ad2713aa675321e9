namespace Pryvd.Tests.Outside;

/// <summary>
/// Marks a test that needs a third-party program. The test is skipped if the program is missing, unless PRYVD_REQUIRE_ALL=1.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ProgramFactAttribute : FactAttribute
{
    /// <param name="program">The name of the executable to find in PATH.</param>
    /// <param name="asRoot">Whether the test requires root.</param>
    public ProgramFactAttribute(string program, bool asRoot = false)
    {
        var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':');
        var isInstalled = folders.Any(folder => File.Exists(Path.Combine(folder, program)));
        Skip =
            isInstalled || Environment.GetEnvironmentVariable("PRYVD_REQUIRE_ALL") == "1"
                ? null
                : $"{program} is missing; run tests/install-clients.sh";
        Skip = asRoot && Environment.UserName != "root" ? "only root can do this" : Skip;
    }
}
