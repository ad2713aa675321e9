using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using DnsClient;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Discovery;

/// <summary>
/// Queries discovery sources. Each response is limited in time and size. A failure is returned as a <see cref="DiscoveryResult"/> with an
/// error.
/// </summary>
public sealed class Sources(RunCommand run) : IDisposable
{
    private readonly HttpClient _http = new(
        new SocketsHttpHandler { PooledConnectionIdleTimeout = TimeSpan.FromSeconds(5), UseCookies = false }
    )
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };

    /// <summary>Reads in progress. A hung file system blocks a thread, so only one read per file runs at a time.</summary>
    private readonly ConcurrentDictionary<string, Task<DiscoveryResult>> _files = new(StringComparer.Ordinal);

    public TimeSpan QueryTimeout { get; init; } = TimeSpan.FromSeconds(10);

    public void Dispose() => _http.Dispose();

    public async Task<DiscoveryResult> QueryAsync(SourceSetting source, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(QueryTimeout);
        try
        {
            return source.Kind switch
            {
                SourceKind.File => await ReadFileAsync(source.Location[0], limit.Token),
                SourceKind.Http => await ReadHttpAsync(source.Location[0], limit.Token),
                SourceKind.Dns => await ReadDnsAsync(source, limit.Token),
                _ => await ReadCommandAsync(source.Location, cancel),
            };
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return DiscoveryResult.Failed($"there was no answer within {QueryTimeout.TotalSeconds:0.#} s");
        }
        catch (Exception failure)
            when (failure
                    is IOException
                        or UnauthorizedAccessException
                        or HttpRequestException
                        or SocketException
                        or UriFormatException
            )
        {
            return DiscoveryResult.Failed(failure.Message.TrimEnd('.'));
        }
    }

    private async Task<DiscoveryResult> ReadFileAsync(string path, CancellationToken cancel)
    {
        var reading = _files.GetOrAdd(path, static path => Task.Run(async () =>
            {
                await using var file = File.OpenRead(path);
                return await ReadAsync(file, CancellationToken.None);
            }));
        try
        {
            return await reading.WaitAsync(cancel);
        }
        finally
        {
            if (reading.IsCompleted)
            {
                _files.TryRemove(path, out _);
            }
        }
    }

    private async Task<DiscoveryResult> ReadHttpAsync(string address, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(address));
        request.Headers.Authorization = UrlLogin.ToHeader(request.RequestUri);
        using var answer = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
        if (!answer.IsSuccessStatusCode)
        {
            return DiscoveryResult.Failed($"the server answered {(int)answer.StatusCode} {answer.ReasonPhrase}");
        }

        await using var body = await answer.Content.ReadAsStreamAsync(cancel);
        return await ReadAsync(body, cancel);
    }

    private async Task<DiscoveryResult> ReadCommandAsync(IReadOnlyList<string> command, CancellationToken cancel)
    {
        var (output, error) = await run(command, QueryTimeout, MachineList.MaxBytes + 1, cancel);
        return error is null ? MachineList.Read(Encoding.UTF8.GetBytes(output)) : DiscoveryResult.Failed($"{command[0]} {error}");
    }

    /// <summary>
    /// Reads the machines from DNS SRV records. Each machine is named after the first label of its host name, which matches the
    /// daemon's default node name.
    /// </summary>
    private async Task<DiscoveryResult> ReadDnsAsync(SourceSetting source, CancellationToken cancel)
    {
        if (source.Server.Length > 0 && !IPEndPoint.TryParse(source.Server, out _))
        {
            return DiscoveryResult.Failed($"'{source.Server}' is not a valid name server; give its IP, or IP:PORT");
        }

        try
        {
            var answer = await new LookupClient(OptionsFor(source.Server)).QueryAsync(
                source.Location[0],
                QueryType.SRV,
                cancellationToken: cancel
            );
            return answer.HasError ? DiscoveryResult.Failed($"the name server returned: {answer.ErrorMessage}") : Read(answer);
        }
        catch (DnsResponseException)
        {
            // Use a fixed message. The exception message contains the query id, so every failure would look like a new error.
            return DiscoveryResult.Failed("no name server responded");
        }
        catch (ArgumentException)
        {
            return DiscoveryResult.Failed($"'{source.Location[0]}' is not a valid DNS name");
        }
    }

    private static DiscoveryResult Read(IDnsQueryResponse answer) =>
        MachineList.Collect(
            answer
                .Answers.SrvRecords()
                .Select(record => (Host: record.Target.Value.TrimEnd('.'), record.Port))
                .OrderBy(record => record.Host, StringComparer.Ordinal)
                .Select(record =>
                    ((Machine?)new Machine(record.Host.Split('.')[0], $"{record.Host}:{record.Port}", TagSet.Empty), "")
                )
        );

    private LookupClientOptions OptionsFor(string server)
    {
        const int usualPort = 53;
        var options = (server.Length == 0 ? null : IPEndPoint.Parse(server)) switch
        {
            null => new LookupClientOptions(),
            { Port: 0 } withoutPort => new LookupClientOptions(new IPEndPoint(withoutPort.Address, usualPort)),
            var endPoint => new LookupClientOptions(endPoint),
        };
        (options.UseCache, options.Retries, options.Timeout) = (false, 2, QueryTimeout / 4);
        return options;
    }

    private static async Task<DiscoveryResult> ReadAsync(Stream stream, CancellationToken cancel)
    {
        var buffer = new byte[MachineList.MaxBytes + 1];
        var length = await stream.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancel);
        return MachineList.Read(buffer.AsSpan(0, length));
    }
}
