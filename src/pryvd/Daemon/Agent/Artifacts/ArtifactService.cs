using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Images;
using Pryvd.Guard;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Rpc;

namespace Pryvd.Agent.Artifacts;

/// <summary>Receives artifacts from clients. A client uploads each artifact once, to any node.</summary>
internal sealed class ArtifactService(ArtifactStore store, ImageExport images, Func<ServerCallContext, Model.Grant?> grantOf)
    : Pryv.V1.Artifacts.ArtifactsBase
{
    private readonly ImageAssembler _assembler = new(store);

    public override Task<FindArtifactReply> FindArtifact(FindArtifactRequest request, ServerCallContext context)
    {
        var size = ArtifactStore.IsHash(request.Sha256) ? store.Claim(request.Sha256) : throw InvalidHash();
        return Task.FromResult(new FindArtifactReply { Found = size is not null, Size = size ?? 0 });
    }

    public override async Task<PutArtifactReply> PutArtifact(
        IAsyncStreamReader<PutArtifactRequest> requestStream,
        ServerCallContext context
    )
    {
        var cancel = context.CancellationToken;
        if (!await requestStream.MoveNext(cancel))
        {
            throw Errors.Invalid(
                "The request is empty; its first message must contain the SHA-256 and the size of the artifact."
            );
        }

        var first = requestStream.Current;
        if (!ArtifactStore.IsHash(first.Sha256))
        {
            throw InvalidHash();
        }

        if (store.Claim(first.Sha256) is not null)
        {
            // Another client was faster. An early reply would fail this client's next write.
            while (await requestStream.MoveNext(cancel)) { }

            return new PutArtifactReply();
        }

        try
        {
            using var writer = store.OpenUpload(first.Sha256, first.Size);
            writer.Inspect = grantOf(context) is { IsRestricted: true } ? RefuseImageArchive : null;
            do
            {
                writer.Write(requestStream.Current.Data.Span);
            } while (await requestStream.MoveNext(cancel));
            await writer.FinishAsync(cancel);
            return new PutArtifactReply();
        }
        catch (ArtifactException failure)
        {
            throw new RpcException(
                new Status(failure.IsPermanent ? StatusCode.InvalidArgument : StatusCode.ResourceExhausted, failure.Message)
            );
        }
    }

    public override async Task<ArtifactContent> TakeImage(TakeImageRequest request, ServerCallContext context)
    {
        try
        {
            return await images.ResolveAsync(request, NarrowedGrant(context), context.CancellationToken);
        }
        catch (Exception failure) when (failure is ArtifactException or GuardException or IOException)
        {
            throw new RpcException(
                new Status(
                    StatusCode.ResourceExhausted,
                    $"The image {Model.Clip.To(request.Name, 128)} could not be exported from this node's container engine: {failure.Message}"
                )
            );
        }
    }

    public override Task<FindImageReply> FindImage(FindImageRequest request, ServerCallContext context)
    {
        var reply = new FindImageReply { Architecture = NodeImages.Architecture };
        if (request.ImageId.Length > 0)
        {
            reply.Image = images.FindInUse(request.ImageId) ?? _assembler.Find(request.ImageId);
        }

        if (reply.Image is null && request.Layers.Count > 0)
        {
            reply.MissingLayers.Add(_assembler.Missing(request.Layers));
        }

        return Task.FromResult(reply);
    }

    public override async Task<ArtifactContent> PutImage(PutImageRequest request, ServerCallContext context)
    {
        try
        {
            return await _assembler.AssembleAsync(request.Config.ToByteArray(), request.Uploads, context.CancellationToken);
        }
        catch (InvalidDataException failure)
        {
            throw Errors.Invalid(failure.Message);
        }
        catch (Exception failure) when (failure is ArtifactException or IOException)
        {
            throw new RpcException(new Status(StatusCode.ResourceExhausted, $"The image could not be stored: {failure.Message}"));
        }
    }

    /// <summary>
    /// An archive can claim the name, id or layers of any other image, which other namespaces would then run. A restricted
    /// credential therefore cannot upload archives, and can use only those that a node wrote or an administrator uploaded.
    /// </summary>
    public void RequireTrustedImages(IEnumerable<Model.Components.ComponentSpec> specs, ServerCallContext context)
    {
        if (grantOf(context) is not { IsRestricted: true })
        {
            return;
        }

        foreach (var process in specs.SelectMany(spec => spec.WithAllParts().ProcessSpecs))
        {
            if (
                process is { Image: { } image, Artifact.Sha256: var sha256 }
                && !images.WasApplied(image.Id, sha256)
                && !images.WasExported(image.Id, sha256)
                && (store.Find(sha256) is not { } path || ImageAssembler.TryRead(path)?.Id != image.Id)
            )
            {
                throw Errors.Invalid($"This node has not received the image {image.Name}. Run the command again.");
            }
        }
    }

    /// <summary>A pattern such as pr-* has no registry logins, so its credential uses those of the selected namespace.</summary>
    private Model.Grant? NarrowedGrant(ServerCallContext context)
    {
        var grant = grantOf(context);
        if (grant is null || grant.Reaches(NamespaceName.Default))
        {
            return grant;
        }

        var selected = context.GetHttpContext().Request.Headers[NamespaceName.Header].ToString();
        return NamespaceName.IsValid(selected) && grant.Covers(selected) ? grant with { Namespace = selected } : grant;
    }

    private static void RefuseImageArchive(string path)
    {
        if (ImageAssembler.TryRead(path) is not null)
        {
            File.Delete(path);
            const string reason =
                "An image file needs the role admin for the cluster. Load it with 'docker load', and use the image's name.";
            throw new RpcException(new Status(StatusCode.PermissionDenied, reason));
        }
    }

    private static RpcException InvalidHash() =>
        Errors.Invalid("An artifact id must be a SHA-256 hash of 64 lower-case hexadecimal digits.");
}
