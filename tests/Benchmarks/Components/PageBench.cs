using System.Diagnostics;
using Benchmarks.Scenarios;
using Pryv.V1;
using PuppeteerSharp;

namespace Benchmarks.Components;

/// <summary>
/// Measures the leader's CPU usage with and without ten open dashboards and a scrape every 15 s, and the time until a dashboard
/// shows a change.
/// </summary>
internal sealed class PageBench(NodeProcess leader, TextWriter output)
{
    private const string Browser = "/usr/bin/chromium";
    private const int Pages = 10;
    private const int Rounds = 3;
    private const int Changes = 10;
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan ScrapeInterval = TimeSpan.FromSeconds(15);

    public async Task RunAsync(CancellationToken stop)
    {
        if (!File.Exists(Browser))
        {
            output.WriteLine($"  dashboard not measured: {Browser} is missing; tests/install-clients.sh installs it");
            return;
        }

        await using var browser = await Puppeteer.LaunchAsync(
            new LaunchOptions { ExecutablePath = Browser, Args = ["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage"] }
        );
        var (without, with) = (new List<double>(), new List<double>());
        for (var round = 0; round < Rounds; round++)
        {
            without.Add(await CostAsync(stop));
            var pages = new List<IPage>();
            while (pages.Count < Pages)
            {
                pages.Add(await OpenAsync(browser));
            }

            using var ending = CancellationTokenSource.CreateLinkedTokenSource(stop);
            var scraping = ScrapeAsync(ending.Token);
            with.Add(await CostAsync(stop));
            await ending.CancelAsync();
            await scraping.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.WhenAll(pages.Select(page => page.CloseAsync()));
            if (await Nodes.LeaderAsync(leader) != leader.Name)
            {
                output.WriteLine("  dashboard not measured: the leader changed during the measurement");
                return;
            }
        }

        output.WriteLine(
            $"  {Pages} dashboards and a scrape every {ScrapeInterval.TotalSeconds:F0} s: leader {Median.Of(with):F1} % of one core instead of {Median.Of(without):F1} % ({string.Join(", ", without.Zip(with, (one, other) => $"{other - one:+0.0;-0.0}"))})"
        );
        output.WriteLine($"  from a variable that is set to the page that shows it: {await DelayAsync(browser, stop):F2} s");
    }

    private async Task<IPage> OpenAsync(IBrowser browser)
    {
        var page = await browser.NewPageAsync();
        await page.GoToAsync($"http://{leader.Http}/#nodes");
        await page.WaitForFunctionAsync(
            "() => document.querySelectorAll('.row').length > 5",
            new WaitForFunctionOptions { Timeout = (int)WaitTimeout.TotalMilliseconds }
        );
        return page;
    }

    /// <summary>Returns the leader's CPU usage, in percent of one core.</summary>
    private async Task<double> CostAsync(CancellationToken stop)
    {
        await Task.Delay(SettleTime, stop);
        var (before, since) = (leader.Daemon.ProcessorTime(), Stopwatch.GetTimestamp());
        await Task.Delay(Duration, stop);
        return (leader.Daemon.ProcessorTime() - before) / Stopwatch.GetElapsedTime(since) * 100;
    }

    private async Task ScrapeAsync(CancellationToken stop)
    {
        using var client = new HttpClient();
        while (true)
        {
            await client.GetStringAsync(new Uri($"http://{leader.Http}/metrics"), stop);
            await Task.Delay(ScrapeInterval, stop);
        }
    }

    private async Task<double> DelayAsync(IBrowser browser, CancellationToken stop)
    {
        var page = await OpenAsync(browser);
        await page.EvaluateExpressionAsync("location.hash = 'vars'");
        var vars = new Vars.VarsClient(leader.Channel);
        var times = new List<double>();
        for (var value = 1; value <= Changes; value++)
        {
            var started = Stopwatch.GetTimestamp();
            await vars.SetVarsAsync(
                new SetVarsRequest
                {
                    Vars =
                    {
                        new VarAssignment { Key = "seen", Json = $"\"value {value}\"" },
                    },
                },
                cancellationToken: stop
            );
            await page.WaitForFunctionAsync(
                $"() => document.body.textContent.includes('\"value {value}\"')",
                new WaitForFunctionOptions { Timeout = (int)WaitTimeout.TotalMilliseconds }
            );
            times.Add(Stopwatch.GetElapsedTime(started).TotalSeconds);
        }

        return Median.Of(times);
    }
}
