using Pryvd.Discovery;
using Pryvd.Model.Alerts;
using Pryvd.Model.Receivers;

namespace Pryvd.Notify.Sending;

/// <summary>Sends notifications, each with a timeout. Failures are returned as results, not thrown.</summary>
/// <param name="run">Runs a command on this machine.</param>
internal sealed class NotificationSender(RunCommand run) : IDisposable
{
    private const int MaxResponseBytes = 4_096;

    /// <summary>Maximum length of a command argument, chosen to stay below the Linux limit for a single argument.</summary>
    private const int MaxArgumentLength = 100_000;

    private readonly Lazy<HttpClient> _http = new(() =>
        new HttpClient(
            new SocketsHttpHandler
            {
                AllowAutoRedirect = false,
                UseCookies = false,
                PooledConnectionIdleTimeout = TimeSpan.FromSeconds(5),
            }
        )
        {
            Timeout = Timeout.InfiniteTimeSpan,
        }
    );

    public void Dispose()
    {
        if (_http.IsValueCreated)
        {
            _http.Value.Dispose();
        }
    }

    public Task<DeliveryResult> SendAsync(
        ReceiverSetting to,
        Notification notification,
        string node,
        TimeSpan timeout,
        CancellationToken cancel
    ) => WithTimeoutAsync(to, timeout, cancel, limit => to.Type switch
            {
                ReceiverType.Mail => MailSender.SendAsync(to, notification, node, limit),
                ReceiverType.Command => RunAsync(to, notification, timeout, limit),
                _ => SendHttpAsync(WebhookRequests.Create(to, notification), limit),
            });

    /// <summary>Runs a receiver's command, and ends it early if <paramref name="superseded"/> completes.</summary>
    public async Task<DeliveryResult> RunAsync(
        ReceiverSetting to,
        IReadOnlyList<string> command,
        TimeSpan timeout,
        Task superseded
    )
    {
        using var stop = new CancellationTokenSource();
        var running = WithTimeoutAsync(to, timeout, stop.Token, limit => RunAsync(to, command, timeout, limit));
        if (await Task.WhenAny(running, superseded) != running)
        {
            await stop.CancelAsync();
        }

        try
        {
            return await running;
        }
        catch (OperationCanceledException)
        {
            return new DeliveryResult(false, "the leader has changed");
        }
    }

    /// <summary>Pings a dead man's switch service to report that the cluster is healthy.</summary>
    public Task<DeliveryResult> PingAsync(ReceiverSetting to, TimeSpan timeout, CancellationToken cancel) =>
        WithTimeoutAsync(to, timeout, cancel, limit => SendHttpAsync(WebhookRequests.CreatePing(to), limit, IsIgnoredPing));

    public Task<DeliveryResult> AlertAsync(
        ReceiverSetting to,
        string cluster,
        IReadOnlyList<Notice> notices,
        DateTimeOffset now,
        TimeSpan timeout,
        CancellationToken cancel
    ) =>
        WithTimeoutAsync(to, timeout, cancel, limit =>
            SendHttpAsync(WebhookRequests.CreateAlerts(to, cluster, notices, now), limit)
        );

    /// <summary>Healthchecks.io answers a ping that it ignores with status 200 and one of these bodies.</summary>
    private static bool IsIgnoredPing(string body) => body is "OK (not found)" or "OK (rate limited)";

    private static async Task<DeliveryResult> WithTimeoutAsync(
        ReceiverSetting to,
        TimeSpan timeout,
        CancellationToken cancel,
        Func<CancellationToken, Task<DeliveryResult>> send
    )
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(timeout);
        try
        {
            return (await send(limit.Token)).Redact(to);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return new DeliveryResult(false, $"no response within {timeout.TotalSeconds:0.#} s");
        }
        catch (Exception failure) when (!cancel.IsCancellationRequested)
        {
            // Report any server or library error as a failed delivery, which is retried later.
            return new DeliveryResult(
                false,
                DeliveryResult.DescribeFailure(
                    failure,
                    Uri.TryCreate(to.To, UriKind.Absolute, out var address) ? address.Host : to.To
                )
            ).Redact(to);
        }
    }

    private async Task<DeliveryResult> SendHttpAsync(
        HttpRequestMessage request,
        CancellationToken cancel,
        Func<string, bool>? isErrorBody = null
    )
    {
        using (request)
        {
            using var response = await _http.Value.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
            await using var body = await response.Content.ReadAsStreamAsync(cancel);
            var buffer = new byte[MaxResponseBytes];
            var length = await body.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancel);
            var responseText = System.Text.Encoding.UTF8.GetString(buffer, 0, length).Trim();
            var redirect = response.Headers.Location is null ? "" : ", a redirect: configure the address that it redirects to";
            var details = responseText.Length > 0 ? $": {responseText}" : "";
            return new DeliveryResult(
                response.IsSuccessStatusCode && isErrorBody?.Invoke(responseText) != true,
                $"{request.RequestUri!.Host} answered {(int)response.StatusCode} {response.ReasonPhrase}{redirect}{details}"
            );
        }
    }

    /// <summary>
    /// Runs the receiver's command. If no argument has a placeholder, the message text is appended as the last argument.
    /// </summary>
    private Task<DeliveryResult> RunAsync(
        ReceiverSetting to,
        Notification notification,
        TimeSpan timeout,
        CancellationToken cancel
    )
    {
        var filled = to.Arguments.Select(argument => WebhookRequests.Fill(argument, notification)).ToList();
        string[] command = [to.To, .. filled, .. filled.SequenceEqual(to.Arguments) ? [notification.Text] : (string[])[]];
        return RunAsync(to, command, timeout, cancel);
    }

    private async Task<DeliveryResult> RunAsync(
        ReceiverSetting to,
        IReadOnlyList<string> command,
        TimeSpan timeout,
        CancellationToken cancel
    )
    {
        var (output, error) = await run(
            [.. command.Select(argument => Model.Clip.To(argument, MaxArgumentLength))],
            timeout,
            MaxResponseBytes,
            cancel
        );
        return new DeliveryResult(
            error is null,
            $"{to.To} {error ?? "exited with code 0"}{(output.Trim().Length > 0 ? $": {output.Trim()}" : "")}"
        );
    }
}
