using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Pryvd.Cli.Contexts;
using Pryvd.Hosting;
using Pryvd.Specs.Units;

namespace Pryvd.Cli.Setup;

/// <summary>Runs shell scripts on a machine through the user's ssh. Except on Windows, all scripts share one login.</summary>
internal sealed class RemoteMachine(ContextAddress address, Terminal terminal, CancellationToken stop) : IDisposable
{
    /// <summary>
    /// A line that is printed before a script runs. It separates the script's output from anything that the login shell prints
    /// first.
    /// </summary>
    private const string Marker = "pryvd-script-begins";

    private const int MaxErrorLines = 8;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan DnsTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Timeout for one script. It is long because some scripts download packages.</summary>
    private static readonly TimeSpan ScriptTimeout = TimeSpan.FromMinutes(30);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("pryvd-");

    public ContextAddress Address => address;

    /// <summary>The machine's host name, as the user specified it.</summary>
    public string Host => address.Host!;

    /// <summary>Whether scripts run through sudo.</summary>
    public bool UsesSudo { get; set; }

    /// <summary>The password for sudo, or null if sudo needs no password.</summary>
    public string? SudoPassword { get; set; }

    private string ControlPath => Path.Combine(_folder.FullName, "c");

    /// <summary>Runs a script and returns its output.</summary>
    /// <param name="what">
    /// A description of the action for error messages, such as "install packages" in "could not install packages".
    /// </param>
    /// <param name="input">The script's standard input. Use it for secrets, because other users can see arguments.</param>
    /// <exception cref="CliException">The script or the connection failed.</exception>
    public async Task<string> RunAsync(string what, string script, Stream? input = null)
    {
        var result = await TryRunAsync(script, input);
        return result.ExitCode == 0 ? result.Output : throw CliException.Failed($"{Host}: could not {what}: {result.Error}");
    }

    public async Task<ScriptResult> TryRunAsync(string script, Stream? input = null)
    {
        using var ssh = Start(script);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        end.CancelAfter(ScriptTimeout);
        using var killOnCancel = end.Token.Register(ssh.Kill);
        var output = ssh.StandardOutput.ReadToEndAsync(end.Token);
        var error = ssh.StandardError.ReadToEndAsync(end.Token);
        try
        {
            await SendAsync(ssh, input, closesInput: true);
            await ssh.WaitForExitAsync(end.Token);
            var lastLines = (await error).Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries).TakeLast(MaxErrorLines);
            var reason = string.Join("\n  ", lastLines.DefaultIfEmpty($"exit code {ssh.ExitCode}"));
            stop.ThrowIfCancellationRequested();
            return new ScriptResult(ssh.ExitCode, (await output).Split(Marker + "\n", 2)[^1], reason);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return new ScriptResult(SshProcess.Failed, "", $"no result after {ScriptTimeout.TotalMinutes} minutes");
        }
    }

    /// <summary>
    /// Runs <paramref name="action"/> while a script runs on the machine. The script must print the line "ready", and must exit
    /// when its standard input ends. This ensures that the script also exits if the local process is killed.
    /// </summary>
    public async Task WhileRunningAsync(string script, Func<Task> action)
    {
        using var ssh = Start(script);
        using var killOnCancel = stop.Register(ssh.Kill);
        await SendAsync(ssh, input: null, closesInput: false);
        while (await ssh.StandardOutput.ReadLineAsync(stop) is not (null or "ready")) { }

        try
        {
            await action();
        }
        finally
        {
            ssh.StandardInput.Close();
        }

        await ssh.WaitForExitAsync(stop);
    }

    /// <summary>Returns the IPv4 addresses to which ssh connects, after it has applied the user's aliases. Omits loopback.</summary>
    public async Task<IReadOnlyList<string>> ResolveAsync()
    {
        var ssh = await SshProcess.RunAsync(SshProcess.Describe(address, terminal, ["-G"], "true"), stop);
        var settings = ssh.Output.Split('\n').Select(line => line.Trim().Split(' '));
        var host = settings.FirstOrDefault(words => words is ["hostname", _])?[1] ?? Host;
        try
        {
            var found = await Dns.GetHostAddressesAsync(host, AddressFamily.InterNetwork, stop)
                .WaitAsync(DnsTimeout, terminal.Clock, stop);
            return [.. found.Where(item => !IPAddress.IsLoopback(item)).Select(item => item.ToString())];
        }
        catch (Exception failure) when (failure is SocketException or TimeoutException or ArgumentException)
        {
            // The name may be known only to a jump host.
            return [];
        }
    }

    public void Dispose()
    {
        if (File.Exists(ControlPath))
        {
            SshProcess.Describe(address, terminal, ["-S", ControlPath, "-O", "exit"], "").Run();
            File.Delete(ControlPath);
        }

        _folder.Delete();
    }

    private Process Start(string script)
    {
        var sudo = (UsesSudo, SudoPassword) switch
        {
            (false, _) => "",
            (true, null) => "sudo -n ",

            // The option -k makes sudo read the password even if it has cached credentials. Otherwise the unread password would
            // become the first line of the script's input.
            _ => "sudo -k -S -p '' ",
        };
        var body =
            $"echo {Marker}; export LC_ALL=C PATH=\"$PATH:/usr/local/bin:/usr/sbin:/sbin\" PRYVD_SOCKET={ShellQuote.Quote(address.Socket)}\n";
        string[] sharing = ["-o", "ControlMaster=auto", "-o", "ControlPersist=120", "-S", ControlPath];
        string[] options =
        [
            "-T",
            "-o",
            "ClearAllForwardings=yes",
            .. SshProcess.ConnectTimeout(ConnectTimeout),
            .. OperatingSystem.IsWindows() ? [] : sharing,
        ];
        var command = $"{sudo}sh -euc {ShellQuote.Quote(body + script.ReplaceLineEndings("\n"))}";
        return SshProcess.Start(SshProcess.Describe(address, terminal, options, command), Pipes.All);
    }

    private async Task SendAsync(Process ssh, Stream? input, bool closesInput)
    {
        var to = ssh.StandardInput.BaseStream;
        try
        {
            if (SudoPassword is not null)
            {
                await to.WriteAsync(Encoding.UTF8.GetBytes(SudoPassword + "\n"), stop);
            }

            await (input ?? Stream.Null).CopyToAsync(to, stop);
            await to.FlushAsync(stop);
            if (closesInput)
            {
                to.Close();
            }
        }
        catch (IOException)
        {
            // ssh has exited, and its exit code and error output give the reason.
            ssh.Kill();
        }
    }
}

/// <param name="Error">The last lines of the error output.</param>
internal sealed record ScriptResult(int ExitCode, string Output, string Error);
