namespace EndToEnd.Dashboard;

/// <summary>
/// A test in a real browser. It is skipped with a reason if no browser is installed, unless PRYVD_REQUIRE_ALL=1.
/// </summary>
public sealed class BrowserFactAttribute : FactAttribute
{
    public const string Browser = "/usr/bin/chromium";

    public BrowserFactAttribute() =>
        Skip =
            File.Exists(Browser) || Environment.GetEnvironmentVariable("PRYVD_REQUIRE_ALL") == "1"
                ? null
                : $"{Browser} not found: tests/install-clients.sh installs it";
}
