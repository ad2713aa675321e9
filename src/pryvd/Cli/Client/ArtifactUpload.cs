using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>Uploads missing artifacts to the connected node. The other nodes fetch the artifacts from that node.</summary>
internal sealed class ArtifactUpload(Call call)
{
    private const int ChunkBytes = 256 * 1024;

    // Maximum time between two chunks. The upload as a whole has no timeout.
    private static readonly TimeSpan _idleTimeout = TimeSpan.FromSeconds(60);

    public async Task Upload(ComponentFiles files)
    {
        foreach (var (sha256, path) in files.Uploads)
        {
            var size = 0L;
            if (
                await UploadIfMissing(sha256, path, files.Bundles.GetValueOrDefault(sha256), (sent, total) =>
                    ShowProgress(path, sent, size = total)
                )
            )
            {
                Print($"{Path.GetFileName(path)}: {size} bytes uploaded to this node.");
            }
        }
    }

    /// <summary>Returns false if the node already has the content.</summary>
    /// <param name="onProgress">Receives the number of bytes sent so far.</param>
    public Task<bool> UploadIfMissing(string sha256, string path, Action<long> onProgress) =>
        UploadIfMissing(sha256, path, pack: null, (sent, _) => onProgress(sent));

    /// <param name="onProgress">Receives the number of bytes sent so far, and the size of the content.</param>
    private async Task<bool> UploadIfMissing(string sha256, string path, Func<FileStream>? pack, Action<long, long> onProgress)
    {
        var found = await call.Read(options =>
            call.Daemon.Artifacts.FindArtifactAsync(new FindArtifactRequest { Sha256 = sha256 }, options)
        );
        if (!found.Found)
        {
            await Upload(sha256, path, pack, onProgress);
        }

        return !found.Found;
    }

    private async Task Upload(string sha256, string path, Func<FileStream>? pack, Action<long, long> onProgress)
    {
        await using var content = pack?.Invoke() ?? File.OpenRead(path);
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(call.Stop);
        idle.CancelAfter(call.Timeout ?? _idleTimeout);
        try
        {
            using var stream = call.Daemon.Artifacts.PutArtifact(new CallOptions(cancellationToken: idle.Token));
            await Send(stream.RequestStream, content, sha256, idle, sent => onProgress(sent, content.Length));
            await stream;
        }
        catch (Exception e)
            when (idle.IsCancellationRequested
                && !call.Stop.IsCancellationRequested
                && e is RpcException or OperationCanceledException
            )
        {
            throw CliException.Failed($"The upload of {path} stalled; nothing was changed.", "allow more time with --timeout");
        }
    }

    private async Task Send(
        IClientStreamWriter<PutArtifactRequest> chunks,
        FileStream content,
        string sha256,
        CancellationTokenSource idle,
        Action<long> onProgress
    )
    {
        var buffer = new byte[ChunkBytes];
        await chunks.WriteAsync(new PutArtifactRequest { Sha256 = sha256, Size = content.Length }, idle.Token);
        for (var sent = 0L; await content.ReadAsync(buffer, idle.Token) is > 0 and var count; )
        {
            await chunks.WriteAsync(new PutArtifactRequest { Data = ByteString.CopyFrom(buffer, 0, count) }, idle.Token);
            idle.CancelAfter(call.Timeout ?? _idleTimeout);
            sent += count;
            onProgress(sent);
        }

        await chunks.CompleteAsync();
    }

    private void ShowProgress(string path, long sent, long total)
    {
        if (call.Terminal.Colours && !call.Output.IsJson)
        {
            call.Terminal.Error.Write(
                $"\r\u001b[K{Visible.Sanitize(Path.GetFileName(path))} {sent * 100 / Math.Max(1, total)} %{(sent == total ? "\r\u001b[K" : "")}"
            );
        }
    }

    private void Print(string text)
    {
        if (!call.Output.IsJson)
        {
            call.Terminal.Out.WriteLine(Visible.Sanitize(text));
        }
    }
}
