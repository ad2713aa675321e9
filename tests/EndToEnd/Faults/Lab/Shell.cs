using System.Diagnostics;

namespace EndToEnd.Faults.Lab;

/// <summary>Runs the helper programs and scripts of the fault-injection tests.</summary>
internal static class Shell
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    public static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "lab", name);

    /// <summary>Runs a program, asserts that it succeeds, and returns its output.</summary>
    public static string Run(string program, params string[] arguments) => Run(Timeout, program, arguments);

    public static string Run(TimeSpan timeout, string program, params string[] arguments)
    {
        var (code, text) = TryRun(timeout, program, arguments);
        Assert.True(code == 0, $"{program} {string.Join(' ', arguments)}: exit code {code}\n{text}");
        return text;
    }

    public static (int ExitCode, string Text) TryRun(string program, params string[] arguments) =>
        TryRun(Timeout, program, arguments);

    private static (int ExitCode, string Text) TryRun(TimeSpan timeout, string program, string[] arguments)
    {
        using var process = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true }
        )!;
        var error = process.StandardError.ReadToEndAsync();
        var output = process.StandardOutput.ReadToEndAsync();
        if (!process.WaitForExit(timeout))
        {
            process.Kill();
            Assert.Fail($"{program} {string.Join(' ', arguments)} did not finish within {timeout.TotalSeconds} s");
        }

        return (process.ExitCode, output.Result + error.Result);
    }
}
