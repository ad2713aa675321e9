using System.Globalization;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>Prints the requests per host name over the last hour or day, for `pryvd traffic --since`.</summary>
internal static class TrafficSpan
{
    public static readonly TimeSpan MaxSpan = TimeSpan.FromDays(1);

    public static async Task Print(Call call, TimeSpan since)
    {
        var request = new GetFiguresRequest { Subject = "host/", Span = since <= TimeSpan.FromHours(1) ? "hour" : "day" };
        var reply = await call.Read(options => call.Daemon.Metrics.GetFiguresAsync(request, options));
        var steps = reply.StepMs == 0 ? 0 : (int)Math.Ceiling(since.TotalMilliseconds / reply.StepMs);
        var hosts = reply
            .Figures.Select(metrics => new HostSpan(metrics, reply, steps))
            .Where(host => host.Requests > 0)
            .OrderByDescending(host => host.Requests)
            .ToList();
        var table = new TextTable("HOST", "REQUESTS", "5XX", "P50", "P95", "P99", "MAX");
        foreach (var host in hosts)
        {
            table.Row(
                host.Name,
                Count(host.Requests),
                Count(host.Errors),
                Time(host.Median),
                Time(host.P95),
                Time(host.P99),
                host.SlowestMs == 0 ? "" : $"{Time(host.Slowest)} at {call.Output.Time(host.SlowestMs)}"
            );
        }

        call.Output.Print(
            new JsonObject
            {
                ["hosts"] = JsonText.Array(hosts, ToJson),
                ["missing"] = JsonText.Array(reply.Missing, name => JsonValue.Create(name)),
            },
            table,
            "no proxy has logged a request in that period; the 'traffic' key in a proxy's component file specifies its access log."
        );
        if (reply.Missing.Count > 0)
        {
            Report.Note(call.Terminal, $"The metrics of {Lines.Names(reply.Missing)} are missing: these nodes did not answer.");
        }
    }

    private static string Count(double value) => value.ToString("0", CultureInfo.InvariantCulture);

    private static string Time(double seconds) =>
        seconds == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"{Math.Round(seconds * 1_000)} ms");

    private static JsonObject ToJson(HostSpan host) =>
        new()
        {
            ["host"] = host.Name,
            ["requests"] = Math.Round(host.Requests),
            ["errors"] = Math.Round(host.Errors),
            ["median_seconds"] = host.Median,
            ["late_seconds"] = host.P95,
            ["slow_seconds"] = host.P99,
            ["slowest_seconds"] = host.Slowest,
            ["slowest_at"] = host.SlowestMs == 0 ? null : Times.Rfc3339(host.SlowestMs),
        };

    /// <summary>
    /// Traffic totals for one host name. Latencies are averaged over the time intervals, weighted by request count. Also records
    /// the slowest interval, which is the one with the highest 95th-percentile latency.
    /// </summary>
    private sealed class HostSpan
    {
        public HostSpan(SubjectFigures metrics, GetFiguresReply reply, int steps)
        {
            var seconds = reply.StepMs / 1_000d;
            Name = metrics.Subject["host/".Length..];
            var first = Math.Max(0, metrics.Requests.Count - steps);
            var weights = new double[3];
            var sums = new double[3];
            for (var at = first; at < metrics.Requests.Count; at++)
            {
                var rate = Math.Max(0, metrics.Requests[at]);
                (Requests, Errors) = (
                    Requests + (rate * seconds),
                    Errors + (Math.Max(0, metrics.Errors.ElementAtOrDefault(at)) * seconds)
                );
                float[] times =
                [
                    metrics.MedianSeconds.ElementAtOrDefault(at),
                    metrics.LateSeconds.ElementAtOrDefault(at),
                    metrics.SlowSeconds.ElementAtOrDefault(at),
                ];
                for (var percentile = 0; percentile < times.Length && rate > 0; percentile++)
                {
                    (sums[percentile], weights[percentile]) =
                        times[percentile] > 0
                            ? (sums[percentile] + (rate * times[percentile]), weights[percentile] + rate)
                            : (sums[percentile], weights[percentile]);
                }

                if (rate > 0 && times[1] > Slowest)
                {
                    (Slowest, SlowestMs) = (times[1], reply.EndMs - ((metrics.Requests.Count - 1 - at) * reply.StepMs));
                }
            }

            (Median, P95, P99) = (Mean(0), Mean(1), Mean(2));
            double Mean(int percentile) => weights[percentile] > 0 ? sums[percentile] / weights[percentile] : 0;
        }

        public string Name { get; }

        public double Requests { get; }

        public double Errors { get; }

        public double Median { get; }

        public double P95 { get; }

        public double P99 { get; }

        public double Slowest { get; }

        public long SlowestMs { get; }
    }
}
