using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Containers;

/// <summary>
/// Client for a container engine on its Unix socket: docker, or podman, which has the same API. The client uses HTTP 1.0, which
/// is simple to parse because a response ends when its connection closes. Calls block, and time out if the engine sends nothing
/// for a while.
/// </summary>
/// <param name="path">Path of the socket.</param>
internal sealed class Engine(string path)
{
    public const int TimeoutMs = 20_000;

    private const int OkStatus = 200;
    private const int NotFoundStatus = 404;
    private const int MaxAttempts = 20;
    private const int RetryDelayMs = 50;
    private const int PingIntervalMs = 3_000;

    // A node has one engine, so its containers share the pings.
    private static long _lastPingMs;

    public string Path => path;

    /// <exception cref="EngineException">The engine does not answer.</exception>
    public bool IsPodman()
    {
        // A request for the version would take half a second, because podman then queries the package manager.
        using var answer = Send("GET", "/libpod/_ping");
        return answer.Status == OkStatus;
    }

    /// <summary>
    /// Keeps podman's service running, which exits after five idle seconds. Each start is expensive, and systemd refuses it
    /// during a shutdown, when the containers must be stopped.
    /// </summary>
    /// <exception cref="GuardException">The engine did not answer.</exception>
    public void KeepAlive()
    {
        var (lastMs, nowMs) = (Volatile.Read(ref _lastPingMs), BootClock.NowMs());
        if (nowMs - lastMs >= PingIntervalMs && Interlocked.CompareExchange(ref _lastPingMs, nowMs, lastMs) == lastMs)
        {
            Send("GET", "/_ping", timeoutMs: PingIntervalMs).Dispose();
        }
    }

    /// <summary>Returns null if the resource does not exist.</summary>
    /// <exception cref="EngineException">The engine rejected the request, or there is no engine.</exception>
    /// <exception cref="EngineUnresponsiveException">The engine did not answer.</exception>
    public JsonElement? Find(string target, int timeoutMs = TimeoutMs)
    {
        for (var tries = 1; ; tries++)
        {
            using var answer = Send("GET", target, timeoutMs: timeoutMs);
            try
            {
                return answer.Status == NotFoundStatus ? null : answer.Json();
            }
            catch (EngineException damaged) when (tries < MaxAttempts && DamagedContainers.FindId(damaged) is { } id)
            {
                if (!DamagedContainers.TryRemove(this, id))
                {
                    throw;
                }
            }
            catch (EngineException damaged) when (tries < MaxAttempts && DamagedImages.FindId(damaged) is { } id)
            {
                // Without force, the engine keeps an image that a container uses.
                Delete($"/images/{id}");
            }
            catch (EngineException other)
                when (tries < MaxAttempts
                    && target.StartsWith("/networks", StringComparison.Ordinal)
                    && other.Message.Contains("no such container", StringComparison.Ordinal)
                )
            {
                // podman inspects all containers to describe a network, and fails if one of them is removed meanwhile.
                _ = Sys.Poll([], 0, RetryDelayMs);
            }
            catch (EngineException notFound) when (notFound.Message.Contains("no such container", StringComparison.Ordinal))
            {
                // Treat the container as missing, because podman returns this error while it is removing the container.
                return null;
            }
            catch (EngineException ending)
                when (tries < MaxAttempts && ending.Message.Contains("no such process", StringComparison.Ordinal))
            {
                // Retry after a short delay, because podman returns this error if the container's process exits during the
                // inspection.
                _ = Sys.Poll([], 0, RetryDelayMs);
            }
        }
    }

    /// <inheritdoc cref="Find"/>
    public JsonElement Post(string target, byte[]? json = null)
    {
        using var answer = Send("POST", target, json is null ? null : new MemoryStream(json));
        return answer.Json();
    }

    /// <summary>Deletes a resource. A resource that does not exist is not an error.</summary>
    /// <exception cref="EngineException">The engine rejected the request, or there is no engine.</exception>
    /// <exception cref="EngineUnresponsiveException">The engine did not answer.</exception>
    public void Delete(string target)
    {
        using var answer = Send("DELETE", target);
        if (answer.Status != NotFoundStatus)
        {
            answer.EnsureSuccess();
        }
    }

    /// <summary>Sends an HTTP request.</summary>
    /// <param name="target">Path and query.</param>
    /// <param name="type">Content type of the body.</param>
    /// <param name="timeoutMs">Timeout for each read of the response, or <see cref="Timeout.Infinite"/>.</param>
    /// <param name="connected">Receives the socket, so that another thread can abort the request while it waits for the
    /// response.</param>
    /// <param name="login">Registry credentials in the engine's format, or empty.</param>
    /// <returns>The response, whose body can be streamed.</returns>
    /// <exception cref="EngineException">No container engine is available.</exception>
    /// <exception cref="EngineUnresponsiveException">The engine did not answer.</exception>
    public EngineResponse Send(
        string method,
        string target,
        Stream? body = null,
        string type = "application/json",
        int timeoutMs = TimeoutMs,
        Action<Socket>? connected = null,
        string login = ""
    )
    {
        var socket = Connect(timeoutMs);
        connected?.Invoke(socket);
        try
        {
            var stream = new NetworkStream(socket, ownsSocket: true);
            WriteRequest(stream, method, target, body, type, login);
            return EngineResponse.Read(stream, path);
        }
        catch (Exception failure) when (failure is IOException or SocketException)
        {
            socket.Dispose();
            throw new EngineUnresponsiveException(
                $"The container engine at {path} does not answer: {Reason(failure, timeoutMs)}. Check its service: systemctl status docker podman."
            );
        }
    }

    private static string Reason(Exception failure, int timeoutMs) =>
        (failure as SocketException ?? failure.InnerException as SocketException)?.SocketErrorCode switch
        {
            SocketError.TimedOut or SocketError.WouldBlock => $"no response within {timeoutMs / 1000} s",
            _ => failure.Message.TrimEnd('.'),
        };

    private Socket Connect(int timeoutMs)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
        {
            SendTimeout = TimeoutMs,
            ReceiveTimeout = timeoutMs,
        };
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(path));
            return socket;
        }
        catch (SocketException missing)
        {
            socket.Dispose();
            var reason = File.Exists(path) ? missing.Message : "there is no such socket";
            throw new EngineMissingException(
                $"No container engine listens at {path} on this node: {reason}. Install docker or podman and start it "
                    + "('systemctl enable --now podman.socket'), or set container_engine."
            );
        }
    }

    private static void WriteRequest(NetworkStream stream, string method, string target, Stream? body, string type, string login)
    {
        var head = new StringBuilder($"{method} {target} HTTP/1.0\r\nHost: engine\r\n");
        if (login.Length > 0)
        {
            head.Append(CultureInfo.InvariantCulture, $"X-Registry-Auth: {login}\r\n");
        }

        if (body is not null)
        {
            head.Append(CultureInfo.InvariantCulture, $"Content-Type: {type}\r\nContent-Length: {body.Length}\r\n");
        }

        stream.Write(Encoding.ASCII.GetBytes(head.Append("\r\n").ToString()));
        try
        {
            body?.CopyTo(stream);
        }
        catch (IOException)
        {
            // The engine rejected the request before reading all of it. Its response has the reason.
        }
    }
}
