using Pryvd.Discovery;
using Pryvd.Model.Notices;
using Pryvd.Model.Receivers;

namespace Pryvd.Notify.Sending;

/// <summary>Sends notifications, each with a timeout. Failures are returned as results, not thrown.</summary>
/// <param name="run">Runs a command on this machine.</param>
internal sealed class Sender(RunCommand run) : IDisposable
{
    private const int MostOfAnswer = 4_096;

    /// <summary>Below the Linux limit for a single argument.</summary>
    private const int MostOfArgument = 100_000;

    private readonly Lazy<HttpClient> _http = new(() => new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false, PooledConnectionIdleTimeout = TimeSpan.FromSeconds(5) }) { Timeout = Timeout.InfiniteTimeSpan });

    public void Dispose()
    {
        if (_http.IsValueCreated)
        {
            _http.Value.Dispose();
        }
    }

    public Task<Answer> SendAsync(ReceiverSetting to, Letter letter, string node, TimeSpan patience, CancellationToken cancel) => InTimeAsync(to, patience, cancel, limit => to.Form switch
    {
        ReceiverForm.Mail => Mail.SendAsync(to, letter, node, limit),
        ReceiverForm.Command => RunAsync(to, letter, patience, limit),
        _ => AskAsync(WebForms.Of(to, letter), limit),
    });

    /// <summary>Tells a dead man's switch that the cluster is healthy.</summary>
    public Task<Answer> CallAsync(ReceiverSetting to, TimeSpan patience, CancellationToken cancel) =>
        InTimeAsync(to, patience, cancel, limit => AskAsync(WebForms.OfCall(to), limit, IsIgnoredPing));

    public Task<Answer> AlertAsync(ReceiverSetting to, string cluster, IReadOnlyList<Notice> notices, Func<Notice, TimeSpan> age, DateTimeOffset now, TimeSpan patience, CancellationToken cancel) =>
        InTimeAsync(to, patience, cancel, limit => AskAsync(WebForms.OfAlerts(to, cluster, notices, age, now), limit));

    /// <summary>Healthchecks.io answers a ping that it ignores with status 200 and one of these bodies.</summary>
    private static bool IsIgnoredPing(string body) => body is "OK (not found)" or "OK (rate limited)";

    private static async Task<Answer> InTimeAsync(ReceiverSetting to, TimeSpan patience, CancellationToken cancel, Func<CancellationToken, Task<Answer>> send)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(patience);
        try
        {
            return (await send(limit.Token)).For(to);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return new Answer(false, $"no response within {patience.TotalSeconds:0.#} s");
        }
        catch (Exception failure) when (!cancel.IsCancellationRequested)
        {
            // Any failure of a server or library leads to a retry.
            return new Answer(false, Answer.Why(failure, Uri.TryCreate(to.To, UriKind.Absolute, out var address) ? address.Host : to.To)).For(to);
        }
    }

    private async Task<Answer> AskAsync(HttpRequestMessage request, CancellationToken cancel, Func<string, bool>? isErrorBody = null)
    {
        using (request)
        {
            using var answer = await _http.Value.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
            await using var body = await answer.Content.ReadAsStreamAsync(cancel);
            var buffer = new byte[MostOfAnswer];
            var length = await body.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancel);
            var said = System.Text.Encoding.UTF8.GetString(buffer, 0, length).Trim();
            return new Answer(answer.IsSuccessStatusCode && isErrorBody?.Invoke(said) != true, $"{request.RequestUri!.Host} answered {(int)answer.StatusCode} {answer.ReasonPhrase}{(answer.Headers.Location is null ? "" : ", a redirect: configure the address that it redirects to")}{(said.Length > 0 ? $": {said}" : "")}");
        }
    }

    /// <summary>
    /// Runs the receiver's command. If no argument has a placeholder, the message text is appended as the last argument.
    /// </summary>
    private async Task<Answer> RunAsync(ReceiverSetting to, Letter letter, TimeSpan patience, CancellationToken cancel)
    {
        var filled = to.Arguments.Select(argument => WebForms.Fill(argument, letter)).ToList();
        string[] command = [to.To, .. filled, .. filled.SequenceEqual(to.Arguments) ? [letter.Text] : (string[])[]];
        var (output, problem) = await run([.. command.Select(word => Model.Clip.To(word, MostOfArgument))], patience, MostOfAnswer, cancel);
        return new Answer(problem is null, $"{to.To} {problem ?? "exited with code 0"}{(output.Trim().Length > 0 ? $": {output.Trim()}" : "")}");
    }
}
