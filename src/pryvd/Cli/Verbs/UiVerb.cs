using System.CommandLine;
using System.ComponentModel;
using System.Net.Sockets;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class UiVerb
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);

    public static Verb Create(GlobalOptions globals)
    {
        var port = new Option<int>("--port") { Description = "Port on this machine [default: any free port]", HelpName = "PORT" };
        port.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }] && !ushort.TryParse(text, out _))
            {
                result.AddError($"'{text}' is not a valid port; use a number up to 65535.");
            }
        });
        var noBrowser = new Option<bool>("--no-browser") { Description = "Only print the address" };
        return new Verb(
            "ui",
            "Serve the dashboard until Ctrl-C and open it in the browser; works for remote contexts too",
            "pryvd ui",
            "pryvd --context prod ui"
        )
        {
            port,
            noBrowser,
        }.WithAction(globals, async call =>
        {
            await using var page = await OpenAsync(call, call.Value(port));
            var hasBrowser = !call.Value(noBrowser) && call.Terminal.OutIsTerminal && TryBrowse(page.OneTimeAddress);
            call.Terminal.Out.WriteLine(
                $"{(hasBrowser ? "Your browser opens the" : "The")} dashboard{(call.Daemon.Host is { } host ? $" of {host}" : "")}: {page.Address}"
            );
            Report.Note(call.Terminal, "anyone with this address has your permissions; Ctrl-C stops the dashboard.");
            await WaitAsync(call);
        });
    }

    private static async Task<DashboardProxy> OpenAsync(Call call, int port)
    {
        // Connect first, so that an unreachable cluster is reported before an address is printed.
        _ = call.Daemon;
        try
        {
            return await DashboardProxy.OpenAsync(cancel => call.Daemon.OpenAsync(cancel), port);
        }
        catch (Exception error) when (error is IOException or SocketException)
        {
            throw CliException.Failed($"Cannot listen on port {port}: {error.Message}", "omit --port to use any free port");
        }
    }

    /// <summary>Waits until the user stops the command. If a remote node stops answering, switches to another node.</summary>
    private static async Task WaitAsync(Call call)
    {
        var isRemote = call.Daemon.Host is not null;
        while (!call.Stop.IsCancellationRequested)
        {
            await Task.Delay(CheckInterval, call.Terminal.Clock, call.Stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (isRemote && !await AnswersAsync(call))
            {
                call.ReconnectOnNextUse();
            }
        }
    }

    private static async Task<bool> AnswersAsync(Call call)
    {
        try
        {
            var daemon = call.Daemon;
            await daemon.Cluster.GetStatusAsync(new StatusRequest(), call.StreamOptions(CheckTimeout));
            return true;
        }
        catch (Exception failure) when (failure is RpcException or OperationCanceledException)
        {
            return false;
        }
    }

    private static string BrowserCommand()
    {
        if (OperatingSystem.IsMacOS())
        {
            return "open";
        }

        return OperatingSystem.IsWindows() ? "explorer" : "xdg-open";
    }

    /// <summary>Opens the address in the user's default browser. Returns false if there is no program to do so.</summary>
    private static bool TryBrowse(string address)
    {
        var opener = BrowserCommand();
        try
        {
            new ChildProcess(opener, address).Start(Pipes.Output | Pipes.Errors).Dispose();
            return true;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }
}
