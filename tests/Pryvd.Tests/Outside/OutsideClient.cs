using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Pryvd.Tests.Outside;

/// <summary>A third-party gRPC client that runs as a separate process.</summary>
internal sealed record OutsideClient(string Executable, string Script, string[] Probe)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(90);

    public static readonly OutsideClient Python = new("/usr/bin/python3", Source("python/client.py"), ["-c", "import grpc"]);

    public static readonly OutsideClient Node = new(
        "node",
        Source("node/client.js"),
        ["-e", $"process.chdir('{Source("node")}'); require('@grpc/grpc-js')"]
    );

    /// <summary>Returns why the client cannot run on this machine, or null if it can.</summary>
    public string? MissingReason()
    {
        try
        {
            var (exitCode, output) = RunAsync(Probe).GetAwaiter().GetResult();
            return exitCode == 0 ? null : $"{Executable} has no gRPC client; run tests/install-clients.sh. {output}";
        }
        catch (System.ComponentModel.Win32Exception e)
        {
            return $"{Executable} cannot be run: {e.Message}. Run tests/install-clients.sh.";
        }
    }

    /// <summary>Runs the client against a daemon's socket. If it fails, its output becomes the assertion message.</summary>
    public async Task AssertPassesAsync(string socket, int checks)
    {
        var (exitCode, output) = await RunAsync([Script, socket]);

        Assert.True(
            exitCode == 0 && output.Split('\n').Count(line => line.StartsWith("ok ", StringComparison.Ordinal)) == checks,
            output
        );
    }

    private static string Source(string path, [CallerFilePath] string caller = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(caller)!, path));

    private async Task<(int ExitCode, string Output)> RunAsync(string[] arguments)
    {
        var start = new ProcessStartInfo(Executable, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Path.GetDirectoryName(Script),
        };
        using var process = Process.Start(start)!;
        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        using var deadline = new CancellationTokenSource(_timeout);
        try
        {
            await process.WaitForExitAsync(deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
        }

        return (process.ExitCode, await output.ConfigureAwait(false) + await errors.ConfigureAwait(false));
    }
}
