using System.Collections.Concurrent;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Agent.Artifacts;

/// <summary>A peer that may have an artifact.</summary>
public sealed record ArtifactPeer(string Name, Func<Peer.PeerClient> Client);

/// <summary>
/// Fetches artifacts from peers. Peers are tried one after another, and an interrupted transfer resumes where it stopped. A node
/// fetches at most two artifacts at a time, and does not fetch the same content twice.
/// </summary>
/// <param name="peers">Returns the peers to try for a hash, most likely first. Called again for each attempt.</param>
public sealed class ArtifactFetcher(ArtifactStore store, Func<string, IReadOnlyList<ArtifactPeer>> peers) : IDisposable
{
    /// <summary>Maximum number of peers tried in one attempt.</summary>
    public const int MaxPeers = 64;

    private const int MaxConcurrentFetches = 2;

    /// <summary>A transfer is abandoned if the peer sends nothing for this long.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim _slots = new(MaxConcurrentFetches);
    private readonly ConcurrentDictionary<string, Task> _inFlight = new(StringComparer.Ordinal);

    public ArtifactStore Store => store;

    /// <summary>Fetches the artifact unless it is already stored on this node.</summary>
    /// <param name="onFetchStarted">Called if the artifact has to be fetched.</param>
    /// <param name="cancel">On cancellation, the bytes received so far are kept for the next attempt.</param>
    /// <returns>The path of the stored artifact.</returns>
    /// <exception cref="ArtifactException">No peer delivered the artifact, or there is no space.</exception>
    public async Task<string> FetchAsync(ArtifactRef artifact, Action onFetchStarted, CancellationToken cancel)
    {
        if (store.Find(artifact.Sha256) is { } localPath)
        {
            store.Touch(artifact.Sha256);
            return localPath;
        }

        onFetchStarted();
        var completion = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        while (_inFlight.GetOrAdd(artifact.Sha256, completion.Task) is var other && other != completion.Task)
        {
            await other.WaitAsync(cancel);
        }

        try
        {
            return store.Find(artifact.Sha256) ?? await FetchThrottledAsync(artifact, cancel);
        }
        finally
        {
            _inFlight.TryRemove(artifact.Sha256, out _);
            completion.SetResult();
        }
    }

    public void Dispose() => _slots.Dispose();

    private async Task<string> FetchThrottledAsync(ArtifactRef artifact, CancellationToken cancel)
    {
        await _slots.WaitAsync(cancel);
        try
        {
            return await FetchFromPeersAsync(artifact, cancel);
        }
        finally
        {
            _slots.Release();
        }
    }

    private async Task<string> FetchFromPeersAsync(ArtifactRef artifact, CancellationToken cancel)
    {
        using var writer = store.OpenWriter(artifact.Sha256, artifact.Size);
        var failures = new List<string>();
        var candidates = peers(artifact.Sha256).Take(MaxPeers).ToList();
        foreach (var peer in candidates)
        {
            if (await TryFetchAsync(peer, artifact, writer, failures, cancel))
            {
                return store.Find(artifact.Sha256)!;
            }
        }

        var reason = failures.Count > 0 ? string.Join("; ", failures.Take(3)) : $"none of {candidates.Count} peers has it";
        throw new ArtifactException(
            $"The artifact {artifact.Name} ({artifact.Sha256[..12]}) could not be fetched: {reason}. "
                + "If no node stores the artifact any more, apply the project again from the machine that has the artifact file."
        );
    }

    private static async Task<bool> TryFetchAsync(
        ArtifactPeer peer,
        ArtifactRef artifact,
        ArtifactWriter writer,
        List<string> failures,
        CancellationToken cancel
    )
    {
        try
        {
            await ReceiveAsync(peer, artifact, writer, cancel);
            if (!writer.IsComplete)
            {
                failures.Add($"{peer.Name} stopped sending after {writer.Offset} of {artifact.Size} bytes");
                return false;
            }

            await writer.FinishAsync(cancel);
            return true;
        }
        catch (RpcException notFound) when (notFound.StatusCode == StatusCode.NotFound)
        {
            return false;
        }
        catch (Exception failure)
            when (failure is RpcException or IOException or InvalidOperationException
                || (failure is OperationCanceledException && !cancel.IsCancellationRequested)
            )
        {
            failures.Add($"{peer.Name}: {(failure is RpcException rpc ? ConnectionFailure.Reason(rpc) : failure.Message)}");
            return false;
        }
        catch (ArtifactException failure) when (writer.Offset == 0)
        {
            // The content did not match its hash. Another peer may store an intact copy of the artifact.
            failures.Add($"{peer.Name}: {failure.Message}");
            return false;
        }
    }

    private static async Task ReceiveAsync(
        ArtifactPeer peer,
        ArtifactRef artifact,
        ArtifactWriter writer,
        CancellationToken cancel
    )
    {
        using var idleTimeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        idleTimeout.CancelAfter(IdleTimeout);
        using var call = peer.Client()
            .FetchArtifact(
                new FetchArtifactRequest { Sha256 = artifact.Sha256, Offset = writer.Offset },
                cancellationToken: idleTimeout.Token
            );
        while (await call.ResponseStream.MoveNext(idleTimeout.Token))
        {
            idleTimeout.CancelAfter(IdleTimeout);
            writer.Write(call.ResponseStream.Current.Data.Span);
        }
    }
}
