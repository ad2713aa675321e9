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

    public async Task Upload(IReadOnlyDictionary<string, string> uploads)
    {
        foreach (var (sha256, path) in uploads)
        {
            var found = await call.Read(options =>
                call.Daemon.Artifacts.FindArtifactAsync(new FindArtifactRequest { Sha256 = sha256 }, options)
            );
            if (!found.Found)
            {
                await Upload(sha256, path);
            }
        }
    }

    private async Task Upload(string sha256, string path)
    {
        await using var content = File.OpenRead(path);
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(call.Stop);
        idle.CancelAfter(call.Timeout ?? _idleTimeout);
        try
        {
            using var stream = call.Daemon.Artifacts.PutArtifact(new CallOptions(cancellationToken: idle.Token));
            await Send(stream.RequestStream, content, sha256, idle);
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

        Print($"{Path.GetFileName(path)}: {content.Length} bytes uploaded to this node.");
    }

    private async Task Send(
        IClientStreamWriter<PutArtifactRequest> chunks,
        FileStream content,
        string sha256,
        CancellationTokenSource idle
    )
    {
        var buffer = new byte[ChunkBytes];
        await chunks.WriteAsync(new PutArtifactRequest { Sha256 = sha256, Size = content.Length }, idle.Token);
        for (var sent = 0L; await content.ReadAsync(buffer, idle.Token) is > 0 and var count; )
        {
            await chunks.WriteAsync(new PutArtifactRequest { Data = ByteString.CopyFrom(buffer, 0, count) }, idle.Token);
            idle.CancelAfter(call.Timeout ?? _idleTimeout);
            sent += count;
            ShowProgress(content.Name, sent, content.Length);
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
