using System.Globalization;
using System.Net;

namespace Pryvd.Hosting;

/// <summary>
/// Validates the settings of the optional listeners and metrics exporters, all of which are off by default. The peer port is
/// validated elsewhere.
/// </summary>
internal sealed partial class OptionsValidator
{
    /// <summary>
    /// Validates the HTTP settings. A non-loopback address requires tokens for authentication, and tokens require TLS.
    /// </summary>
    private IPEndPoint? Http()
    {
        var endPoint = Loopback("http", DaemonOptions.DefaultHttpPort);
        var isSecured = One("http_certificate") is not null && One("http_token_file") is not null;
        if (endPoint is not null && !isSecured && !IPAddress.IsLoopback(endPoint.Address))
        {
            var fallback = new IPEndPoint(IPAddress.Loopback, DaemonOptions.DefaultHttpPort);
            Report(
                One("http")!,
                $"'http' cannot listen on '{endPoint}' without 'http_certificate' and 'http_token_file': without "
                    + $"authentication the daemon serves only this machine, for example on {fallback}. For access from "
                    + $"another machine, use: ssh -L {fallback.Port}:{fallback} NODE."
            );
        }

        if (!isSecured && (One("http_certificate") ?? One("http_token_file")) is { } half)
        {
            Report(
                half,
                "'http_certificate' and 'http_token_file' must be set together: without TLS the token would be sent "
                    + "unencrypted."
            );
        }

        return endPoint;
    }

    /// <summary>
    /// Parses a listener setting whose value is on, off or IP:PORT. The default is off, and 'on' means the loopback address.
    /// </summary>
    private IPEndPoint? Loopback(string key, int port)
    {
        var defaultEndPoint = new IPEndPoint(IPAddress.Loopback, port);
        if (One(key) is not { Text: not "off" } item)
        {
            return null;
        }

        if (item.Text == "on" || (IPEndPoint.TryParse(item.Text, out var endPoint) && endPoint.Port != 0))
        {
            return item.Text == "on" ? defaultEndPoint : IPEndPoint.Parse(item.Text);
        }

        Report(item, $"'{key}' must be on, off or IP:PORT, for example {defaultEndPoint}, not '{item.Text}'.");
        return null;
    }

    private int? Statsd()
    {
        // The usual port stays free, because the server may run on this machine.
        const int portForForwarding = 18_125;
        if (One("statsd") is null && One("statsd_forward") is { Text: not "off" })
        {
            return portForForwarding;
        }

        if (One("statsd") is not { Text: not "off" } item)
        {
            return null;
        }

        if (
            item.Text == "on"
            || (ushort.TryParse(item.Text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0)
        )
        {
            return item.Text == "on" ? DaemonOptions.DefaultStatsdPort : int.Parse(item.Text, CultureInfo.InvariantCulture);
        }

        Report(item, $"'statsd' must be on, off or a port, for example {DaemonOptions.DefaultStatsdPort}, not '{item.Text}'.");
        return null;
    }

    private HostAndPort? StatsdForward()
    {
        if (One("statsd_forward") is not { Text: not "off" } item)
        {
            return null;
        }

        var server = item.Text == "on" ? null : HostAndPort.Parse(item.Text, DaemonOptions.DefaultStatsdPort);
        if (server is null)
        {
            Report(item, $"'statsd_forward' must be HOST or HOST:PORT, for example metrics.example:8125, not '{item.Text}'.");
        }

        return server;
    }

    private Uri? LogsTo()
    {
        if (One("logs_to") is not { Text: not "off" } item)
        {
            return null;
        }

        if (
            Uri.TryCreate(item.Text, UriKind.Absolute, out var address)
            && address is { Scheme: "syslog" or "http" or "https", Host.Length: > 0, UserInfo: "", Query: "", Fragment: "" }
        )
        {
            return address;
        }

        Report(item, $"'logs_to' must be an address such as syslog://localhost:514 or http://localhost:4318, not '{item.Text}'.");
        return null;
    }

    private Uri? Otlp()
    {
        if (One("otlp") is not { Text: not "off" } item)
        {
            return null;
        }

        if (
            Uri.TryCreate(item.Text, UriKind.Absolute, out var address)
            && address is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" }
        )
        {
            return address;
        }

        Report(item, $"'otlp' must be the address of a receiver, for example http://localhost:4318, not '{item.Text}'.");
        return null;
    }
}
