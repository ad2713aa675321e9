using System.Collections.Concurrent;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Agent.Artifacts;

/// <summary>A peer that may have an artifact.</summary>
public sealed record ArtifactPeer(string Name, Func<Peer.PeerClient> Client);

/// <summary>
/// Fetches artifacts from peers (R2). Peers are tried one after another, and an interrupted transfer resumes at its offset. A
/// node fetches at most two artifacts at a time, and the same content only once.
/// </summary>
/// <param name="peers">Returns the peers to try for a hash, most likely first. Called again for each attempt.</param>
public sealed class ArtifactFetcher(ArtifactStore store, Func<string, IReadOnlyList<ArtifactPeer>> peers) : IDisposable
{
    /// <summary>Maximum number of peers tried in one attempt.</summary>
    public const int MostPeers = 64;

    private const int AtOnce = 2;

    /// <summary>A transfer is abandoned if the peer sends nothing for this long.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim _slots = new(AtOnce);
    private readonly ConcurrentDictionary<string, Task> _underWay = new(StringComparer.Ordinal);

    public ArtifactStore Store => store;

    /// <summary>Fetches the artifact unless it is already stored on this node.</summary>
    /// <param name="begun">Called if the artifact has to be fetched.</param>
    /// <param name="cancel">On cancellation, the bytes received so far are kept for the next attempt.</param>
    /// <returns>The path of the stored artifact.</returns>
    /// <exception cref="ArtifactException">No peer delivered the artifact, or there is no space.</exception>
    public async Task<string> FetchAsync(ArtifactRef artifact, Action begun, CancellationToken cancel)
    {
        if (store.Find(artifact.Sha256) is { } here)
        {
            store.Touch(artifact.Sha256);
            return here;
        }

        begun();
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        while (_underWay.GetOrAdd(artifact.Sha256, turn.Task) is var other && other != turn.Task)
        {
            await other.WaitAsync(cancel);
        }

        try
        {
            return store.Find(artifact.Sha256) ?? await InSlotAsync(artifact, cancel);
        }
        finally
        {
            _underWay.TryRemove(artifact.Sha256, out _);
            turn.SetResult();
        }
    }

    public void Dispose() => _slots.Dispose();

    private async Task<string> InSlotAsync(ArtifactRef artifact, CancellationToken cancel)
    {
        await _slots.WaitAsync(cancel);
        try
        {
            return await FromPeersAsync(artifact, cancel);
        }
        finally
        {
            _slots.Release();
        }
    }

    private async Task<string> FromPeersAsync(ArtifactRef artifact, CancellationToken cancel)
    {
        using var intake = store.Begin(artifact.Sha256, artifact.Size);
        var failures = new List<string>();
        var asked = peers(artifact.Sha256).Take(MostPeers).ToList();
        foreach (var peer in asked)
        {
            if (await TryAsync(peer, artifact, intake, failures, cancel))
            {
                return store.Find(artifact.Sha256)!;
            }
        }

        throw new ArtifactException(
            $"The artifact {artifact.Name} ({artifact.Sha256[..12]}) could not be fetched: {(failures.Count > 0 ? string.Join("; ", failures.Take(3)) : $"none of {asked.Count} peers has it")}. "
            + "If no node has it any more, apply the component again from the machine that has its file.");
    }

    private static async Task<bool> TryAsync(ArtifactPeer peer, ArtifactRef artifact, ArtifactIntake intake, List<string> failures, CancellationToken cancel)
    {
        try
        {
            await ReceiveAsync(peer, artifact, intake, cancel);
            if (!intake.IsComplete)
            {
                failures.Add($"{peer.Name} stopped sending after {intake.Offset} of {artifact.Size} bytes");
                return false;
            }

            await intake.FinishAsync(cancel);
            return true;
        }
        catch (RpcException none) when (none.StatusCode == StatusCode.NotFound)
        {
            return false;
        }
        catch (Exception failure) when (failure is RpcException or IOException or InvalidOperationException || (failure is OperationCanceledException && !cancel.IsCancellationRequested))
        {
            failures.Add($"{peer.Name}: {(failure is RpcException rpc ? LostCall.Reason(rpc) : failure.Message)}");
            return false;
        }
        catch (ArtifactException failure) when (intake.Offset == 0)
        {
            // The content did not match its hash. Another peer may have the right one.
            failures.Add($"{peer.Name}: {failure.Message}");
            return false;
        }
    }

    private static async Task ReceiveAsync(ArtifactPeer peer, ArtifactRef artifact, ArtifactIntake intake, CancellationToken cancel)
    {
        using var silent = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        silent.CancelAfter(Patience);
        using var call = peer.Client().FetchArtifact(
            new FetchArtifactRequest { Sha256 = artifact.Sha256, Offset = intake.Offset }, cancellationToken: silent.Token);
        while (await call.ResponseStream.MoveNext(silent.Token))
        {
            silent.CancelAfter(Patience);
            intake.Write(call.ResponseStream.Current.Data.Span);
        }
    }
}
