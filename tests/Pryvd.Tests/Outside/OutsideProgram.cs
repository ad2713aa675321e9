using System.Diagnostics;

namespace Pryvd.Tests.Outside;

/// <summary>Runs a third-party program.</summary>
internal static class OutsideProgram
{
    /// <summary>promtool needs about half a minute for the alert rules while other tests use both processors.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    /// <returns>The standard output. If the program fails, its output becomes the assertion message.</returns>
    public static async Task<string> RunAsync(string program, IEnumerable<string> arguments, string input = "")
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        await process.WaitForExitAsync().WaitAsync(Timeout);
        Assert.True(process.ExitCode == 0, $"{program} exited with code {process.ExitCode}: {await errors}{await output}");
        return await output;
    }
}
