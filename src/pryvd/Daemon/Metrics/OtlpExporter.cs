using System.Net.Sockets;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Metrics;

/// <summary>
/// Periodically pushes metrics to a metrics store. If the store hangs or rejects a push, only the samples of that push are lost.
/// Counters are cumulative, so the next push has the correct totals.
/// </summary>
internal sealed class OtlpExporter : IAsyncDisposable
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    private readonly NodeMetrics _metrics;
    private readonly Uri _address;
    private readonly Serilog.ILogger _log;
    private readonly TimeProvider _clock;
    private readonly Func<LastingProblems?> _problems;
    private readonly DateTimeOffset _since;
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false })
    {
        Timeout = RequestTimeout,
    };
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;
    private string? _lastError;

    private OtlpExporter(
        NodeMetrics metrics,
        Uri address,
        Serilog.ILogger log,
        TimeProvider clock,
        Func<LastingProblems?> problems
    )
    {
        (_metrics, _address, _log, _clock, _problems, _since) = (metrics, address, log, clock, problems, clock.GetUtcNow());
        _running = Task.Run(RunAsync);
    }

    /// <summary>Starts pushing in the background.</summary>
    /// <param name="metrics">The metrics of this node.</param>
    /// <param name="address">Base URL, as in the OpenTelemetry tools: /v1/metrics is appended.</param>
    /// <param name="log">Logs the first failed push, and the next push that succeeds.</param>
    /// <param name="clock">Drives the push timer.</param>
    /// <param name="problems">Returns where failures are reported for an alert, or null while the node is in no cluster.</param>
    public static OtlpExporter Start(
        NodeMetrics metrics,
        Uri address,
        Serilog.ILogger log,
        TimeProvider clock,
        Func<LastingProblems?> problems
    ) => new(metrics, new Uri($"{address.AbsoluteUri.TrimEnd('/')}/v1/metrics"), log, clock, problems);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
        _http.Dispose();
    }

    private async Task RunAsync()
    {
        using var timer = new PeriodicTimer(Interval, _clock);
        try
        {
            do
            {
                var error = await SendAsync();
                LogOutcome(error);
                var warning = new NodeWarning(NodeWarningKind.MetricsExportFailed) { Detail = $"pushing them fails: {error}" };
                _problems()?.Set("metrics export", error is null ? null : warning);
            } while (await timer.WaitForNextTickAsync(_stop.Token));
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The daemon is shutting down.
        }
    }

    /// <summary>Returns an error message, or null if the store accepted the metrics.</summary>
    private async Task<string?> SendAsync()
    {
        using var content = Otlp.Serialize(_metrics.Read(), _metrics.CommonLabels, _since, _clock.GetUtcNow());
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, _address) { Content = content };
            using var reply = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, _stop.Token);
            return reply.IsSuccessStatusCode ? null : $"the server returned {(int)reply.StatusCode} {reply.ReasonPhrase}";
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException)
        {
            return failure.Message;
        }
        catch (TaskCanceledException) when (!_stop.IsCancellationRequested)
        {
            return $"no answer within {RequestTimeout.TotalSeconds} s";
        }
    }

    private void LogOutcome(string? error)
    {
        if (error is not null && _lastError is null)
        {
            _log.Warning(
                "Cannot push metrics to {Address}: {Problem}. Retrying every {Seconds} s",
                _address,
                error,
                Interval.TotalSeconds
            );
        }
        else if (error is null && _lastError is not null)
        {
            _log.Information("Pushing metrics to {Address} works again", _address);
        }

        _lastError = error;
    }
}
