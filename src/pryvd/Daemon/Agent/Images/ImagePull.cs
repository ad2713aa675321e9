using System.Text.Json;
using Pryvd.Guard.Containers;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Agent.Images;

/// <summary>Has the engine pull an image, and gives up early on one that is too large or that the registry withholds.</summary>
internal static class ImagePull
{
    /// <summary>A pull that shows no layer for this long may be waiting to retry a refused request.</summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(5);

    /// <param name="login">Registry credentials in the engine's format, or empty.</param>
    /// <exception cref="Guard.GuardException">The pull failed.</exception>
    public static void Run(Engine engine, string name, string login, int timeoutMs)
    {
        var image = ImageName.WithTag(name);
        var connection = new AbortableConnection();
        using var stalled = new CancellationTokenSource();
        _ = AbortIfLimitedAsync(image, login, connection, stalled.Token);
        try
        {
            var target = $"/images/create?fromImage={Uri.EscapeDataString(image)}";
            using var answer = engine.Send("POST", target, timeoutMs: timeoutMs, connected: connection.Attach, login: login);
            answer.EnsureSuccess();
            Follow(answer, onLayer: stalled.Cancel);
        }
        catch (IOException broken) when (!connection.IsAborted)
        {
            throw new EngineUnresponsiveException($"The response of the container engine was cut off: {broken.Message}");
        }
        catch (Exception failure) when (failure is IOException or EngineUnresponsiveException && connection.IsAborted)
        {
            // The reason follows below, because an aborted response may also just end.
        }
        finally
        {
            stalled.Cancel();
        }

        if (connection.IsAborted)
        {
            throw new EngineException("the registry answers 'too many requests'");
        }

        EngineDisk.Flush(engine);
    }

    /// <summary>The engine names the size of each layer when its download begins. A closed connection ends the pull.</summary>
    private static void Follow(EngineResponse answer, Action onLayer)
    {
        var sizes = new Dictionary<string, long>(StringComparer.Ordinal);
        using var lines = new StreamReader(answer.Body);
        while (lines.ReadLine() is { } line)
        {
            if (!line.StartsWith('{') || !line.EndsWith('}'))
            {
                continue;
            }

            EngineProgress.EnsureSuccess(line);
            var progress = JsonElement.Parse(line);
            if (progress.TryGetProperty("id", out var layer) && progress.TryGetProperty("progressDetail", out var detail))
            {
                onLayer();
                if (detail.ValueKind == JsonValueKind.Object && detail.TryGetProperty("total", out var total))
                {
                    sizes[$"{layer}"] = total.GetInt64();
                }
            }

            if (sizes.Values.Sum() > SpecLimits.MaxArtifactBytes)
            {
                throw new ImageTooLargeException();
            }
        }
    }

    /// <summary>podman retries for two minutes without saying why, although such a limit lasts for hours.</summary>
    private static async Task AbortIfLimitedAsync(string image, string login, AbortableConnection pull, CancellationToken cancel)
    {
        await Task.Delay(StallTimeout, TimeProvider.System, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        using var registry = new RegistryClient(image, login);
        if (!cancel.IsCancellationRequested && await registry.IsLimitReachedAsync(cancel) && !cancel.IsCancellationRequested)
        {
            pull.Abort();
        }
    }
}
