using System.ComponentModel;
using System.Diagnostics;

namespace Pryvd.Tests.Cli;

/// <summary>
/// Marks a test that needs Debian's python3-yaml. The test is skipped, with a reason, if that is missing, unless
/// PRYVD_REQUIRE_ALL=1.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class PyYamlFactAttribute : FactAttribute
{
    private const string Copy = "import sys, yaml; sys.stdout.write(yaml.safe_dump(yaml.safe_load(sys.stdin)))";

    public PyYamlFactAttribute() =>
        Skip = Environment.GetEnvironmentVariable("PRYVD_REQUIRE_ALL") == "1" ? null : MissingReason();

    /// <summary>Reads a document with PyYAML and writes it again.</summary>
    public static async Task<string> RoundTripAsync(string yaml)
    {
        using var python = Start(Copy);
        var written = python.StandardOutput.ReadToEndAsync();
        var errors = python.StandardError.ReadToEndAsync();
        await python.StandardInput.WriteAsync(yaml);
        python.StandardInput.Close();
        await python.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(60));
        Assert.True(python.ExitCode == 0, await errors);
        return await written;
    }

    private static string? MissingReason()
    {
        try
        {
            using var python = Start("import yaml");
            python.WaitForExit();
            return python.ExitCode == 0 ? null : "python3-yaml is missing; run tests/install-clients.sh";
        }
        catch (Win32Exception e)
        {
            return $"/usr/bin/python3 cannot be run: {e.Message}";
        }
    }

    private static Process Start(string script)
    {
        var start = new ProcessStartInfo("/usr/bin/python3", ["-c", script])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["PYTHONUTF8"] = "1";
        return Process.Start(start)!;
    }
}
