using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Agent.Exec;
using Pryvd.Agent.Images;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>Reads the live and the recorded state of a mounted folder, on the node that has it.</summary>
internal sealed class LiveFileComparer(NodeHost host)
{
    private const int SentPageSize = 5_000;
    private const int IndexPageBytes = 1 << 20;

    public async Task<CompareFilesReply> RunAsync(CompareFilesRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        if (FindAssignment(request) is not { } assignment || assignment.Node.Value == session.NodeId)
        {
            return await RunHereAsync(request);
        }

        var node = session.Store.Read().State.Nodes.Find(assignment.Node);
        if (node is not { IsRemoved: false, IsUnresponsive: false })
        {
            throw Errors.Conflict($"the node of {assignment.DisplayName} does not answer");
        }

        return await session
            .Channels.Client(node.Id.Value, node.Address)
            .CompareFilesAsync(request, deadline: context.Deadline, cancellationToken: context.CancellationToken);
    }

    public Task<CompareFilesReply> RunHereAsync(CompareFilesRequest request) =>
        Task.Run(() => request.Bundle.Length > 0 ? ReadIndex(request) : Compare(request));

    private static void AddRecord(CompareFilesReply reply, FolderRecord record, int offset)
    {
        (reply.Complete, reply.Content, reply.SentCount) = (record.State.IsComplete, record.Content, record.Sent.Count);
        reply.Sent.Add(
            record
                .Sent.OrderBy(item => item.Key, StringComparer.Ordinal)
                .Skip(offset)
                .Take(SentPageSize)
                .Select(item => new SentPath
                {
                    Path = item.Key,
                    Fingerprint = item.Value.Fingerprint,
                    Fetch = item.Value.Fetch,
                    Adopted = item.Value.IsAdopted,
                })
        );
    }

    private Assignment? FindAssignment(CompareFilesRequest request) =>
        host.RequireStore().Read().State.Running.Assignments.ServingOf(new InstanceId(request.Component, 0));

    private CompareFilesReply ReadIndex(CompareFilesRequest request)
    {
        if (!ArtifactStore.IsHash(request.Bundle) || request.BundleOffset < 0)
        {
            throw Errors.Invalid("A bundle is named by its SHA-256 in lower-case digits, and its offset must not be negative.");
        }

        var (paths, reply) = (new AgentPaths(Path.GetFullPath(host.Folder.Path)), new CompareFilesReply());
        var state = host.RequireStore().Read().State;
        var bundle = state
            .Running.Components.GetValueOrDefault(request.Component)
            ?.Spec.ProcessSpecs.SelectMany(process => process.Bundles)
            .FirstOrDefault(item => item.Sha256 == request.Bundle);
        if (bundle is null || !bundle.Artifacts.All(archive => File.Exists($"{paths.Artifacts}/{archive.Sha256}")))
        {
            return reply;
        }

        try
        {
            var indexes = VersionFolders
                .ReadyOf(paths, request.Component)
                .Select(version => UnpackedBundle.IndexPathOf(version, bundle.Sha256));
            if (indexes.FirstOrDefault(File.Exists) is { } path)
            {
                using var file = File.OpenHandle(path);
                reply.Bytes = RandomAccess.GetLength(file);
                var page = new byte[Math.Clamp(reply.Bytes - request.BundleOffset, 0, IndexPageBytes)];
                reply.BundleIndex = UnsafeByteOperations.UnsafeWrap(
                    page.AsMemory(0, RandomAccess.Read(file, page, request.BundleOffset))
                );
            }

            return reply;
        }
        catch (IOException failure)
        {
            throw Errors.Conflict(failure.Message);
        }
    }

    private CompareFilesReply Compare(CompareFilesRequest request)
    {
        if (
            !DataSession.IsFolderName(request.Folder)
            || !request.Paths.All(path => path is "" or ['/', ..] && HomePath.IsValid(path))
        )
        {
            throw Errors.Invalid("Each path must begin with a slash, and neither it nor the folder may contain '..'.");
        }

        var reply = new CompareFilesReply { Kind = MountedFile.Absent, ListsFiles = true };
        if (FindAssignment(request) is not { } assignment)
        {
            return reply;
        }

        reply.HasInstance = true;
        var (home, homePath) = (new AgentPaths(Path.GetFullPath(host.Folder.Path)).RootOf(assignment), $"/{request.Folder}");
        try
        {
            using var folder = PinnedPath.Open(home, homePath);
            if (folder is null || FileStat.FromPath(folder.Path) is not (({ IsFolder: true } or { IsFile: true }) and var stat))
            {
                return reply;
            }

            reply.Kind = stat.IsFolder ? MountedFile.Folder : "file";
            if (request.HasSentOffset)
            {
                AddRecord(reply, new FolderRecord(home, homePath, stat.IsFile), request.SentOffset);
            }

            if (request.Measure)
            {
                reply.Bytes = stat.IsFile ? new FileInfo(folder.Path).Length : DirectoryTree.Size(home + homePath);
            }

            reply.Live.Add(request.Paths.Select(path => LiveFile.FingerprintOf(home, homePath, path)));
            reply.Databases.Add(request.Paths.Where(path => LiveFile.IsSqlite(home, homePath + path)));
            return reply;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Errors.Conflict(failure.Message);
        }
    }
}
