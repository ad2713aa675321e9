using System.ComponentModel;
using System.Diagnostics;
using Pryvd.Hosting;

namespace Pryvd.Cli.Contexts;

/// <summary>Starts the user's ssh to run a command on another machine.</summary>
internal static class SshProcess
{
    /// <summary>The exit code with which ssh reports its own failures.</summary>
    public const int Failed = 255;

    /// <param name="options">Additional arguments for ssh.</param>
    /// <param name="command">A command line for the remote account's shell.</param>
    public static ChildProcess Describe(ContextAddress to, Terminal terminal, IEnumerable<string> options, string command) =>
        new([Find(terminal), "-o", "RemoteCommand=none", "-o", "ServerAliveInterval=10", .. options, .. to.SshTarget, command]);

    /// <exception cref="CliException">This machine has no ssh.</exception>
    public static Process Start(ChildProcess ssh, Pipes pipes)
    {
        try
        {
            return ssh.Start(pipes);
        }
        catch (Win32Exception)
        {
            throw NotInstalled();
        }
    }

    /// <exception cref="CliException">This machine has no ssh.</exception>
    public static async Task<ProcessResult> RunAsync(ChildProcess ssh, CancellationToken cancel)
    {
        try
        {
            return await ssh.RunAsync(cancel);
        }
        catch (Win32Exception)
        {
            throw NotInstalled();
        }
    }

    /// <summary>Returns the ssh arguments that set the connection timeout. Time spent at prompts does not count.</summary>
    public static string[] ConnectTimeout(TimeSpan? timeout) =>
        timeout is { } limit ? ["-o", $"ConnectTimeout={Math.Max(1, (int)limit.TotalSeconds)}"] : [];

    private static CliException NotInstalled() =>
        CliException.Failed("ssh is not installed on this machine.", "install OpenSSH; on Windows it is an optional feature");

    /// <summary>Returns the first ssh in PATH. On Windows, the system resolves the name itself.</summary>
    private static string Find(Terminal terminal) =>
        (terminal.Environment("PATH") ?? "")
            .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
            .Select(folder => Path.Combine(folder, "ssh"))
            .FirstOrDefault(File.Exists)
        ?? "ssh";
}
