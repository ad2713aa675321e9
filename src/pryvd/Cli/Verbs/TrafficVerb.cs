using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class TrafficVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var since = new Option<string>("--since")
        {
            Description = "Show the requests per host name over this period instead, up to a day",
            HelpName = "TIME",
        };
        since.Validators.Add(result =>
        {
            if (
                result.Tokens is [{ Value: var text }]
                && !(DurationText.TryParse(text, out var time) && time > TimeSpan.Zero && time <= TrafficSpan.MaxSpan)
            )
            {
                result.AddError($"'{text}' is not a duration of at most one day; use for example 15m, 1h or 24h.");
            }
        });
        return new Verb(
            "traffic",
            "Show the proxies' requests of the last minute, by host name and instance",
            "pryvd traffic",
            "pryvd traffic --since 1h",
            "pryvd traffic -o json"
        )
        {
            since,
        }.WithAction(globals, async call =>
        {
            if (call.Value(since) is { } text && DurationText.TryParse(text, out var time))
            {
                await TrafficSpan.Print(call, time);
                return;
            }

            var reply = await call.Read(options => call.Daemon.Routes.GetTrafficAsync(new GetTrafficRequest(), options));
            var table = new TextTable("HOST", "INSTANCE", "REQUESTS/S", "5XX/S", "KB/S", "P50", "P99", "PROXY");
            foreach (var item in reply.Traffic)
            {
                table.Row(
                    item.Host.Length > 0 ? item.Host : "(others)",
                    item.Instance.Length > 0 ? item.Instance : "(none)",
                    Number(item.RequestRate),
                    Number(item.ErrorRate),
                    Number(item.ByteRate / 1_000),
                    Time(item.MedianSeconds),
                    Time(item.SlowSeconds),
                    item.Proxy
                );
            }

            var json = new JsonObject
            {
                ["traffic"] = JsonText.Array(reply.Traffic, ToJson),
                ["missing"] = JsonText.Array(reply.Missing, name => JsonValue.Create(name)),
            };
            call.Output.Print(
                json,
                table,
                "no proxy has logged a request; a proxy's component file declares its access log under 'traffic'."
            );
            if (reply.Missing.Count > 0)
            {
                Report.Note(
                    call.Terminal,
                    $"The proxies of {Lines.Names(reply.Missing)} are not included: these nodes did not answer."
                );
            }
        });
    }

    private static JsonObject ToJson(HostTraffic item) =>
        new()
        {
            ["host"] = JsonText.OrNull(item.Host),
            ["instance"] = JsonText.OrNull(item.Instance),
            ["proxy"] = item.Proxy,
            ["requests"] = item.Requests,
            ["errors"] = item.Errors,
            ["bytes"] = item.Bytes,
            ["request_rate"] = item.RequestRate,
            ["error_rate"] = item.ErrorRate,
            ["byte_rate"] = item.ByteRate,
            ["median_seconds"] = item.MedianSeconds,
            ["late_seconds"] = item.LateSeconds,
            ["slow_seconds"] = item.SlowSeconds,
        };

    private static string Number(double value) =>
        value.ToString(value is 0 or >= 10 ? "0" : "0.0#", CultureInfo.InvariantCulture);

    private static string Time(double seconds) =>
        seconds == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"{Math.Round(seconds * 1_000)} ms");
}
