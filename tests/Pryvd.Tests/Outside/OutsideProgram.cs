using System.Diagnostics;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Outside;

/// <summary>Runs a third-party program.</summary>
internal static class OutsideProgram
{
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
        await process.WaitForExitAsync().WaitAsync(Within.DefaultTimeout);
        Assert.True(process.ExitCode == 0, $"{program} exited with code {process.ExitCode}: {await errors}{await output}");
        return await output;
    }
}
