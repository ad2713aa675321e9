using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using Benchmarks.Products;

namespace Benchmarks.Components;

/// <summary>Runs a temporary ssh server on the loopback interface and copies directories through it with rsync.</summary>
internal sealed class LocalSsh : IDisposable
{
    private static readonly int Port = FreePort.Find("127.0.0.1");

    private readonly string _folder;
    private readonly Process _server;

    public LocalSsh(string folder)
    {
        _folder = Path.Combine(folder, "ssh");
        Directory.CreateDirectory(_folder);
        Directory.CreateDirectory("/run/sshd");
        Run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", $"{_folder}/key").WaitForExit();
        _server = Run(
            "/usr/sbin/sshd",
            "-D",
            "-f",
            "/dev/null",
            "-h",
            $"{_folder}/key",
            "-o",
            $"Port={Port}",
            "-o",
            "ListenAddress=127.0.0.1",
            "-o",
            $"AuthorizedKeysFile={_folder}/key.pub",
            "-o",
            "StrictModes=no",
            "-o",
            "PidFile=none"
        );
    }

    /// <returns>The duration of the copy, in seconds.</returns>
    public async Task<double> CopyAsync(string from, CancellationToken stop)
    {
        var to = $"{_folder}/copy";
        var started = Stopwatch.GetTimestamp();
        using var copy = Run(
            "rsync",
            "-aHAXS",
            "--numeric-ids",
            "-e",
            $"ssh -p {Port} -i {_folder}/key -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR",
            $"{from}/",
            $"127.0.0.1:{to}/"
        );
        await copy.WaitForExitAsync(stop);
        var took = Stopwatch.GetElapsedTime(started).TotalSeconds;
        Directory.Delete(to, recursive: true);

        // rsync exits with 23 or 24 if a file grew while it was being read.
        return copy.ExitCode is 0 or 23 or 24
            ? took
            : throw new BenchException(string.Create(CultureInfo.InvariantCulture, $"rsync over ssh ended with {copy.ExitCode}"));
    }

    public void Dispose()
    {
        _server.Kill(entireProcessTree: true);
        _server.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static Process Run(string program, params string[] arguments)
    {
        try
        {
            return Process.Start(new ProcessStartInfo(program, arguments))
                ?? throw new BenchException($"{program} did not start");
        }
        catch (Win32Exception missing)
        {
            throw new BenchException(
                $"{program} could not be started: {missing.Message}. The move is compared with rsync over ssh; install both with 'apt install openssh-server rsync'"
            );
        }
    }
}
