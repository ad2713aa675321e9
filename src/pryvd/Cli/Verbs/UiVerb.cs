using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Net.Sockets;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class UiVerb
{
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
            await using var page = await OpenAsync(call.Daemon, call.Value(port));
            var hasBrowser = !call.Value(noBrowser) && call.Terminal.OutIsTerminal && TryBrowse(page.OneTimeAddress);
            call.Terminal.Out.WriteLine(
                $"{(hasBrowser ? "Your browser opens the" : "The")} dashboard{(call.Daemon.Host is { } host ? $" of {host}" : "")}: {page.Address}"
            );
            Report.Note(call.Terminal, "anyone with this address has your permissions; Ctrl-C stops the dashboard.");
            await WaitAsync(call);
        });
    }

    private static async Task<DashboardProxy> OpenAsync(Connection daemon, int port)
    {
        try
        {
            return await DashboardProxy.OpenAsync(daemon.OpenAsync, port);
        }
        catch (Exception error) when (error is IOException or SocketException)
        {
            throw CliException.Failed($"Cannot listen on port {port}: {error.Message}", "omit --port to use any free port");
        }
    }

    /// <summary>Waits until the user stops the command or the ssh connection is lost.</summary>
    private static async Task WaitAsync(Call call)
    {
        var daemon = call.Daemon;
        while (!call.Stop.IsCancellationRequested)
        {
            if (daemon.IsTunnelClosed)
            {
                throw CliException.Failed("The ssh connection was closed.", "run the command again");
            }

            await Task.Delay(TimeSpan.FromSeconds(1), call.Stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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
            using var browser = Process.Start(
                new ProcessStartInfo(opener, [address]) { RedirectStandardOutput = true, RedirectStandardError = true }
            );
            return browser is not null;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }
}
